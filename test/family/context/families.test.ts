import { expect, test } from '@jest/globals'
import { manyFamilies } from '../../world/many-families.js'

test('a bug in the change of one family keeps the later ones from starting', async () => {
  const { world, open } = manyFamilies({ a: [0], b: [0], c: [0] })
  const started: string[] = []
  const run = world.run(async (family) =>
    (await open(family, ['a', 'b', 'c'])).changeInOrder([], async ({ settings }) => {
      started.push(settings.name)
      if (settings.name === 'b') throw new TypeError('a bug')
    }),
  )
  await expect(run).rejects.toThrow('a bug')
  expect(started).toEqual(['a', 'b'])
})
