// Each test has the shape of an answer that AWS or a user has published, with values of our own.
// None is a recording. A name in parentheses is a page of the AWS CloudHSM User Guide, or a public
// repository.
import { describe, expect, test } from '@jest/globals'
import { UnexpectedOutputError } from '../../../src/hsm/api/hsm-client.js'
import { findCliPrompt } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { parseHsmInfo } from '../../../src/hsm/cloudhsm-cli/connected-hsms.js'
import { parseAnswer } from '../../../src/hsm/cloudhsm-cli/json-answer.js'
import { parseUserList } from '../../../src/hsm/cloudhsm-cli/list-users.js'
import { toChangeResult, toReplicateResult } from '../../../src/hsm/cloudhsm-cli/results.js'
import { parseQuorumValues, parseTokenList } from '../../../src/hsm/cloudhsm-cli/tokens.js'
import { createCursorResponder } from '../../../src/hsm/pty/terminal.js'
import { pageOf, printed, readKeys } from './printed.js'

const A = 'cluster-aaaaaaaaaaa'

const BILLING = { name: 'billing', role: 'crypto-user' } as const
const REFERENCE = '0x00000000004a0c21'
function failed(text: string) {
  return parseAnswer(printed(text, 1))
}

describe('whole answers', () => {
  const verboseKey = (attributes: object) => ({
    'key-reference': REFERENCE,
    'key-info': {
      'key-owners': [{ username: 'billing', 'key-coverage': 'full' }],
      'shared-users': [],
      'key-quorum-values': { 'manage-key-quorum-value': 0, 'use-key-quorum-value': 0 },
      'cluster-coverage': 'full',
    },
    attributes: {
      label: 'invoices',
      id: '0x',
      'check-value': '0x51c0de',
      token: true,
      sign: true,
      ...attributes,
    },
  })

  test.each<object>([
    { 'key-type': 'aes', class: 'secret-key', 'key-length-bytes': 32 },
    { 'key-type': 'rsa', class: 'private-key', 'modulus-size-bits': 3072 },
    { 'key-type': 'ec', class: 'private-key', curve: 'secp384r1' },
  ])('key list --verbose has the reference, label and owner of %j (cloudhsm-101)', async (more) => {
    expect(await readKeys(pageOf(verboseKey(more)))).toMatchObject([
      { reference: REFERENCE, label: 'invoices', users: [{ name: 'billing' }] },
    ])
  })

  test('a short key list is an answer, but no list to compare (cloudhsm-101)', async () => {
    const data = pageOf({ 'key-reference': REFERENCE, attributes: { label: 'invoices' } })
    expect(parseAnswer(printed(data))).toMatchObject({ succeeded: true, data })
    await expect(readKeys(data)).rejects.toThrow(UnexpectedOutputError)
  })

  test('an answer may have only a message (cloudhsm-101)', () => {
    const data = { message: 'The key is gone' }
    expect(parseAnswer(printed(data))).toMatchObject({ succeeded: true, data })
  })

  test('a certificate for mTLS is read, unless its string was broken into lines (cloudhsm-101)', () => {
    const text = printed({
      trust_anchor: { certificate: 'AAAA\nBBBB', 'cluster-coverage': 'full' },
    })
    expect(parseAnswer(text)).toMatchObject({ succeeded: true })
    expect(() => parseAnswer(text.replace('\\n', '\n'))).toThrow(UnexpectedOutputError)
  })

  test.each([
    ['aws-cloudhsm > ', 'command'],
    [`night_ops@${A} > `, 'command'],
    ['Enter password:', 'password'],
    ['Confirm password:', 'confirmation'],
  ])('"%s" asks for a %s (cloudhsm_cli-user-replicate, -change-password)', (line, prompt) => {
    expect(findCliPrompt(line, true)).toBe(prompt)
  })

  test('list-quorum-values of hsm2m has a third service (cloudhsm_cli-qm-token-list-qm)', () => {
    expect(parseQuorumValues({ user: 3, quorum: 4, cluster: 2 })).toBe(3)
  })

  test('key tokens in the token list have no timeout (cloudhsm_cli-qm-token-list)', () => {
    const ofAdmin = {
      username: 'night_ops',
      'approvals-required': 3,
      'number-of-approvals': 1,
      'cluster-coverage': 'full',
    }
    const ofKey = { username: 'billing', 'key-reference': REFERENCE, 'minimum-token-count': 2 }
    const tokens = [
      { ...ofKey, service: 'key-usage' },
      { ...ofAdmin, service: 'user', 'token-timeout-seconds': 240 },
      { ...ofAdmin, service: 'quorum', 'token-timeout-seconds': 75 },
      { ...ofKey, service: 'key-management' },
    ]
    expect(parseTokenList({ tokens })).toMatchObject([
      { username: 'night_ops', 'token-timeout-seconds': 240 },
    ])
  })
})

describe('fields and options', () => {
  test('user list has strings for flags, and lists of strategies (cloudhsm_cli-user-list)', () => {
    const mfa = [{ strategy: 'token-sign', status: 'enabled' }]
    const row = {
      username: 'billing',
      role: 'crypto-user',
      locked: 'true',
      mfa,
      quorum: [],
      'cluster-coverage': 'full',
    }
    expect(parseUserList({ users: [row] })).toMatchObject([
      { type: 'CU', name: 'billing', locked: true, mfa: true, mofnPubKey: false, inconsistent: [] },
    ])
  })

  test('an error is JSON with the code 1 and a text (quorum-auth-chsm-cli-admin)', () => {
    expect(failed('Not today')).toMatchObject({ text: 'Not today' })
  })

  test('hsm-info of hsm2m has serial numbers (pix-proxy-samples)', () => {
    const hsms = ['TEST0002', 'TEST0001'].map((serial) => ({
      model: 'test',
      'serial-number': serial,
    }))
    expect(parseHsmInfo({ hsms })).toEqual(['TEST0001', 'TEST0002'])
  })
})

describe('what could stop a first run', () => {
  test('user replicate counts the failed connections (troubleshoot-sdk5-user-replicate-failures)', () => {
    expect(
      toReplicateResult(failed('User replicate failed on 2 of 5 connections'), BILLING).kind,
    ).toBe('failed')
  })

  test('a throttled HSM shows the code 187, without a count (troubleshoot-hsm-throttling)', () => {
    expect(toChangeResult(failed('Response Code: 187'), BILLING)).toMatchObject({ reason: 'busy' })
  })

  test("CMU's words for a logged-in user are a hint here too (aws-cloudhsm-user-guide, issue 40)", () => {
    expect(
      toChangeResult(failed('Changing password of a logged in User is denied'), BILLING),
    ).toMatchObject({ reason: 'user-logged-in' })
  })

  test('each cursor query gets one answer, wherever it is cut (reedline, issue 1009)', () => {
    const output = 'a\u001b[6n\u001b[6m[6n\u001b[6n'
    const halves = [...output].map((_, at) => [output.slice(0, at), output.slice(at)])
    for (const pieces of [[...output], ...halves])
      expect(pieces.map(createCursorResponder()).join('')).toBe('\u001b[1;1R'.repeat(2))
  })

  test("a cursor query gets no answer at a password's prompt", () => {
    const pieces = ['\u001b[6nEnter password:', '\u001b[6n', '\n\u001b[6n']
    expect(pieces.map(createCursorResponder())).toEqual(['', '', '\u001b[1;1R'])
  })
})
