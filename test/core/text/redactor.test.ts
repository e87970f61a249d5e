import { describe, expect, test } from '@jest/globals'
import {
  redactAndTruncate,
  rememberPassword,
  StreamRedactor,
} from '../../../src/core/text/redactor.js'
import { Random } from '../../scenarios/random.js'

const PASSWORD = `TEST-"it's/a\\-1`

// The forms are spelled out, since a list from `encodingsOf` would lose a form whenever the code did.
// In base64, the characters that also depend on the neighboring bytes aren't masked.
test.each([
  ['plain text', PASSWORD, '[secret]'],
  ['JSON', String.raw`TEST-\"it's/a\\-1`, '[secret]'],
  ['JSON within JSON', String.raw`TEST-\\\"it's/a\\\\-1`, '[secret]'],
  ['a URL', 'TEST-%22it%27s%2Fa%5C-1', '[secret]'],
  ['a URL that keeps apostrophes', "TEST-%22it's%2Fa%5C-1", '[secret]'],
  ['the trace of set -x', String.raw`'TEST-"it'\''s/a\-1'`, "'[secret]'"],
  ['base64', btoa(PASSWORD), '[secret]'],
  ['base64 after one other byte', btoa(`:${PASSWORD}`), 'Ol[secret]Q=='],
  ['base64 after two other bytes', btoa(`u:${PASSWORD}`), 'dTp[secret]E='],
])('a password is masked in %s', (_, text, masked) => {
  rememberPassword(PASSWORD)
  expect(redactAndTruncate(text, Infinity, 'others')).toBe(masked)
})

test.each([
  [128, true],
  [129, false],
])('a secret of %i characters is masked: %s', (length, isMasked) => {
  const secret = `TEST-${length}-`.padEnd(length, 'x')
  rememberPassword(secret)
  expect(redactAndTruncate(secret, Infinity, 'others') === '[secret]').toBe(isMasked)
})

describe('a stream', () => {
  /** Returns what a new redactor shows of each chunk. */
  function show(...chunks: (Uint8Array | string)[]): string[] {
    const redactor = new StreamRedactor()
    return chunks.map((chunk) => redactor.redact(chunk))
  }

  test('is masked like the whole text, wherever it is split', () => {
    // One password begins another, and two overlap.
    const passwords = ['TEST-abc', 'TEST-abc-longer', 'abc-TEST-x', 'TEST-grün-1']
    for (const password of passwords) rememberPassword(password)
    const words = [...passwords, btoa('TEST-abc-longer'), 'TEST-', '-TEST-x', 'ü', ' ', '\n', '\r']
    const random = new Random(1)
    for (let round = 0; round < 200; round += 1) {
      const text = `${Array.from({ length: 6 }, () => random.pick(words)).join('')}\n`
      const expected = redactAndTruncate(text, Infinity, 'others')
      for (const password of passwords) expect(expected).not.toContain(password)
      const bytes = Buffer.from(text)
      for (let at = 0; at < bytes.length; at += 1)
        expect(show(bytes.subarray(0, at), bytes.subarray(at)).join('')).toBe(expected)
      expect(show(...Array.from(bytes, (byte) => Uint8Array.of(byte))).join('')).toBe(expected)
    }
  })

  test('holds back only an end that could begin a password, until the line ends', () => {
    rememberPassword('TEST-held-1')
    expect(show('Continue? ', 'Name:', ' TEST-he', '\n')).toEqual([
      'Continue? ',
      'Name:',
      ' ',
      'TEST-he\n',
    ])
  })

  test('keeps its lines, although the source of a password had several', () => {
    for (const text of ['TEST-line-1', 'TEST-line-1\n', 'TEST-line-1\nnote']) rememberPassword(text)
    expect(show('TEST-line-1\n', 'TEST-line-1\nnote\n')).toEqual(['[secret]\n', '[secret]\nnote\n'])
  })

  test.each([
    ['short', (id: number) => `#${id}#`],
    ['long', (id: number) => `#${id}-${'0123456789'.repeat(20)}`],
  ])('masks a %s value after ::add-mask::, and from then on in any stream', (_, makeValue) => {
    for (let at = 0; at < 30; at += 1) {
      const value = makeValue(at)
      const text = `::add-mask::${value}\r\nwith ${value}.\n`
      const masked = '::add-mask::[secret]\r\nwith [secret].\n'
      expect(show(text.slice(0, at), text.slice(at)).join('')).toBe(masked)
      expect(show(...`${value}\n`).join('')).toBe('[secret]\n')
    }
  })

  test('masks such a value in the trace of set -x too', () => {
    expect(show("::add-mask::TEST-it's\n", String.raw`+ : 'TEST-it'\''s'`, '\n').join('')).toBe(
      "::add-mask::[secret]\n+ : '[secret]'\n",
    )
  })

  test("masks such a value with GitHub's escapes decoded, line by line", () => {
    show('::add-mask::TEST-sig%252B1%0D%0ATEST-sig%250A2\n')
    expect(
      show('a TEST-sig%2B1\n', 'b TEST-sig%0A2\n', '"TEST-sig%2B1\\r\\nTEST-sig%0A2"\n'),
    ).toEqual(['a [secret]\n', 'b [secret]\n', '"[secret]"\n'])
  })

  test('keeps only the first 64 KB of such a value, and shows none of the rest', () => {
    const start = '<'.padEnd(65_536, '=')
    const rest = Array.from({ length: 50 }, () => '~'.repeat(10_000))
    expect(show('::add-mask::', start, ...rest, '~\nnext\n').join('')).toBe(
      '::add-mask::[secret]\nnext\n',
    )
    expect(show(`${start}~\n`)).toEqual(['[secret]~\n'])
  })

  test('masks nothing after an ::add-mask:: without a value', () => {
    const text = '::add-mask::\n::add-mask:: \nthe next line\n'
    expect(show(text)).toEqual([text])
  })
})
