import { execFileSync } from 'node:child_process'
import { describe, expect, test } from '@jest/globals'
import { formatDuration, shellQuote } from '../../../src/core/text/format.js'
import { parseJson } from '../../../src/core/text/json.js'
import { formatJson, printable } from '../../../src/core/text/printable.js'

describe('text', () => {
  test('control characters are escaped in text and in JSON', () => {
    const text = '\x1b[2J\n\x9b\u202e'
    expect(printable(text)).toBe('\\x1b[2J\\n\\x9b\\u202e')
    expect(formatJson([text])).toMatch(/^[\n -~]+$/)
    expect(JSON.parse(formatJson([text]))).toEqual([text])
  })

  test('a shell reads quoted words as they were', () => {
    const words = ['plain', '', "it's", '$(id) `id`', '*', '~', 'a;b\\']
    const printed = execFileSync('/bin/sh', [
      '-c',
      `printf '%s|' ${words.map(shellQuote).join(' ')}`,
    ])
    expect(String(printed)).toBe(`${words.join('|')}|`)
  })

  test('a duration shows its two largest units', () => {
    expect([-900, 44_900, 3_905_000].map(formatDuration)).toEqual(['0s', '45s', '1h 5m'])
  })

  test('JSON that is nested too deeply counts as damaged', () => {
    expect(parseJson('['.repeat(100) + ']'.repeat(100))).toBeNull()
  })
})
