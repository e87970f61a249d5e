import { expect, test } from '@jest/globals'
import { decodeText } from '../../../src/host/files/decode-text.js'

const TEXT = '{"name": "Zürich 🔑"}\r\n'
const utf16 = (text: string) => Buffer.from(text, 'utf16le')

test.each([
  ['as UTF-8', Buffer.from(TEXT)],
  ['as UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['as UTF-16 of Windows', utf16(`\ufeff${TEXT}`)],
  ['as UTF-16 in the other order', utf16(`\ufeff${TEXT}`).swap16()],
  ['as UTF-16 without a mark', utf16(TEXT)],
  ['as UTF-16 in the other order without a mark', utf16(TEXT).swap16()],
])('decodeText reads a text saved %s', (_, bytes) => {
  expect(decodeText(bytes)).toBe(TEXT)
})

test('decodeText reads an empty text and a single character', () => {
  expect([
    decodeText(Buffer.alloc(0)),
    decodeText(Buffer.from('x')),
    decodeText(utf16('\ufeff')),
  ]).toEqual(['', 'x', ''])
})

test.each([
  ['Latin-1', Buffer.from('TEST-pässwort', 'latin1')],
  ['UTF-16 cut in the middle of a character', utf16(`\ufeffTEST`).subarray(0, 9)],
  ['a program', Buffer.from('\x7fELF\x02\x01\x01\0\0\0', 'latin1')],
  ['empty bytes', Buffer.alloc(8)],
])('decodeText refuses %s without showing it', (_, bytes) => {
  expect(() => decodeText(bytes)).toThrow(/^not-text$/)
})
