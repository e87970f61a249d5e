import { describe, expect, test } from '@jest/globals'
import fc from 'fast-check'
import {
  formatJson,
  formatJsonInPieces,
  printable,
  printableLines,
} from '../../src/common/printable.js'

/** What could control a terminal, hide text or reverse it. */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Co}\p{Cs}]/u

describe('text from outside', () => {
  test.each([
    ['\u001b]0;title\u0007', '\\x1b]0;title\\x07'],
    ['a\rb\nc\td', 'a\\rb\\nc\\td'],
    ['\u009b2J\u007f\u0000', '\\x9b2J\\x7f\\x00'],
    ['user\u202egnp.exe', 'user\\u202egnp.exe'],
    ['a\u200bb\ufeffc\u2028d', 'a\\u200bb\\ufeffc\\u2028d'],
    ['\u{e0041}\ud800', '\\u{e0041}\\ud800'],
    ['Zürich 東京 C:\\new', 'Zürich 東京 C:\\new'],
  ])('printable shows %j as %s', (text, shown) => {
    expect(printable(text)).toBe(shown)
  })

  const anything = fc.string({ unit: 'binary', maxLength: 60 })

  test('no control character is left in any printable text', () => {
    fc.assert(
      fc.property(anything, (text) => {
        expect(printable(text)).not.toMatch(UNPRINTABLE)
        expect(printableLines(text).replaceAll('\n', '')).not.toMatch(UNPRINTABLE)
      }),
      { numRuns: 500, seed: 1 },
    )
  })

  test('printable JSON has the same value, and no control character', () => {
    fc.assert(
      fc.property(anything, (text) => {
        const json = formatJson({ [text]: text })
        expect(JSON.parse(json)).toEqual({ [text]: text })
        expect(json.replaceAll('\n', '')).not.toMatch(UNPRINTABLE)
      }),
      { numRuns: 500, seed: 1 },
    )
  })
})

test.each([
  [[]],
  [[{ name: 'a\u202e' }]],
  [[{ users: [{ id: 1 }] }, { users: [] }]],
])('JSON in pieces is the same text as JSON at once, for %j', (lists: readonly object[]) => {
  const document = { before: { lists: [] }, lists, after: null }
  expect([...formatJsonInPieces(document, 'lists')].join('')).toBe(formatJson(document))
})
