import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { randomStory } from './story.js'
import { Tally, utilitiesOf } from './tally.js'
import { formatTold, tell } from './tell.js'

// `npm run soak [-- options]` tells random stories.
//
//   --utility NAME   only this one
//   --cases N        so many for each utility (default 10000)
//   --seed N         the seed of the first story; each further one adds 1 (default: random)
//   --show           prints the first story, also if nothing goes wrong

const text = { type: 'string' } as const
const { values } = parseArgs({ options: { utility: text, cases: text, seed: text, show: { type: 'boolean' } } })
const first = Number(values.seed ?? randomInt(2 ** 30))
const cases = Number(values.cases ?? 10_000)
if (!Number.isInteger(first) || !(cases >= 1)) throw new Error('--seed and --cases take whole numbers')

const tally = new Tally()
for (const utility of utilitiesOf(values.utility)) {
  const story = randomStory(utility, first)
  if (values.show) process.stdout.write(`${formatTold(story, await tell(story))}\n`)
  const began = Date.now()
  for (let seed = first; seed < first + cases; seed += 1) {
    await tally.tell(randomStory(utility, seed), () => `npm run soak -- --utility ${utility} --seed ${seed} --cases 1`)
  }
  process.stdout.write(
    `${utility}: ${cases} stories from seed ${first} in ${Math.round((Date.now() - began) / 1000)} s\n`,
  )
}
process.exitCode = tally.print()
