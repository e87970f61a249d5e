import { expect, test } from '@jest/globals'
import { TaskList } from '../../../src/cli/dr/task-list.js'
import { begun, summaryAfter, US, unreachable } from '../../helpers/events.js'

test("a problem that several of a recovery's runs report is shown once", () => {
  const lines: string[] = []
  const list = new TaskList({ live: false, write: (line) => lines.push(line) })
  const event = { type: 'problem', problem: unreachable(US) } as const
  summaryAfter([...begun(), event, event], (entry) => list.onEvent(entry))
  expect(lines).toEqual([expect.stringContaining("can't reach")])
})
