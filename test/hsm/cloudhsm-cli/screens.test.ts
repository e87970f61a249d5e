import { expect, test } from '@jest/globals'
import { UnexpectedOutputError } from '../../../src/hsm/api/hsm-client.js'
import { findCliPrompt } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { type CliAnswer, parseAnswer } from '../../../src/hsm/cloudhsm-cli/json-answer.js'
import { parseUserList } from '../../../src/hsm/cloudhsm-cli/list-users.js'
import {
  toChangeResult,
  toLoginResult,
  toReplicateResult,
} from '../../../src/hsm/cloudhsm-cli/results.js'
import { parseQuorumValues } from '../../../src/hsm/cloudhsm-cli/tokens.js'
import { printed } from './printed.js'

function failed(data: unknown) {
  return parseAnswer(printed(data, 1))
}
function done(data: unknown) {
  return { succeeded: true, data } as const
}
function failureText(answer: CliAnswer) {
  return answer.succeeded ? null : answer.text
}
const APP = { name: 'App', role: 'crypto-user' } as const
const ROW = {
  username: 'app',
  role: 'crypto-user',
  locked: 'false',
  mfa: [],
  quorum: [],
  'cluster-coverage': 'full',
}
const ENABLED = [{ strategy: 'token-sign', status: 'enabled' }]

test('an answer is the JSON from the first brace that begins a line, whatever its strings contain', () => {
  const data = { a: 'a "}" \\" { b', c: '"b": 1, "b": 2' }
  expect(parseAnswer(`noise {"a"\n${printed(data)}\n`)).toEqual(done(data))
})

test("an answer that is cut anywhere isn't understood", () => {
  const text = printed({ a: ['}{'] })
  for (let end = 1; end < text.length; end += 1)
    expect(() => parseAnswer(text.slice(0, end))).toThrow(UnexpectedOutputError)
})

test.each([
  ['a second document', `${printed('a')}\n${printed('b')}`],
  ['an error after it', `${printed('a')}\nError: "HSM is disconnected"`],
  ['no code', '{"data":1}'],
  ['no data', '{"error_code":0}'],
  ['an inherited code', '{"__proto__":{"error_code":0,"data":1}}'],
  ['a syntax error', '{"error_code":0,}'],
  ['a key twice', '{"error_code":1,"error_\\u0063ode":0,"data":1}'],
  ['an inner key twice', '{"error_code":0,"data":[{"a":1,"a":2}]}'],
  ['a terminal sequence in a name', '{"error_code":0,"data":"a\u001b[0mpp"}'],
  ['endless nesting', `{"error_code":1,"data":${'['.repeat(100_000)}${']'.repeat(100_000)}}`],
])("an answer with %s isn't understood", (_, text) => {
  expect(() => parseAnswer(text)).toThrow(UnexpectedOutputError)
})

test("a terminal's control characters are dropped, but those in a name stay", () => {
  const data = { username: 'a\u009bpp' }
  expect(parseAnswer(`\u001b[?2004l${printed(data)}`)).toEqual(done(data))
})

test('the text of a failure is one line', () => {
  expect(failureText(parseAnswer('Error: "HSM is disconnected"\n'))).toBe('HSM is disconnected')
  expect(failureText(parseAnswer("error: no subcommand 'x'\n\nUsage: cloudhsm-cli\n"))).toBe(
    "no subcommand 'x'",
  )
  expect(failureText(failed('one\n\u001b[2Jtwo'))).toBe('one | [2Jtwo')
  expect(failureText(failed({ code: 187 }))).toBe('{"code":187}')
})

test.each<[object, object[]]>([
  [
    { quorum: undefined },
    [{ type: 'CU', name: 'app', mofnPubKey: false, mfa: false, locked: false }],
  ],
  [{ role: 'admin', quorum: ENABLED }, [{ type: 'CO', mofnPubKey: true, inconsistent: [] }]],
  [
    { role: 'crypto_user', locked: 'true', mfa: ENABLED },
    [{ type: 'CU', mfa: true, locked: true }],
  ],
  [{ role: 'unactivated-admin' }, [{ type: 'PRECO' }]],
  [{ role: 'internal(APPLIANCE_USER)' }, [{ type: 'AU' }]],
  [{ locked: 'inconsistent' }, [{ locked: true, inconsistent: ['locked'] }]],
  [{ mfa: [{ status: 'inconsistent' }] }, [{ mfa: true, inconsistent: ['mfa'] }]],
  [{ quorum: [{ status: 'inconsistent' }] }, [{ inconsistent: ['quorum'] }]],
  [{ 'cluster-coverage': 'inconsistent' }, [{ inconsistent: ['cluster-coverage'] }]],
  [{ locked: 'maybe' }, [{ inconsistent: ['unreadable'] }]],
  [{ mfa: [{ status: 'pending' }] }, [{ inconsistent: ['unreadable'] }]],
  [{ 'cluster-coverage': undefined }, [{ inconsistent: ['unreadable'] }]],
  [{ role: 'inconsistent' }, [{ type: 'CO', inconsistent: ['role'] }, { type: 'CU' }]],
])('a listed user with %j is %j', (overrides, expected) => {
  expect(parseUserList({ users: [{ ...ROW, ...overrides }] })).toMatchObject(expected)
})

