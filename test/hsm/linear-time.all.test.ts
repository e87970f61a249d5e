import { runInNewContext } from 'node:vm'
import { expect, test } from '@jest/globals'
import { stripControlCodes } from '../../src/core/text/printable.js'
import { tryOrNull } from '../../src/core/try-or-null.js'
import { findCliPrompt } from '../../src/hsm/cloudhsm-cli/commands.js'
import { parseAnswer } from '../../src/hsm/cloudhsm-cli/json-answer.js'
import { withoutLog } from '../../src/hsm/cloudhsm-cli/log.js'
import { parseListUsers } from '../../src/hsm/cmu/list-users.js'
import { parseResult, parseSyncUser } from '../../src/hsm/cmu/results.js'
import { parseBanner, parseInfoServer } from '../../src/hsm/cmu/screens.js'
import { parseMValue, parseTokenValidity } from '../../src/hsm/cmu/tokens.js'
import { OutputBuffer } from '../../src/hsm/pty/output.js'

/**
 * The length of each input. At this size, linear time is a fraction of a second, and quadratic time
 * is minutes.
 */
const SIZE = 1024 * 1024
/** The time limit for one parser. Jest's own timeout can't interrupt a regular expression. */
const GIVE_UP_MS = 50_000

const PANIC = "thread 'a' panicked at "

function replyTo(printed: string) {
  const output = new OutputBuffer({ findPrompt: findCliPrompt, withoutLog }, null)
  output.add(`\n${printed}\n2026-11-29T02:31:02.150Z INFO retrying\n`)
  output.add('aws-cloudhsm > ')
  return output.reply()
}

const PARSERS = {
  'a plain answer': parseAnswer,
  'what follows the JSON': (text) => parseAnswer(`{"error_code":0,"data":1}${text}`),
  'the log': (text) => withoutLog(`${text}:\nmessage\n`),
  'a result of CMU': (text) => parseResult(text, 'loginHSM', { serverId: 0, label: 'a' }),
  syncUser: parseSyncUser,
  'the banner': parseBanner,
  'info server': parseInfoServer,
  getMValue: (text) => parseMValue(text, 3),
  listTokens: (text) => parseTokenValidity(text, 'admin', 3),
  listUsers: (text) =>
    parseListUsers(`Users on server 0(a):\n${text}`, { serverId: 0, label: 'a' }),
  'a terminal sequence': (text) => stripControlCodes(`\u001b${text}`),
  'a reply': replyTo,
  'the end of a reply': (text) => replyTo(`a${text.slice(0, -1)} `),
} satisfies Record<string, (text: string) => unknown>

test.each<[keyof typeof PARSERS, string]>([
  ['a plain answer', '\n'],
  ['what follows the JSON', '\n'],
  ['the log', '\u001b[0m'],
  ['the log', PANIC],
  ['a result of CMU', '\n'],
  ['a result of CMU', 'on server 0('],
  ['syncUser', '\n'],
  ['the banner', '\n'],
  ['info server', '\n'],
  ['getMValue', '\n'],
  ['listTokens', 'Service:3\nUser:admin\n'],
  ['listUsers', '1 CU app NO 0 NO\n'],
  ['a terminal sequence', '#;'],
  ['a reply', '\r'],
  ['the end of a reply', '\n'],
])('%s is read in linear time (%#)', (name, repeated) => {
  const text = `${repeated.repeat(SIZE / repeated.length)}!`
  const parse = () => tryOrNull(() => PARSERS[name](text))
  expect(() => runInNewContext('parse()', { parse }, { timeout: GIVE_UP_MS })).not.toThrow()
})
