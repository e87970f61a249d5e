// Gives the driver's parsers what AWS's real CMU has printed.
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { parseListUsers } from '../../../src/hsm/cmu/list-users.js'
import {
  findLostConnection,
  parseLogin,
  parseRefusal,
  parseResult,
  parseSyncUser,
} from '../../../src/hsm/cmu/results.js'
import {
  DISCONNECTING,
  findCmuPrompt,
  parseBanner,
  parseInfoServer,
} from '../../../src/hsm/cmu/screens.js'
import { parseMValue, parseTokenValidity, readCmuMfaToken } from '../../../src/hsm/cmu/tokens.js'
import { RECORDINGS, readRecording } from '../../harness/cmu-recordings.js'
import { projectPath } from '../../harness/project.js'

const FIRST = { serverId: 0, label: '10.0.0.11' }
const SECOND = { serverId: 1, label: '10.0.0.10' }

const PARSERS = {
  syncUser: parseSyncUser,
  changePswd: (text) => parseResult(text, 'changePswd', FIRST),
  createUser: (text) => parseResult(text, 'createUser', FIRST),
  getToken: (text) => parseResult(text, 'getToken', FIRST),
  approveToken: (text) => parseResult(text, 'approveToken', FIRST),
  logout: (text) => parseResult(text, 'logoutHSM', FIRST),
  login: (text) => parseLogin(text, FIRST, true),
  quorum: (text) => parseMValue(text, 3),
  users: (text) => parseListUsers(text, SECOND)?.map(({ type, name }) => `${type}:${name}`),
  info: parseInfoServer,
  tokens: (text) => parseTokenValidity(text, 'admin', 3),
  "alice's tokens": (text) => parseTokenValidity(text, 'alice', 3),
  'users with MFA': (text) =>
    parseListUsers(text, SECOND)?.flatMap(({ name, mfa }) => (mfa ? name : [])),
  refusal: (text) => parseRefusal(text)?.reason,
  loss: findLostConnection,
  quit: (text) => DISCONNECTING.test(text),
} satisfies Record<string, (text: string) => unknown>

const USERS = ['CO:admin', 'AU:app_user', 'CU:app_a']

// A row names a recording, a command, and which of the commands that begin so is meant.
test.each<[string, string, number, keyof typeof PARSERS, unknown]>([
  ['sync-user', 'syncUser 3 1', 0, 'syncUser', result('done')],
  ['sync-user', 'syncUser 3 1', 1, 'syncUser', result('failed')],
  ['sync-user', 'syncUser 99 1', 0, 'syncUser', result('failed')],
  ['sync-user', 'syncUser 3 7', 0, 'syncUser', result('failed')],
  ['refusals', 'syncUser', 0, 'syncUser', refusal('user-logged-in')],
  ['lost-during-sync-user', 'syncUser', 0, 'syncUser', result('unknown')],
  ['change-users', 'changePswd', 1, 'changePswd', result('done')],
  ['refusals', 'changePswd', 0, 'changePswd', refusal('user-logged-in')],
  ['refusals', 'changePswd', 1, 'changePswd', refusal('user-logged-in')],
  ['mistakes', 'changePswd', 0, 'changePswd', result('failed')],
  ['lost-during-change', 'changePswd', 0, 'changePswd', result('unknown')],
  ['change-users', 'createUser', 1, 'createUser', result('done')],
  ['refusals', 'createUser', 0, 'createUser', result('failed')],
  ['tokens-and-mfa', 'getToken', 0, 'getToken', result('failed')],
  ['lost-during-change', 'loginHSM', 0, 'login', result('done')],
  ['server-mode', 'loginHSM', 0, 'login', result('done')],
  ['refusals', 'loginHSM CU nobody', 1, 'login', refusal('login-refused')],
  ['busy', 'loginHSM', 0, 'login', refusal('busy')],
  ['sync-user', 'getMValue', 0, 'quorum', 0],
  ['server-mode', 'getMValue', 0, 'quorum', 0],
  ['busy', 'getMValue', 0, 'quorum', null],
  ['sync-user', 'listUsers', 0, 'users', USERS],
  ['server-mode', 'listUsers', 0, 'users', USERS],
  ['lost-while-idle', 'listUsers', 0, 'users', undefined],
  ['sync-user', 'info', 0, 'info', { hostname: '10.0.0.10', hsmId: 'hsm-qtagl44vwx5' }],
  ['tokens-and-mfa', 'listTokens', 0, 'tokens', null],
  ['busy', 'listUsers', 0, 'refusal', 'busy'],
  ['busy', 'getMValue', 0, 'refusal', 'busy'],
  ['server-mode', 'getMValue', 1, 'refusal', 'busy'],
  ['busy-tokens', 'listTokens', 1, 'refusal', 'busy'],
  ['busy-tokens', 'delToken', 0, 'refusal', 'busy'],
  ['lost-during-login', 'listUsers', 0, 'loss', 'listUser failed: ssl read failed'],
  ['lost-while-idle', 'info', 0, 'loss', 'sending request failed: ssl write failed'],
  ['server-mode', 'getMValue', 2, 'loss', 'getMValue failed: ssl read failed'],
  ['server-mode', 'logoutHSM', 0, 'loss', undefined],
  ['sync-user', 'quit', 0, 'quit', true],
  ['refused-page-and-logout', 'logoutHSM', 0, 'logout', result('failed')],
  ['refused-page-and-logout', 'logoutHSM', 0, 'loss', undefined],
  ['refused-page-and-logout', 'logoutHSM', 1, 'logout', result('done')],
  ['mfa-server-mode', 'logoutHSM', 0, 'logout', result('done')],
  ['mfa-server-mode', 'listUsers', 0, 'users with MFA', ['admin']],
  ['mfa-server-mode', 'loginHSM', 0, 'login', refusal('login-refused')],
  ['mfa-server-mode', 'loginHSM', 2, 'login', result('done')],
  ['mfa-global-mode', 'loginHSM', 0, 'login', refusal('login-refused')],
  ['mfa-global-mode', 'loginHSM', 3, 'login', result('done')],
  ['quorum-global-mode', 'getMValue', 0, 'quorum', 2],
  ['quorum-global-mode', 'changePswd', 0, 'changePswd', refusal('quorum')],
  ['quorum-global-mode', 'getToken', 0, 'getToken', result('done')],
  ['quorum-global-mode', 'getToken', 1, 'getToken', result('failed')],
  ['quorum-global-mode', 'approveToken', 0, 'approveToken', refusal('quorum')],
  ['quorum-global-mode', 'approveToken', 1, 'approveToken', result('done')],
  ['quorum-global-mode', 'approveToken', 2, 'approveToken', result('failed')],
  ['quorum-global-mode', 'listTokens', 0, "alice's tokens", 599],
  ['quorum-global-mode', 'changePswd', 1, 'changePswd', result('done')],
  ['quorum-server-mode', 'getMValue', 0, 'quorum', 2],
  ['quorum-server-mode', 'changePswd', 0, 'changePswd', refusal('quorum')],
  ['quorum-server-mode', 'getToken', 0, 'getToken', result('done')],
  ['quorum-server-mode', 'getToken', 1, 'getToken', result('failed')],
  ['quorum-server-mode', 'approveToken', 0, 'approveToken', refusal('quorum')],
  ['quorum-server-mode', 'approveToken', 1, 'approveToken', result('done')],
  ['quorum-server-mode', 'listTokens', 0, "alice's tokens", null],
  ['quorum-server-mode', 'listTokens', 1, "alice's tokens", 599],
  ['quorum-server-mode', 'listTokens', 1, 'tokens', null],
  ['quorum-server-mode', 'changePswd', 1, 'changePswd', result('done')],
  ['quorum-expired-token', 'listTokens', 0, "alice's tokens", 0],
  ['quorum-expired-token', 'approveToken', 0, 'approveToken', result('failed')],
])('in %s, the reply to "%s" (%d) is read by the parser for %s', (name, command, index, parser, expected) => {
  expect(PARSERS[parser](lastReplyTo(name, command, index))).toEqual(expected)
})

