import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from '../helpers/project.js'
import { TEST_ALL } from '../helpers/test-all.js'
import { playStory } from './story.js'

const STORIES = TEST_ALL ? 200 : 20

test(`${STORIES} random stories keep the promises`, async () => {
  for (let seed = 1; seed <= STORIES; seed++) {
    const { verdict, lines } = await playStory(seed)
    if (verdict !== null) throw new Error([`Story ${seed}:`, ...lines].join('\n'))
  }
})

test('a seed gives the same story each time', async () => {
  for (const seed of TEST_ALL ? [1, 2, 3] : [1])
    expect(await playStory(seed)).toEqual(await playStory(seed))
})

test('docs/limits.md has a line for each exception that the judge makes, and for no other', () => {
  const folder = projectPath('test/judge')
  const code = readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'))
  const limits = readFileSync(projectPath('docs/limits.md'), 'utf8')
  const named = code.join().match(/(?<=Exception ")[\w-]+(?=": )/g)
  expect(new Set(limits.match(/(?<=<!-- judge: )[\w-]+(?= -->)/g))).toEqual(new Set(named))
})
