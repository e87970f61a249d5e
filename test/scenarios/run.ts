// Plays more scenarios than `npm test` does: npm run scenarios -- --count 20000 --seed 1
// Each seed gives one scenario of a family, and one of the `users` commands.

import { parseArgs } from 'node:util'
import { requireGoneKeysStep } from './deletions.js'
import { playScenario } from './play.js'
import { playUsersScenario } from './users.js'

const { values } = parseArgs({
  options: {
    count: { type: 'string', default: '1000' },
    seed: { type: 'string', default: '1' },
    bail: { type: 'boolean', default: false },
  },
})
const scenarios = Number(values.count)
const firstSeed = Number(values.seed)
if (!Number.isInteger(firstSeed) || !Number.isInteger(scenarios) || scenarios < 1) {
  console.error('Usage: npm run scenarios -- [--count COUNT] [--seed FIRST] [--bail]')
  process.exit(2)
}

// Stack traces take time, and only a single scenario is printed.
if (scenarios > 1) Error.stackTraceLimit = 0

const failed: number[] = []
const exceptions = new Map<string, number>()
const keyCounts = new Map<string, number>()
const runCounts = new Map<string, number>()
const verdictCounts = new Map<string, number>()
let played = 0
let edited = 0
while (played < scenarios && !(values.bail && failed.length > 0)) {
  const seed = firstSeed + played
  const { violation, lines, usedExceptions, edits, keyEvents, historyEvents, summaryEvents } =
    await playScenario(seed)
  for (const name of usedExceptions) exceptions.set(name, (exceptions.get(name) ?? 0) + 1)
  for (const name of keyEvents) keyCounts.set(name, (keyCounts.get(name) ?? 0) + 1)
  for (const name of historyEvents) runCounts.set(name, (runCounts.get(name) ?? 0) + 1)
  for (const name of summaryEvents) verdictCounts.set(name, (verdictCounts.get(name) ?? 0) + 1)
  played += 1
  if (edits.length > 0) edited += 1
  const users = await playUsersScenario(seed)
  if (scenarios === 1) console.log([...lines, '', ...users.lines].join('\n'))
  const broken = violation ?? users.violation
  if (broken === null) continue
  failed.push(seed)
  console.log(`Scenario ${seed} breaks promise ${broken.promise}: ${broken.reason}`)
}

console.log(`Regions that a run has left stopped, by exception: ${formatCounts(exceptions)}`)
console.log(`Deleted keys and cold clusters: ${formatCounts(keyCounts)}`)
console.log(`Runs that have changed something: ${formatCounts(runCounts)}`)
console.log(`Summaries of the history: ${formatCounts(verdictCounts)}`)
console.log(`Scenarios that have edited the settings: ${edited}`)
console.log(`${played - failed.length} of ${played} scenarios have kept the promises.`)
if (failed.length > 0) {
  console.log(`To read the first that hasn't:\nnpm run scenarios -- --count 1 --seed ${failed[0]}`)
  process.exitCode = 1
}
requireGoneKeysStep(played, [...keyCounts.keys()])

function formatCounts(counts: ReadonlyMap<string, number>): string {
  return (
    [...counts]
      .map(([name, count]) => `${name} ${count}`)
      .sort()
      .join(', ') || 'none'
  )
}