test.each([
  ['sync-user', null, false],
  ['start-ca-missing', null, true],
  ['start-ca-wrong', null, true],
  ['start-closed-at-once', '127.0.9.3', false],
  ['start-handshake-timeout', '127.0.9.2', false],
  ['start-key-unreadable', '127.0.0.2', false],
  ['start-second-refuses', '127.0.0.3', false],
])('the banner of %s shows the unconnected server %s, and limited mode as %s', (name, connecting, limited) => {
  expect(parseBanner(readRecording(name).banner)).toEqual({ connecting, limited })
})

test("the file of loginHSM -2fa yields its HSM's digest", () => {
  const { digests } = readCmuMfaToken(readFileSync(projectPath('fixtures/cmu/mfa-file.json')))
  expect(digests.map((digest) => Buffer.from(digest).toString('base64'))).toEqual([
    'h5CUGDWKeYXsSDuLxMx7Ks7e/Y0oFtIMYKvS2jegkv8=',
  ])
})

test('each recorded prompt is known', () => {
  const prompts = RECORDINGS.flatMap((name) => readRecording(name).turns).map(
    ({ prompt }) => prompt,
  )
  expect(Object.fromEntries(prompts.map((prompt) => [prompt, findCmuPrompt(prompt)]))).toEqual({
    'aws-cloudhsm>': 'global',
    'server0>': 'server',
    'server1>': 'server',
    'Enter password: ': 'password',
    'Enter new password: ': 'newPassword',
    'Re-enter password: ': 'repeatPassword',
    'Re-enter new password: ': 'repeatPassword',
    'Enter filename: ': 'filename',
    'Do you want to continue(y/n)?': 'continue',
    'Retry/Ignore/Abort?(R/I/A):': 'menu',
    'Retry/Abort?(R/A):': 'menu',
  })
})

/** Returns what a command has printed once its questions were answered, up to a menu or its end. */
function lastReplyTo(name: string, command: string, index: number): string {
  const { turns } = readRecording(name)
  const start = turns.filter(({ typed }) => typed.startsWith(command))[index]
  if (start === undefined) throw new Error(`${name} lacks that command`)
  let last = turns.indexOf(start)
  while (/password|filename|continue/.test(turns[last + 1]?.prompt ?? '')) last += 1
  return turns[last]?.reply ?? ''
}

function result(kind: string) {
  return expect.objectContaining({ kind })
}

function refusal(reason: string) {
  return expect.objectContaining({ kind: 'refused', reason })
}
