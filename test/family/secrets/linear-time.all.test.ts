import { runInNewContext } from 'node:vm'
import { expect, test } from '@jest/globals'
import { Facts } from '../../../src/cli/render/blocks.js'
import { formatForStream } from '../../../src/cli/render/lines.js'
import { LockstepError, Message, Quotation } from '../../../src/core/errors/errors.js'
import { NO_GLOBAL_FLAGS } from '../../../src/core/steps/global-flags.js'
import { sanitizeUntrusted } from '../../../src/core/text/printable.js'
import { Secret } from '../../../src/core/text/secret.js'
import { parseSecretText, updateSecretText } from '../../../src/family/secrets/secret-text.js'

/**
 * The length of the long inputs, in characters. At this size, linear time is about a second, and
 * quadratic time is minutes.
 */
const SIZE = 1024 * 1024
/** The time limit of `withTimeout`. Jest's own timeout can't interrupt a regular expression. */
const TIMEOUT_MS = 50_000

const USER = { type: 'CU', name: 'blue' } as const

test.each([
  ['many user names and passwords', secretWith(fill('"apwd":0,') + fill('"buser":0,'))],
  ['many copies of the password', secretWith(fill('"a":"TEST-old",'))],
  ['a long name beside many passwords', secretWith(`"auser":"${fill('É')}",${fill('"apwd":0,')}`)],
  ['one long word', secretWith(`"a":"${fill('a')}",`)],
  ['many beginnings of a PIN', secretWith(`"a":"${fill('pin-value=a')}",`)],
  [
    'most of a percent-encoded password',
    secretWith(`"a":"${'%21'.repeat(31)} ",`.repeat(99), '!'.repeat(32)),
  ],
])('a secret with %s is updated in linear time', (_, text) => {
  expect(withTimeout(() => update(text))).toContain('TEST-new')
})

test.each([
  ['a long key above many values', `"${fill('x')}":{${fill('"apwd":0,')}"a":0},`],
  ['deep nesting below a repeated key', `"a":${'['.repeat(30_000)}${']'.repeat(30_000)},"a":0,`],
])('a secret with %s is refused', (_, members) => {
  expect(() => withTimeout(() => update(secretWith(members)))).toThrow(LockstepError)
})

test.each([
  'a',
  ' ',
  'a  ',
  '\x1b[31m',
  '\u0301',
])('a long run of %j is masked and drawn in linear time', (repeated) => {
  // These passwords begin alike, and overlap everywhere in the first text.
  for (let length = 7; length < 300; length += 1) new Secret('a'.repeat(length))
  const text = fill(repeated)
  const screen = withTimeout(() => {
    const { headline, details } = new Message(text, new Quotation(text))
    const lines = [headline, ...details, new Facts(['by', sanitizeUntrusted(text)])]
    return formatForStream({ isTTY: true, columns: 80 }, lines, NO_GLOBAL_FLAGS)
  })
  expect(screen.length).toBeLessThan(5000)
})

function fill(repeated: string): string {
  return repeated.repeat(SIZE / repeated.length)
}

function secretWith(members: string, password = 'TEST-old'): string {
  return `{${members}"username":"blue","password":"${password}"}`
}

function update(text: string): string {
  const old = parseSecretText(new Secret(text), [USER], 'the secret')
  const next = { user: USER, password: new Secret('TEST-new') }
  return updateSecretText(new Secret(text), { users: [USER], old, next }).text.reveal()
}

function withTimeout(work: () => string): string {
  return runInNewContext('work()', { work }, { timeout: TIMEOUT_MS })
}
