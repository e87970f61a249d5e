import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import headless from '@xterm/headless'
import { TerminalIo } from '../../../src/cli/terminal/terminal-io.js'
import type { Io } from '../../../src/core/io/io.js'
import { US } from '../../world/layout.js'

const { stderr } = process
const { isTTY, columns } = stderr
let written = ''

beforeEach(() => {
  Object.assign(process.env, { LC_ALL: 'C.UTF-8', TERM: 'xterm' })
  Object.assign(stderr, { isTTY: true, columns: 80 })
  written = ''
  jest.useFakeTimers({ now: 0 })
  jest.spyOn(stderr, 'write').mockImplementation((text) => {
    written += text
    return true
  })
})

afterEach(() => {
  jest.useRealTimers()
  jest.restoreAllMocks()
  Object.assign(stderr, { isTTY, columns })
})

test('a terminal gets log lines if Node has no language but English', async () => {
  const { DateTimeFormat } = Intl
  jest
    .spyOn(Intl, 'DateTimeFormat')
    .mockImplementation((_, options) => new DateTimeFormat('en', options))
  startBeforeChange()
  await pass(1)
  expect(written).toContain('1970-01-01T00:00:00Z ')
})

test('a hook gets a line after every 30 seconds of silence, and ends with its duration', async () => {
  const io = startBeforeChange()
  await pass(9)
  io.report({ type: 'phase-ended', phase: 'before-change', region: US })
  io.report({ type: 'phase-started', phase: 'after-change', region: US })
  await pass(20)
  io.showHookOutput?.('starting\n')
  await pass(70)
  io.report({ type: 'phase-ended', phase: 'after-change', region: US })
  await pass(60)
  expect(await lastLines(6)).toEqual([
    '  ✔ Stopped applications (9s)',
    '  Running after-change',
    '    | starting',
    '    still running, down for 59s',
    '    still running, down for 1m 29s',
    '  ✔ Started applications (1m 30s)',
  ])
})

test.each([
  4, 24,
])("a hook's question on /dev/tty stays whole, on a screen of %i rows", async (rows) => {
  startBeforeChange()
  await pass(1)
  written += 'Drain? ye'
  await pass(30)
  written += 's'
  expect(await lastLines(3, rows)).toEqual([
    '  Running before-change',
    '    still running, down for up to 30s',
    'Drain? yes',
  ])
})

test("a hook's unfinished line stays whole, and one of several families is named", async () => {
  const io = startBeforeChange('cards')
  io.showHookOutput?.('draining...')
  await pass(30)
  io.showHookOutput?.('done\n')
  await pass(1)
  expect(await lastLines(2)).toEqual([
    '  cards: before-change is still running in us-east-1, down for up to 30s',
    '  cards | draining...done',
  ])
})

test("in a log, a silent hook's line has the time, and no escape codes", async () => {
  stderr.isTTY = false
  startBeforeChange().showHookOutput?.('draining...')
  await pass(30)
  expect(written).toContain(
    'draining...\n1970-01-01T00:00:30Z before-change is still running in us-east-1, down for up to 30s\n',
  )
})

function startBeforeChange(family?: string): Io {
  const terminal = new TerminalIo(new AbortController().signal)
  const io = family ? terminal.forFamily(family) : terminal
  io.report({
    type: 'stage-started',
    stage: 1,
    regions: [US],
    runningBefore: [US],
    targetCount: 1,
    later: [],
  })
  io.report({ type: 'phase-started', phase: 'before-change', region: US })
  return io
}

function pass(seconds: number): Promise<void> {
  return jest.advanceTimersByTimeAsync(seconds * 1000)
}

/** Returns the last lines that a terminal shows of what was written. */
async function lastLines(count: number, rows = 24): Promise<string[]> {
  jest.useRealTimers()
  const terminal = new headless.Terminal({ rows, convertEol: true, allowProposedApi: true })
  await new Promise<void>((resolve) => terminal.write(written, resolve))
  const { active } = terminal.buffer
  const lines = Array.from({ length: active.length }, (_, row) =>
    active.getLine(row)?.translateToString(true),
  )
  return lines.join('\n').trimEnd().split('\n').slice(-count)
}