test.each<object>([
  { username: 7 },
  { username: 'a\u001b[2J' },
])("a list whose only user has %j isn't understood", (overrides) => {
  expect(() => parseUserList({ users: [{ ...ROW, ...overrides }] })).toThrow(UnexpectedOutputError)
})

test.each<unknown>([
  { ...ROW, username: 'other' },
  { ...ROW, role: 'admin' },
  'Success',
  null,
])("a success with %j doesn't name the user and isn't understood", (data) => {
  expect(() => toLoginResult(done(data), APP, true)).toThrow(UnexpectedOutputError)
  expect(() => toChangeResult(done(data), APP)).toThrow(UnexpectedOutputError)
  expect(() => toReplicateResult(done({ user: data }), APP)).toThrow(UnexpectedOutputError)
})

test.each([
  'Incorrect credentials are passed for this operation: Incorrect authentication credentials.',
  'Authentication failed',
  'HSM Error: RET_USER_LOGIN_FAILURE. Internal error code: 0x000000A3',
  'Twas brillig',
  'Login failed on 3 of 3 connections: Incorrect authentication credentials.; Response Code: 187',
  'Communication with the device was lost during the execution of the function. Response Code: 187',
])('"%s" refuses a login only after the password was typed', (text) => {
  expect(toLoginResult(failed(text), APP, true)).toEqual({
    kind: 'refused',
    reason: 'login-refused',
    text,
  })
  expect(toLoginResult(failed(text), APP, false).kind).toBe('failed')
})

test.each([
  'The HSM could not queue the request for processing.',
  'This operation is already in progress. Internal error code: 0x000000BB',
  'Received error response code from Server. Response Code: 187',
])('"%s" refuses a login or a change as busy', (text) => {
  const busy = { kind: 'refused', reason: 'busy', text }
  expect(toLoginResult(parseAnswer(text), APP, true)).toEqual(busy)
  expect(toChangeResult(failed(text), APP)).toEqual(busy)
})

test.each([
  ['Specified user does not exist', { kind: 'failed' }],
  ['Specified user is inconsistent across the cluster', { kind: 'failed' }],
  [
    'Failed on 1 of 2 connections: specified user does not exist',
    { kind: 'failed', isPartial: true },
  ],
  ['Failed on 2 of 2 connections', { kind: 'failed' }],
  ['Failed on 2 of 2 connections: Quorum Failed', { kind: 'refused', reason: 'quorum' }],
  ['An Admin must be logged in to perform this operation', { kind: 'failed' }],
  ['Failed on 1 of 2 connections: timed out', { kind: 'unknown' }],
])('a change with "%s" is %j', (text, expected) => {
  expect(toChangeResult(failed(text), APP)).toEqual({ ...expected, text })
  expect(toChangeResult(parseAnswer(text), APP)).toEqual({ ...expected, text })
})

test("a change with an unknown error code isn't done", () => {
  expect(toChangeResult(parseAnswer(printed(ROW, 2)), APP).kind).toBe('failed')
})

test('a replication is done only if the user is on all HSMs', () => {
  const kindOf = (count: string) =>
    toReplicateResult(failed(`User replicate failed on ${count} connections`), APP).kind
  expect(['3 of 3', '1 of 3', '2 of 2'].map(kindOf)).toEqual(['failed', 'failed', 'failed'])
  expect(
    toReplicateResult(done({ user: { ...ROW, 'cluster-coverage': 'inconsistent' } }), APP).kind,
  ).toBe('failed')
})

test("names that look like prompts aren't prompts while their answer arrives", () => {
  const users = ['aws-cloudhsm > ', 'Enter password:', 'a@b > '].map((username) => ({
    ...ROW,
    username,
  }))
  const starts = printed({ users })
    .split('\n')
    .flatMap((line) => [...line].map((_, end) => line.slice(0, end + 1)))
  expect(starts.filter((line) => findCliPrompt(line, true) !== null)).toEqual([])
})

test("a command prompt that is drawn again around the input isn't a new one", () => {
  expect(findCliPrompt('aws-cloudhsm>', true)).toBe('command')
  expect(findCliPrompt('aws-cloudhsm>', false)).toBeNull()
})

test('the quorum is a number, a string or an object, and otherwise 0', () => {
  expect(parseQuorumValues({ user: 2 })).toBe(2)
  expect(parseQuorumValues({ user: '2' })).toBe(2)
  expect(parseQuorumValues({ user: { value: 3 } })).toBe(3)
  expect(parseQuorumValues('none')).toBe(0)
})
