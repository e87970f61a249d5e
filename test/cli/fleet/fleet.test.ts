import { afterEach, expect, jest, test } from '@jest/globals'
import { worstExitCode } from '../../../src/cli/exit-codes.js'
import { FamilyRun } from '../../../src/cli/fleet/family-run.js'
import { type FamilyResult, renderFleet, resultOfRun } from '../../../src/cli/fleet/results.js'
import { SharedScreen } from '../../../src/cli/fleet/shared-screen.js'
import type { Output } from '../../../src/cli/output.js'
import { LockstepError } from '../../../src/common/errors.js'
import { openFamily } from '../../../src/family/family.js'
import { lineOf } from '../../helpers/command-line.js'

afterEach(() => {
  jest.restoreAllMocks()
  jest.useRealTimers()
})

const openScreen = () => {
  const write = jest.spyOn(process.stderr, 'write').mockReturnValue(true)
  const stop = new AbortController()
  const shown = () => write.mock.calls.map(([text]) => text).join('')
  return { screen: new SharedScreen(stop), signal: stop.signal, shown }
}

test.each([
  [[0, 0], 0],
  [[0, 130], 130],
  [[130, 5], 5],
  [[5, 3], 3],
  [[3, 2], 2],
  [[2, 6], 6],
  [[6, 1], 1],
  [[1, 4], 4],
] as const)('of the exit codes %j, the worst is %d', (codes, worst) => {
  expect(worstExitCode(codes)).toBe(worst)
})

test("a bug in one family is that family's result, and isn't thrown", async () => {
  const { screen, signal } = openScreen()
  const settings = { name: 'payments' }
  const line = lineOf('rotate start', [], 'payments')
  const run = new FamilyRun(
    { name: 'payments', settings, problem: null, line },
    { output: { env: {} } as Output, options: {}, screen, events: null, signal },
  )
  const family = openFamily(settings, run.host)
  jest.spyOn(family, 'rotateIfDue').mockRejectedValue(new TypeError('oops'))

  await run.run(family)

  expect(run.result).toMatchObject({ outcome: 'failed', exitCode: 1, detail: 'oops' })
})

test('the row of a family that was rolled back says that no job rotates it', () => {
  const at = '2026-12-02T03:00:00Z'
  const notDue = { changedAt: at, dueAt: at, rolledBackAt: at, behind: [], cold: [], problem: null }
  const output = { line: lineOf('rotate start', [], 'payments') } as Output
  expect(resultOfRun(notDue, {}, output, false).detail).toContain(
    'rolled back, so rotate it by hand',
  )
})

test("a hook's lines stay whole, whatever the pieces of its output", () => {
  const { screen, shown } = openScreen()
  const output = screen.outputOf('a')
  const bytes = Buffer.from('één\ntwo\n')
  output(bytes.subarray(0, 1))
  screen.print('b', 'between')
  output(bytes.subarray(1))
  expect(shown()).toBe('b: between\na: één\na: two\n')
})

test('questions come one at a time, and other lines wait for the answer', async () => {
  const { screen, shown } = openScreen()
  const question = (name: string) => async () => {
    screen.print('c', `during ${name}`)
    await Promise.resolve()
    process.stderr.write('answered\n')
  }
  await Promise.all([screen.ask('a', question('a')), screen.ask('b', question('b'))])
  expect(shown()).toBe('For a:\nanswered\nc: during a\nFor b:\nanswered\nc: during b\n')
})

test('Ctrl-C at a question stops all families, and none asks any more', async () => {
  const { screen, signal } = openScreen()
  const interrupted = new LockstepError({ code: 'INTERRUPTED', reason: 'at-prompt' })
  const next = jest.fn(async () => 'answer')
  await Promise.allSettled([
    screen.ask('a', () => Promise.reject(interrupted)),
    screen.ask('b', next),
  ])
  expect(signal.reason).toBe('SIGINT')
  expect(next).not.toHaveBeenCalled()
})

test('the last line counts the families by their outcome', () => {
  const results = ['not-due', 'completed', 'not-due'].map(
    (outcome) => ({ family: 'a', outcome, exitCode: 0, detail: '', screen: null }) as FamilyResult,
  )
  expect(renderFleet(results)).toMatch(/\n1 rotated, 2 not due\. 3 of 3 without a problem\.$/)
})

test('the progress gives way to lines and questions, and is gone at the end', async () => {
  jest.useFakeTimers()
  const { screen, shown } = openScreen()
  const frame = async () => jest.advanceTimersToNextTimer()
  const work = async () => {
    await frame()
    screen.print('a', 'warning')
    await frame()
    await screen.ask(null, frame)
    await frame()
  }
  const read = jest.fn(() => '')
  await screen.showProgress(read, Promise.resolve().then(work))
  await frame()
  expect(read).toHaveBeenCalledTimes(3)
  expect(shown().replaceAll('\r\u001b[K', '<clear>')).toBe('<clear>a: warning\n<clear><clear>')
})

test('the table has the worst family last', () => {
  const results = [4, 0, 6, 3].map(
    (exitCode) =>
      ({ family: `f${exitCode}`, outcome: '', exitCode, detail: '', screen: null }) as FamilyResult,
  )
  expect(renderFleet(results).match(/^f\d/gm)).toEqual(['f0', 'f3', 'f6', 'f4'])
})

test("the row of a family that isn't due, but has a problem, says that it needs attention", () => {
  const problem = { code: 'STORE_BUSY', store: 'file:store.age' } as const
  const notDue = { changedAt: null, dueAt: null, rolledBackAt: null, behind: [], cold: [], problem }
  const output = { line: lineOf('rotate start', [], 'payments') } as Output
  expect(renderFleet([resultOfRun(notDue, {}, output, false)])).toMatch(
    /not due +6 +needs attention: /,
  )
})
