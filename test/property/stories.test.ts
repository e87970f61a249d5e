import { expect, test } from '@jest/globals'
import { randomStory } from './story.js'
import { tell } from './tell.js'

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('lockstep keeps its promises in 100 random stories by %s', async (utility) => {
  for (let seed = 1; seed <= 100; seed += 1) {
    const { violations } = await tell(randomStory(utility, seed))
    // To read a story: npm run soak -- --utility UTILITY --seed SEED --cases 1
    expect({ seed, violations }).toEqual({ seed, violations: [] })
  }
})
