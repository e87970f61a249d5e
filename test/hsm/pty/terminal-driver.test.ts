import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { findCliPrompt } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { withoutLog } from '../../../src/hsm/cloudhsm-cli/log.js'
import { TerminalDriver } from '../../../src/hsm/pty/terminal-driver.js'

const PROMPT = 'aws-cloudhsm > '
const LOG_LINE =
  '2026-11-29T02:31:02.150Z INFO  [793] ThreadId(5) [cloudhsm_provider::hsm1] Retrying > \r\n'
const LIMITS = { silenceMs: 6_000, replyMs: 12_000 }

beforeEach(() => void jest.useFakeTimers())
afterEach(() => void jest.useRealTimers())

/** Returns a driver on a fake terminal, and a function with which the test prints to it. */
function startDriver() {
  const onOutput = jest.fn<(listener: (piece: string) => void) => void>()
  const onExit = jest.fn<(listener: (exitCode: number) => void) => void>()
  const terminal = { type: jest.fn(), kill: jest.fn(), onExit, onOutput }
  const driver = new TerminalDriver(terminal, {
    findPrompt: findCliPrompt,
    withoutLog,
    disconnecting: /disconnecting/,
  })
  return { driver, terminal, print: (piece: string) => onOutput.mock.calls[0]?.[0](piece) }
}

test.each([
  ['only logs', LOG_LINE, 'not-responding'],
  ['prints without end', 'retrying\r\n', 'not-understood'],
])('a program that %s times out', async (_, line, kind) => {
  const { driver, print } = startDriver()
  setInterval(() => print(line), 100)
  const broken = driver.expect(['command'], LIMITS).catch((error: unknown) => error)
  await jest.advanceTimersByTimeAsync(13_000)
  expect(await broken).toMatchObject({ kind })
})

test.each([
  ['says that it disconnects', 'disconnecting\r\n', 200],
  ['says something else', 'wait\r\n', 4_000],
])('a program that %s a second after quit gets its time, and is then killed', async (_, line, ms) => {
  const { driver, terminal, print } = startDriver()
  void driver.close('quit', 5_000)
  await jest.advanceTimersByTimeAsync(1_000)
  print(line)
  await jest.advanceTimersByTimeAsync(ms - 1)
  expect(terminal.kill).not.toHaveBeenCalled()
  await jest.advanceTimersByTimeAsync(1)
  expect(terminal.kill).toHaveBeenCalled()
})

test("a program that crashes just before it's killed doesn't count as killed", async () => {
  const { driver, terminal } = startDriver()
  const closed = driver.close(null, 5_000)
  terminal.onExit.mock.calls[0]?.[0](139)
  await closed
  expect(driver.wasKilled).toBe(false)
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
      expect.objectContaining({ code: 'USAGE', message: expect.not.stringContaining('TEST-') }),
    )
  }
  expect(terminal.type).not.toHaveBeenCalled()
})

test('a line that is too long is refused even if it ends', async () => {
  const { driver, print } = startDriver()
  print(`${'x'.repeat(70_000)}\r\naws-cloudhsm > `)
  await expect(driver.expect(['command'], LIMITS)).rejects.toThrow('too much output')
})

test('a line without end ends the wait at once', async () => {
  const { driver, print } = startDriver()
  print('x'.repeat(70_000))
  await expect(driver.expect(['command'], LIMITS)).rejects.toMatchObject({ kind: 'not-understood' })
})

test("a thread's panic after a prompt doesn't hide the prompt", async () => {
  const { driver, print } = startDriver()
  const panic =
    "\r\nthread '<unnamed>' panicked at src/rolling.rs:499:53:\r\nfailed to create appender\r\n"
  for (const character of `${PROMPT}${panic}${LOG_LINE}`) print(character)
  expect((await driver.expect(['command'], LIMITS)).text).toBe('')
})

test("a log line whose time has an offset doesn't hide the prompt", async () => {
  const { driver, print } = startDriver()
  print(`${PROMPT}2021-10-07T02:52:10.204+02:00 INFO  [179] ThreadId(5)\r\n`)
  expect((await driver.expect(['command'], LIMITS)).prompt).toBe('command')
})

test("the main thread's panic stays in the transcript", () => {
  const { driver, print } = startDriver()
  print("thread 'main' panicked at src/main.rs:1:2:\nno terminal\n")
  expect(driver.history()).toContain('no terminal')
})

const PASSWORD = 'Zq7"Xv9Kw3Jy5'

test.each(
  Object.entries({
    'in part': PASSWORD.slice(0, 2),
    repainted: [...PASSWORD].map((_, at) => `\r\x1b[K${PASSWORD.slice(0, at + 1)}`).join(''),
    'in color': `\n${[...PASSWORD].join('\x1b[1m')}`,
    'between log entries': `\n${[...PASSWORD].join(LOG_LINE)}`,
    'in JSON': `\n${JSON.stringify({ data: `bad ${PASSWORD}` })}`,
  }),
)('a password that is echoed %s is not in the history', (_, echo) => {
  const { driver, print } = startDriver()
  driver.send({ line: PASSWORD, hidden: true })
  for (const character of echo) print(character)
  expect(driver.history()).toMatch(/^[^ZXKJ]+$/)
})

test("the history doesn't give away that a password contains a word of the prompt", () => {
  const { driver, print } = startDriver()
  print('Enter password:')
  driver.send({ line: 'password1', hidden: true })
  print('\nConfirm password:')
  expect(driver.history()).toBe('Enter password:\nConfirm password:')
})
