import { expect, test } from '@jest/globals'
import { runAdminStory } from './admin-story.js'
import { parseEachValueOnce } from './parse-once.js'
import { runStory } from './run-story.js'
import { randomStory } from './story.js'

parseEachValueOnce()

// .ci/run continues with the next seeds.
test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('lockstep keeps every invariant in 10 random stories with %s', async (utility) => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const { violations } = await runStory(randomStory(utility, seed))
    // To read a story: npm run soak -- --utility UTILITY --seed SEED --cases 1
    expect({ seed, violations }).toEqual({ seed, violations: [] })
  }
})

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('each cluster keeps an admin in 5 random stories with %s', async (utility) => {
  for (let seed = 1; seed <= 5; seed += 1) await runAdminStory(utility, seed)
})
