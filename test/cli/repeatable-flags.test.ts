import { expect, test } from '@jest/globals'
import { repeatableFlags } from '../../src/cli/repeatable-flags.js'
import Approve from '../../src/commands/approve.js'
import RotateStart from '../../src/commands/rotate/start.js'
import StoreGet from '../../src/commands/store/get.js'
import { parseSettings } from '../../src/family/settings.js'
import { parseDestination } from '../../src/store/copy-password.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'

const DECLARED = { ...RotateStart.flags, ...StoreGet.flags }
const MISTYPED = [
  'comand:TEST-SECRET',
  'alice=comand:curl -H TEST-SECRET',
  'curl -H TEST-SECRET https://host',
]

test.each([
  'store',
  'approver',
  'admin-mfa',
  'user-mfa',
  'notify',
  'to',
])('a mistyped command in --%s is in no error and no printed command', async (name) => {
  for (const value of MISTYPED) {
    const parse = () => (name === 'to' ? parseDestination(value) : parseSettings({ [name]: value }))
    expect(shownParts(await operatorErrorOf(parse))).not.toContain('TEST-SECRET')
    expect(repeatableFlags([{ name, value }], DECLARED, {})).toEqual([])
  }
})

test('a flag that is no setting is repeated only if it says where a secret comes from', () => {
  const typed = ['hunter2', 'prompt'].map((value) => ({ name: 'key-passphrase', value }))
  expect(repeatableFlags(typed, Approve.flags, {})).toEqual([typed[1]])
})

test.each([
  ['admin-password', ''],
  ['admin-password', 'eu-west-1/cluster-bbbbbbbbbbb='],
  ['new-password', 'CU:app='],
  ['notify', 'webhook:'],
])('--%s %senv:NAME is repeated only with the name of a variable that is set', (name, prefix) => {
  const typed = [{ name, value: `${prefix}env:hunter2` }]
  expect(repeatableFlags(typed, DECLARED, { hunter2: '' })).toEqual(typed)
  expect(repeatableFlags(typed, DECLARED, {})).toEqual([{ name, value: `${prefix}env:NAME` }])
})
