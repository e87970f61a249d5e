import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { runAdminStory } from './admin-story.js'
import { parseEachValueOnce } from './parse-once.js'
import { formatStory, runStory } from './run-story.js'
import { randomStory } from './story.js'
import { Tally, utilitiesOf } from './tally.js'

// `npm run soak [-- options]` runs random stories.
//
//   --utility NAME   only this one
//   --cases N        stories for each utility (default 10000)
//   --seed N         the seed of the first story; each further one adds 1 (default: random)
//   --admins         stories in which the admins are rotated too; it stops at the first failure
//   --show           prints the first story, even if it passes

const text = { type: 'string' } as const
const { values } = parseArgs({
  options: {
    utility: text,
    cases: text,
    seed: text,
    admins: { type: 'boolean' },
    show: { type: 'boolean' },
  },
})
const first = Number(values.seed ?? randomInt(2 ** 30))
const cases = Number(values.cases ?? 10_000)
if (!Number.isInteger(first) || !(cases >= 1))
  throw new Error('--seed and --cases take whole numbers')

parseEachValueOnce()
const tally = new Tally()
for (const utility of utilitiesOf(values.utility)) {
  const story = randomStory(utility, first)
  if (values.show) process.stdout.write(`${formatStory(story, await runStory(story))}\n`)
  const startedAt = Date.now()
  for (let seed = first; seed < first + cases; seed += 1) {
    if (values.admins) await runAdminStory(utility, seed)
    else
      await tally.run(
        randomStory(utility, seed),
        () => `npm run soak -- --utility ${utility} --seed ${seed} --cases 1`,
      )
  }
  process.stdout.write(
    `${utility}: ${cases} stories from seed ${first} in ${Math.round((Date.now() - startedAt) / 1000)} s\n`,
  )
}
if (!values.admins) process.exitCode = tally.print()
