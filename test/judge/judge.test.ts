import { expect, test } from '@jest/globals'
import { playStory } from './story.js'

const STORIES = 200

test(`${STORIES} random stories keep the promises`, async () => {
  for (let seed = 1; seed <= STORIES; seed++) {
    const { verdict, lines } = await playStory(seed)
    if (verdict !== null) throw new Error([`Story ${seed}:`, ...lines].join('\n'))
  }
})

test('a seed gives the same story each time', async () => {
  for (const seed of [1, 2, 3]) expect(await playStory(seed)).toEqual(await playStory(seed))
})
