import { expect, test } from '@jest/globals'
import { type Document, deployFile, stackOf, testNeeding } from './files.js'
import { runSchedule, taskError } from './state-machine.js'

testNeeding('validators').each([
  { errors: ['States.TaskFailed'], tasks: 2, error: null },
  { errors: ['AmazonECS.Unknown'], tasks: 2, error: null },
  { errors: ['States.TaskFailed', 'States.TaskFailed'], tasks: 2, error: 'States.TaskFailed' },
  { errors: ['States.Timeout'], tasks: 1, error: 'Hung' },
])(
  'after $errors, the daily execution has run $tasks tasks, and its error is $error',
  async ({ errors, ...expected }) => {
    let tasks = 0
    const error = await runSchedule('RotateSchedule', async () => {
      const name = errors[tasks]
      tasks += 1
      if (name !== undefined) throw taskError(name)
    })
    expect({ tasks, error }).toEqual(expected)
  },
)

test('every task has a time limit, and all attempts end before the next run', () => {
  const { RotateMachine, CheckMachine } = stackOf(deployFile('scheduler.yaml'))
  const longest = ({ Definition: { States, StartAt } }: Document) => {
    const { TimeoutSeconds, Retry } = States[StartAt]
    const { MaxAttempts = 0, IntervalSeconds = 0 } = Retry?.at(-1) ?? {}
    return TimeoutSeconds + MaxAttempts * (IntervalSeconds + TimeoutSeconds)
  }
  expect(longest(RotateMachine)).toBeLessThan(24 * 3600)
  expect(longest(CheckMachine)).toBeLessThan(30 * 60)
})
