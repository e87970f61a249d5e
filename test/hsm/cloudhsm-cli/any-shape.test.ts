import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { parseHsmInfo } from '../../../src/hsm/cloudhsm-cli/connected-hsms.js'
import { parseAnswer } from '../../../src/hsm/cloudhsm-cli/json-answer.js'
import { parseUserList } from '../../../src/hsm/cloudhsm-cli/list-users.js'
import {
  toChangeResult,
  toLoginResult,
  toReplicateResult,
} from '../../../src/hsm/cloudhsm-cli/results.js'
import {
  parseQuorumValues,
  parseTokenList,
  readCliMfaToken,
  readCliQuorumToken,
} from '../../../src/hsm/cloudhsm-cli/tokens.js'
import { pageOf, readKeys } from './printed.js'

const APP = { name: 'app', role: 'crypto-user' } as const
const ROW = { username: 'app', role: 'crypto-user', locked: 'false', 'cluster-coverage': 'full' }
const DIGEST = Buffer.alloc(32).toString('base64')
const DONE = { kind: 'done' }

/** Returns these fields and an unknown one, each missing or with any value. */
type Noise = (...fields: string[]) => Record<string, unknown>

function answer(data: object, any: Noise) {
  return parseAnswer(JSON.stringify({ error_code: 0, data: { ...data, ...any() }, ...any() }))
}
function file(document: object) {
  return Buffer.from(JSON.stringify(document))
}

function users(any: Noise) {
  return [
    { ...ROW, mfa: [{ status: 'enabled', ...any('strategy') }], ...any() },
    { ...ROW, username: 'other', ...any('locked', 'mfa', 'quorum', 'cluster-coverage') },
    { ...ROW, username: 'auditor', ...any('role') },
    any('entry')['entry'],
  ]
}
function tokens(any: Noise) {
  return [
    { username: 'admin', service: 'user', ...any('token-timeout-seconds', 'approvals-required') },
    any('username', 'service'),
    any('entry')['entry'],
  ]
}
function key(reference: string, keyClass: string, any: Noise) {
  return {
    'key-reference': reference,
    attributes: { class: keyClass, token: true, ...any('label', 'id', 'key-type', 'check-value') },
    ...any('key-info'),
  }
}

test.each<[string, (any: Noise) => unknown, unknown]>([
  [
    'user list',
    (any) => parseUserList({ users: users(any), ...any() })[0],
    { name: 'app', mfa: true, locked: false, inconsistent: [] },
  ],
  [
    'cluster hsm-info',
    (any) => parseHsmInfo({ hsms: Array(2).fill(any('serial-number', 'model')), ...any() }).length,
    2,
  ],
  ['list-quorum-values', (any) => parseQuorumValues({ user: 3, ...any('quorum', 'cluster') }), 3],
  [
    'quorum token-sign list',
    (any) => parseTokenList({ tokens: tokens(any), ...any() }),
    [{ username: 'admin' }],
  ],
  [
    'key list',
    (any) =>
      readKeys({
        ...pageOf(key('0x1', 'secret-key', any), key('0x2', 'public-key', any)),
        ...any(),
      }),
    [{ reference: '0x1' }, { reference: '0x2' }],
  ],
  ['login', (any) => toLoginResult(answer(ROW, any), APP, true), DONE],
  ['user change-password', (any) => toChangeResult(answer(ROW, any), APP), DONE],
  [
    'user replicate',
    (any) =>
      toReplicateResult(answer({ user: { ...ROW, ...any('mfa') }, ...any('message') }, any), APP),
    DONE,
  ],
  [
    'a quorum token',
    (any) =>
      readCliQuorumToken(file({ token: DIGEST, ...any('approval_data', 'signatures') })).digests
        .length,
    1,
  ],
  [
    'an MFA token',
    (any) =>
      readCliMfaToken(file({ tokens: [{ unsigned: DIGEST, ...any('signed') }], ...any('version') }))
        .digests.length,
    1,
  ],
])("in %s, what lockstep doesn't need may have any shape", async (_, read, expected) => {
  const values = fc.infiniteStream(fc.option(fc.jsonValue({ maxDepth: 2 }), { nil: undefined }))
  const property = fc.asyncProperty(values, async (stream) => {
    const any: Noise = (...fields) =>
      JSON.parse(
        JSON.stringify(
          Object.fromEntries([...fields, 'added'].map((field) => [field, stream.next().value])),
        ),
      )
    expect({ parsed: await read(any) }).toMatchObject({ parsed: expected })
  })
  await fc.assert(property, { seed: 43, numRuns: 60 })
})

test("beside an HSM with a serial number, an entry without one doesn't count", () => {
  expect(parseHsmInfo({ hsms: [{ 'serial-number': 'A' }, { error: 'lost' }] })).toEqual(['A'])
})

test.each([
  ['CryptoUser', []],
  ['operator', ['unreadable']],
  [{ value: 'crypto-user' }, ['unreadable']],
])("a user with the role %j isn't missing", (role, inconsistent) => {
  expect(parseUserList({ users: [{ ...ROW, role }] }).at(-1)).toMatchObject({
    type: 'CU',
    inconsistent,
  })
})

test('a share counts without a coverage', async () => {
  const info = { 'shared-users': [{ username: 'app' }] }
  const [shared] = await readKeys(pageOf(key('0x1', 'secret-key', () => ({ 'key-info': info }))))
  expect(shared?.users).toEqual([{ name: 'app', isEverywhere: true }])
})
