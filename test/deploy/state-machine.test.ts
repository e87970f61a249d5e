import { expect } from '@jest/globals'
import { testNeeding } from './files.js'
import { exited, runSchedule, taskError } from './state-machine.js'

const test = testNeeding('validators')

/** @param failures by family: how its tasks end, one after the other. Further ones exit with 0 */
const run = async (failures: Record<string, Error[]>) => {
  const tasks: Record<string, number> = {}
  const problems = await runSchedule(Object.keys(failures), async ([, , family = '']) => {
    tasks[family] = (tasks[family] ?? 0) + 1
    const failure = failures[family]?.shift()
    if (failure !== undefined) throw failure
  })
  return { problems, tasks }
}

const noCapacity = taskError('AmazonECS.Unknown', 'Capacity is unavailable')

test('the execution succeeds if every family exits with 0, also after a held lock or without capacity', async () => {
  expect(await run({ done: [], waits: [exited(5), exited(5)], late: [noCapacity] })).toEqual({
    problems: null,
    tasks: { done: 1, waits: 3, late: 2 },
  })
})

test('the execution runs every family, then fails and names those that need an operator', async () => {
  const failures = {
    refused: [exited(3)],
    paused: [exited(4)],
    locked: Array(9).fill(exited(5)),
    issues: [exited(6)],
    killed: [exited(137)],
    full: Array(9).fill(noCapacity),
    image: [
      taskError(
        'States.TaskFailed',
        JSON.stringify({ Containers: [{}], StopCode: 'TaskFailedToStart' }),
      ),
    ],
    denied: [taskError('ECS.AccessDeniedException', 'not JSON')],
  }
  // More than run at once, so some start only after the failures.
  const others = Array.from({ length: 40 }, (_, index) => `family${index}`)
  const { problems, tasks } = await run({
    ...failures,
    ...Object.fromEntries(others.map((name) => [name, []])),
  })
  expect(problems).toEqual([
    { family: 'refused', problem: 'failed' },
    { family: 'paused', problem: 'paused' },
    { family: 'locked', problem: 'in-use' },
    { family: 'issues', problem: 'done-with-issues' },
    { family: 'killed', problem: 'failed' },
    { family: 'full', problem: 'failed' },
    { family: 'image', problem: 'failed' },
    { family: 'denied', problem: 'failed' },
  ])
  const once = Object.fromEntries([...Object.keys(failures), ...others].map((name) => [name, 1]))
  expect(tasks).toEqual({ ...once, locked: 3, full: 4 })
})

test('the execution fails if its only family is paused', async () => {
  expect((await run({ payments: [exited(4)] })).problems).toEqual([
    { family: 'payments', problem: 'paused' },
  ])
})
