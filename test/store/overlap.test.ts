import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import { storesOverlap } from '../../src/store/overlap.js'
import { parseStoreForm } from '../../src/store/store-form.js'

const NAMES = { family: 'pay', users: ['CO:Admin', 'CU:app'] as UserKey[] }
const ARN = 'arn:aws:secretsmanager:eu-west-1:111122223333:secret:'

const overlap = (kind: string, one: string, other: string) =>
  storesOverlap(parseStoreForm(`${kind}:${one}`), parseStoreForm(`${kind}:${other}`), NAMES)

test.each([
  ['pay/{user}', `${ARN}{family}/{user}`, true],
  ['pay/{user}', 'pay/admin?profile=other', true],
  ['pay/{user}', `${ARN}pay/admin-AbC123`, true],
  ['pay/admins/{user}', 'pay/{user}', false],
  [`${ARN}{user}-admins`, `${ARN}{user}`, false],
  [`${ARN}{user}`, `${ARN.replace('1111', '4444')}{user}`, false],
])('the secrets %s and %s overlap: %s', (one, other, expected) => {
  expect(overlap('secretsmanager', one, other)).toBe(expected)
})

test("a file that doesn't exist yet is the same through a link to its folder", () => {
  const folder = mkdtempSync(join(tmpdir(), 'overlap-'))
  symlinkSync(folder, join(folder, 'link'))
  const found = ['a', 'b'].map((name) => overlap('file', `${folder}/a`, `${folder}/link/${name}`))
  rmSync(folder, { recursive: true })

  expect(found).toEqual([true, false])
})
