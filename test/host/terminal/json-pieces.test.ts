import { describe, expect, test } from '@jest/globals'
import fc from 'fast-check'
import { jsonPieces } from '../../../src/host/terminal/json-pieces.js'

const written = (document: object): string => [...jsonPieces(document)].join('')
const stringified = (document: object): string => `${JSON.stringify(document, null, 2)}\n`

describe('jsonPieces', () => {
  test.each([
    ['nothing in it', {}],
    ['an empty list, and a list of them', { none: [], nested: [[], {}, [[]]] }],
    [
      'what JSON has no form for',
      { gone: undefined, call: () => 1, name: Symbol('a'), list: [undefined, () => 1, Number.NaN] },
    ],
    [
      'what has a form of its own',
      {
        at: new Date(0),
        map: new Map([[1, 2]]),
        text: new String('boxed'),
        of: { toJSON: () => 'word' },
      },
    ],
    [
      'line ends and quotes in texts and names',
      { 'a\n"b': 'c\n  d\\', list: [{ 'e\n': ['f\n'] }] },
    ],
    ['lists in lists', { list: [1, [2, [3, [{ four: 5 }]]]] }],
    ['an object without a prototype', { bare: Object.assign(Object.create(null), { a: 1 }) }],
  ])('the pieces of a document with %s add up to JSON.stringify', (_, document) => {
    expect(written(document)).toBe(stringified(document))
  })

  test('the pieces of nested long arrays add up to JSON.stringify', () => {
    const long = Array.from({ length: 200 }, (_, at) =>
      at % 3 === 0 ? undefined : { at, list: ['\n'] },
    )
    const document = {
      long,
      none: undefined,
      in: [[long], { long, call: () => 1 }],
      own: { long, toJSON: () => long },
    }
    expect(written(document)).toBe(stringified(document))
  })

  test('the pieces of any document add up to JSON.stringify', () => {
    const value = fc.jsonValue({ maxDepth: 3, stringUnit: 'grapheme-ascii' })
    const list = fc.array(value, { minLength: 60, maxLength: 140 })
    const document = fc.dictionary(
      fc.string(),
      fc.oneof(value, list, fc.array(list, { maxLength: 3 })),
      { maxKeys: 3 },
    )
    fc.assert(
      fc.property(document, (generated) => written(generated) === stringified(generated)),
      { numRuns: 10, seed: 1 },
    )
  })

  test('the pieces of a very long array stay short', () => {
    const cells = Array.from({ length: 20_000 }, (_, at) => ({
      user: `CU:app_${at}`,
      state: 'new',
    }))
    const pieces = [...jsonPieces({ cells })]
    expect(pieces.join('')).toBe(stringified({ cells }))
    expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(80_000)
  })
})

test('JSON output escapes control characters', () => {
  expect(written({ name: 'a\u202eb\u009b' })).toBe('{\n  "name": "a\\u202eb\\u009b"\n}\n')
})
