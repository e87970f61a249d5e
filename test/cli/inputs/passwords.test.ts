import { expect, test } from '@jest/globals'
import {
  readCurrentPasswords,
  readNewPasswords,
  resolveCurrentPasswords,
  resolveNewPasswords,
} from '../../../src/cli/inputs/passwords.js'
import { parseUserRef } from '../../../src/common/hsm-user.js'
import { Secret } from '../../../src/common/secret.js'

const USERS = ['CU:app', 'CU:batch'].map(parseUserRef)

/** Each fetch returns another password. */
const counting = () => {
  let fetches = 0
  return { resolve: async () => new Secret(`TEST-fetch-${++fetches}`) }
}

const newPasswords = async (...texts: string[]) =>
  [...(await resolveNewPasswords(readNewPasswords(texts, USERS), counting())).values()].map(
    (password) => (password instanceof Secret ? password.reveal() : password),
  )

test('--current-password may name only some users, since the store may have the others', async () => {
  const forms = readCurrentPasswords(['crypto-user:APP=env:OLD'], USERS)
  expect([...(await resolveCurrentPasswords(forms, counting())).keys()]).toEqual(['CU:app'])
})

test('a prompt for all users asks once, but generate makes a password for each', async () => {
  expect(await newPasswords('prompt')).toEqual(['TEST-fetch-1', 'TEST-fetch-1'])
  expect(new Set(await newPasswords('generate')).size).toBe(2)
})

test('--new-password names versions of the store, also for one user', async () => {
  expect(await newPasswords('current', 'CU:batch=store:v-1')).toEqual([
    'current',
    { versionId: 'v-1' },
  ])
})
