import { afterEach, expect, test } from '@jest/globals'
import { columns, hasColor, paint, widthOf } from '../../../src/cli/terminal/style.js'
import { formatFor } from '../../../src/cli/terminal/wrap.js'
import { asTerminal } from '../../helpers/terminal.js'

const TERMINAL = { isTTY: true, columns: 80 }
const PIPE = {}

const { env } = process
afterEach(() => {
  process.env = env
})

test.each([
  [TERMINAL, {}, true],
  [TERMINAL, { NO_COLOR: '' }, true],
  [TERMINAL, { NO_COLOR: '1' }, false],
  [TERMINAL, { TERM: 'dumb' }, false],
  [TERMINAL, { FORCE_COLOR: '0' }, false],
  [PIPE, {}, false],
  [PIPE, { FORCE_COLOR: '1' }, true],
])('the stream %j with the variables %j has color: %s', (stream, variables, expected) => {
  expect(hasColor(stream, variables)).toBe(expected)
})

test('a terminal of width 0 or 1 counts as 80 columns, and a pipe has no limit', () => {
  const widths = [0, 1, 60].map((columns) => widthOf({ isTTY: true, columns }))
  expect([...widths, widthOf(PIPE)]).toEqual([80, 80, 60, Number.POSITIVE_INFINITY])
})

test('colors reach only the stream that has them, and other escape sequences reach none', async () => {
  process.env = {}
  await asTerminal(80, async () => {
    const text = `${paint('new', 'new\u001b[2J')} \u001b[8mhidden`
    expect(formatFor(TERMINAL, text)).toBe('\u001b[32mnew\\x1b[2J\u001b[0m \\x1b[8mhidden')
    expect(formatFor(PIPE, text)).toBe('new\\x1b[2J \\x1b[8mhidden')
    const rows = columns([
      [paint('old', 'old'), 'a'],
      ['unknown', 'b'],
    ])
    expect(formatFor(PIPE, rows.join('\n'))).toBe('  old      a\n  unknown  b')
  })
})
