import { parseArgs } from 'node:util'
import { shareIn } from '../helpers/share.js'
import { scenesOf, storiesOf } from './small-scope.js'
import type { Story } from './story.js'
import { Tally, utilitiesOf } from './tally.js'

// `npm run small-scope [-- options]` tries every single fault at every call of a port, in the smallest fleets.
//
//   --pairs          a second fault at every call of the next command; takes hours without --share
//   --share K/N      every Nth first fault, from the Kth
//   --utility NAME   only this one
//   --only WORDS     only the scenes whose name has these words
//   --story JSON     only this story, as it was printed

const text = { type: 'string' } as const
const { values } = parseArgs({
  options: { pairs: { type: 'boolean', default: false }, share: text, utility: text, only: text, story: text },
})
const { part, of } = shareIn(values.share ?? '1/1')
const tally = new Tally()
const tell = (story: Story) => tally.tell(story, () => `npm run small-scope -- --story '${JSON.stringify(story)}'`)

if (values.story !== undefined) await tell(JSON.parse(values.story))
else {
  const options = { pairs: values.pairs, isOurs: (index: number) => index % of === part % of }
  for (const scene of utilitiesOf(values.utility).flatMap(scenesOf)) {
    if (!scene.name.includes(values.only ?? '')) continue
    let stories = 0
    for await (const story of storiesOf(scene, options)) {
      await tell(story)
      stories += 1
    }
    process.stdout.write(`${scene.setup.utility}, ${scene.name}: ${stories} stories\n`)
  }
}
process.exitCode = tally.print()
