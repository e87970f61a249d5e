// Plays more stories than `npm test` does: npm run judge -- --stories 20000 --seed 1

import { parseArgs } from 'node:util'
import { playStory } from './story.js'

const { values } = parseArgs({
  options: {
    stories: { type: 'string', default: '1000' },
    seed: { type: 'string', default: '1' },
    bail: { type: 'boolean', default: false },
  },
})
const stories = Number(values.stories)
const firstSeed = Number(values.seed)
if (!Number.isInteger(firstSeed) || !Number.isInteger(stories) || stories < 1) {
  console.error('Usage: npm run judge -- [--stories COUNT] [--seed FIRST] [--bail]')
  process.exit(2)
}

// Stack traces take time, and only a single story is printed.
if (stories > 1) Error.stackTraceLimit = 0

const failed: number[] = []
const exceptions = new Map<string, number>()
let played = 0
while (played < stories && !(values.bail && failed.length > 0)) {
  const seed = firstSeed + played
  const { verdict, lines, excused } = await playStory(seed)
  for (const name of excused) exceptions.set(name, (exceptions.get(name) ?? 0) + 1)
  played += 1
  if (stories === 1) console.log(lines.join('\n'))
  if (verdict === null) continue
  failed.push(seed)
  console.log(`Story ${seed} breaks promise ${verdict.promise}: ${verdict.reason}`)
}

const counts = [...exceptions].map(([name, count]) => `${name} ${count}`).sort()
console.log(`Regions that a run has left stopped, by exception: ${counts.join(', ') || 'none'}`)
console.log(`${played - failed.length} of ${played} stories have kept the promises.`)
if (failed.length > 0) {
  console.log(`To read the first that hasn't:\nnpm run judge -- --stories 1 --seed ${failed[0]}`)
  process.exitCode = 1
}
