import { parseArgs } from 'node:util'
import { parseShare } from '../helpers/share.js'
import { scenariosOf, storiesOf } from './small-scope.js'
import type { Story } from './story.js'
import { Tally, utilitiesOf } from './tally.js'

// `npm run small-scope [-- options]` tries every single fault at every call of a port, in the
// smallest fleets.
//
//   --pairs          a second fault at every call of the next command; takes hours without --share
//   --share K/N      every Nth first fault, from the Kth
//   --utility NAME   only this one
//   --only WORDS     only the scenarios whose name contains these words
//   --story JSON     only this story, as it was printed

const text = { type: 'string' } as const
const { values } = parseArgs({
  options: {
    pairs: { type: 'boolean', default: false },
    share: text,
    utility: text,
    only: text,
    story: text,
  },
})
const { part, of } = parseShare(values.share ?? '1/1')
const tally = new Tally()
const run = (story: Story) =>
  tally.run(story, () => `npm run small-scope -- --story '${JSON.stringify(story)}'`)

if (values.story !== undefined) await run(JSON.parse(values.story))
else {
  const options = { pairs: values.pairs, isSelected: (index: number) => index % of === part % of }
  for (const scenario of utilitiesOf(values.utility).flatMap(scenariosOf)) {
    if (!scenario.name.includes(values.only ?? '')) continue
    let stories = 0
    for await (const story of storiesOf(scenario, options)) {
      await run(story)
      stories += 1
    }
    process.stdout.write(`${scenario.setup.utility}, ${scenario.name}: ${stories} stories\n`)
  }
}
process.exitCode = tally.print()
