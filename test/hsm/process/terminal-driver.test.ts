import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { findPrompt } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { withoutLog } from '../../../src/hsm/cloudhsm-cli/log.js'
import { TerminalDriver } from '../../../src/hsm/process/terminal-driver.js'

const PROMPT = 'aws-cloudhsm > '
const LOG_LINE =
  '2026-11-29T02:31:02.150Z INFO  [793] ThreadId(5) [cloudhsm_provider::hsm1] Retrying > \r\n'
const LIMITS = { silenceMs: 6_000, replyMs: 12_000 }

beforeEach(() => void jest.useFakeTimers())
afterEach(() => void jest.useRealTimers())

/** A driver with a program that the test controls. */
const startDriver = () => {
  const onOutput = jest.fn<(listener: (piece: string) => void) => void>()
  const terminal = { type: jest.fn(), kill: jest.fn(), onExit: jest.fn(), onOutput }
  const driver = new TerminalDriver(terminal, { findPrompt, withoutLog })
  return { driver, terminal, print: (piece: string) => onOutput.mock.calls[0]?.[0](piece) }
}

test.each([
  ['only logs', LOG_LINE, 'silent'],
  ['prints without end', 'retrying\r\n', 'endless'],
])('a program that %s times out', async (_, line, kind) => {
  const { driver, print } = startDriver()
  setInterval(() => print(line), 100)
  const broken = driver.expect(['command'], LIMITS).catch((error: unknown) => error)
  await jest.advanceTimersByTimeAsync(13_000)
  expect(await broken).toMatchObject({ kind })
})

test("time in which this process was frozen doesn't count as silence", async () => {
  const { driver, print } = startDriver()
  const reply = driver.expect(['command'], LIMITS)
  const { now } = performance
  jest.spyOn(performance, 'now').mockImplementation(() => now() + 60_000)
  await jest.advanceTimersByTimeAsync(1_000)
  print(PROMPT)
  expect((await reply).prompt).toBe('command')
})

test("the driver types no control character, and its error doesn't show the line", () => {
  const { driver, terminal } = startDriver()
  const codes = Array.from({ length: 0xa0 }, (_, code) => code).filter(
    (code) => code < 0x20 || code >= 0x7f,
  )
  for (const code of codes) {
    const line = `TEST-${String.fromCharCode(code)}quit`
    expect(() => driver.send({ line, hidden: true })).toThrow(
      /^NOT_TYPABLE \{"reason":"password"\}$/,
    )
  }
  expect(terminal.type).not.toHaveBeenCalled()
})

test('a line without end ends the wait at once', async () => {
  const { driver, print } = startDriver()
  print('x'.repeat(70_000))
  await expect(driver.expect(['command'], LIMITS)).rejects.toMatchObject({ kind: 'endless' })
})

test('a long answer is passed on as it arrives, and the transcript keeps its end', async () => {
  const { driver, print } = startDriver()
  const rows = Array.from({ length: 10_000 }, (_, index) => `row ${index} ${'.'.repeat(20)}`)
  const taken: string[] = []
  driver.send({ line: 'list', take: (lines) => taken.push(lines) })
  for (const piece of `${rows.join('\r\n')}\r\n${PROMPT}`.match(/.{1,4095}/gs) ?? []) print(piece)
  expect(taken.join('')).toBe(`${rows.join('\n')}\n`)
  expect((await driver.expect(['command'], LIMITS)).text).not.toContain('row 0 ')
  expect(driver.transcript().split('\n').slice(-3, -1)).toEqual(rows.slice(-2))
})

test("a thread's panic after a prompt doesn't hide the prompt", async () => {
  const { driver, print } = startDriver()
  const panic =
    "\r\nthread '<unnamed>' panicked at src/rolling.rs:499:53:\r\nfailed to create appender\r\n"
  for (const character of `${PROMPT}${panic}${LOG_LINE}`) print(character)
  expect((await driver.expect(['command'], LIMITS)).text).toBe('')
})

test("the main thread's panic stays in the transcript", () => {
  const { driver, print } = startDriver()
  print("thread 'main' panicked at src/main.rs:1:2:\nno terminal\n")
  expect(driver.transcript()).toContain('no terminal')
})
