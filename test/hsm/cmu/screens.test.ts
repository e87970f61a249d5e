import { expect, test } from '@jest/globals'
import { UnexpectedOutputError } from '../../../src/hsm/api/hsm-client.js'
import { parseListUsers } from '../../../src/hsm/cmu/list-users.js'
import { parseRefusal, parseResult, parseSyncUser } from '../../../src/hsm/cmu/results.js'
import { findCmuPrompt, parseInfoServer, serverIdOfPrompt } from '../../../src/hsm/cmu/screens.js'
import { parseMValue, parseTokenValidity } from '../../../src/hsm/cmu/tokens.js'

const SERVER = { serverId: 0, label: '10.0.2.9' }

function read(text: string) {
  return parseListUsers(text, SERVER)
}
function row(id: number, name: string) {
  return `   ${id}   CU   ${name}   NO   0   NO`
}
function listing(rows: readonly string[], count = rows.length, serverId = 0) {
  return [
    `Users on server ${serverId}(10.0.2.9):`,
    `Number of users found:${count}`,
    '',
    ...rows,
    '',
  ].join('\n')
}

test('the columns of listUsers are separated by blanks or tabs, and each server keeps its rows', () => {
  const rows = [
    '    User Id             User Type       User Name           MofnPubKey    LoginFailureCnt         2FA',
    '         4\t\tCU              app_crypto               YES               3              YES',
  ]
  const user = {
    userId: 4,
    type: 'CU',
    name: 'app_crypto',
    mofnPubKey: true,
    loginFailureCount: 3,
    mfa: true,
  }
  const users = [{ ...user, locked: null, inconsistent: [] }]
  expect(read(listing(rows, 1) + listing([row(1, 'other')], 1, 1))).toEqual(users)
  expect(read(listing(rows, 1, 1))).toBeNull()
})

test('names that differ only in a control character, or look like messages, are just names', () => {
  const names = ['app', 'a\u009bpp', 'x\u001b[2Jy', '0xbb', 'failed', 'aws-cloudhsm>']
  const users = read(listing(names.map((name, id) => row(id, name))))
  expect(users?.map(({ name }) => name)).toEqual(names)
})

test.each([
  ['fewer rows than announced', listing([row(1, 'a')], 2)],
  ['an ID twice', listing([row(1, 'a'), row(1, 'b')])],
  ['a user twice', listing([row(1, 'a'), row(2, 'A')])],
  ['a server twice', listing([]) + listing([])],
  ['a seventh column', listing([row(1, 'a b')])],
])("a listing with %s isn't understood", (_, text) => {
  expect(() => read(text)).toThrow(UnexpectedOutputError)
})

test('"info server" is understood only with an HSM ID', () => {
  const heading =
    'Id\tName            Hostname        Port   State       Partition        LoginState\n'
  const server =
    "0\t10.0.0.1        10.0.0.1        2225   Connected   hsm-udw2tkfg3ab  Logged in as 'testuser(CU)'"
  expect(parseInfoServer(heading + server)).toEqual({
    hostname: '10.0.0.1',
    hsmId: 'hsm-udw2tkfg3ab',
  })
  expect(() => parseInfoServer(heading)).toThrow(UnexpectedOutputError)
})

test.each([
  ['loginHSM success on server 0(10.0.2.9)', 'done'],
  ['loginHSM success', 'done'],
  ['', 'failed'],
  ['Hello loginHSM success(CU)', 'failed'],
  ['loginHSM success\nloginHSM failed: something new', 'failed'],
  ['loginHSM failed: HSM Error: operation failed', 'failed'],
  ['HSM Error: Communication with the device was lost', 'unknown'],
  ['HSM Error: timeout', 'unknown'],
])('the result %j is %s', (text, kind) => {
  expect(parseResult(text, 'loginHSM', SERVER).kind).toBe(kind)
})

test.each([
  '1(10.0.2.9)',
  '0(10.0.3.11)',
])("a result for the other server %s isn't understood", (server) => {
  expect(() => parseResult(`loginHSM success on server ${server}`, 'loginHSM', SERVER)).toThrow(
    UnexpectedOutputError,
  )
})

test('a change is done only with its success line, also for a user named "failed"', () => {
  const announcement = 'Changing password for failed(CU) on 1 nodes'
  const kindOf = (text: string) => parseResult(text, 'changePswd', SERVER).kind
  expect(kindOf(announcement)).toBe('failed')
  expect(kindOf(`${announcement}\nchangePswd success on server 0(10.0.2.9)`)).toBe('done')
})

test.each([
  ['HSM Error: Deletion or Changing password of a logged in User is denied', 'user-logged-in'],
  ['loginHSM failed: HSM Error: RET_USER_LOGIN_FAILURE', 'login-refused'],
  ['createUser failed: RET_MXN_AUTH_FAILED', 'quorum'],
  [
    'HSM Error: HSM is already busy generating the keys(or random bytes) for another request.',
    'busy',
  ],
  ['InsertMaskedObject: 0xbb !', 'busy'],
])('"%s" is refused as %s', (text, reason) => {
  expect(parseRefusal(text)).toEqual({ kind: 'refused', reason, text })
})

// The first row is the transcript in AWS's guide.
test.each([
  ['0x0', 'syncUser success', 'done'],
  ['0x0', '', 'failed'],
  ['0x0', 'user already created, unable to insert object\nsyncUser success', 'failed'],
  ['0x0', "user with this name doesn't exist\nsyncUser success", 'failed'],
  ['0xa8', 'syncUser success', 'failed'],
  ['0xa8', 'syncUser failed', 'failed'],
])('syncUser with the code %s and %j is %s', (code, line, kind) => {
  expect(
    parseSyncUser(`ExtractMaskedObject: 0x0 !\nInsertMaskedObject: ${code} !\n${line}`).kind,
  ).toBe(kind)
})

test.each([
  ['MValue of service 3[USER_MGMT] on server 0 : [2]', 2],
  ['MValue of service 3[USER_MGMT]: 2', 2],
  ['MValue of service 4[MISC_CO]: 2', null],
])('"%s" gives service 3 the quorum %s', (text, quorum) => {
  expect(parseMValue(text, 3)).toBe(quorum)
})

test.each([
  ['Token Validity: 506 sec', 506],
  ['Token Validity : 0 sec', 0],
])('a token with "%s" has %d seconds left', (line, seconds) => {
  expect(parseTokenValidity(`Token:\nService:3\nUser:admin\n${line}`, 'admin', 3)).toBe(seconds)
})

test('a prompt is a whole line, and may name a server', () => {
  expect(findCmuPrompt('server 12> ')).toBe('server')
  expect(findCmuPrompt('a user called aws-cloudhsm>')).toBeNull()
  expect(serverIdOfPrompt('server 12> ')).toBe(12)
  expect(serverIdOfPrompt('aws-cloudhsm>')).toBeNull()
})
