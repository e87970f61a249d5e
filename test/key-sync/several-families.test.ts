import { describe, expect, test } from '@jest/globals'
import { syncKeys } from '../../src/key-sync/sync-keys.js'
import { EU, US, USER } from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'
import type { World } from '../world/world.js'

const NAMES = ['a', 'b', 'c']
const CONFIRMED = { from: [], to: [], dryRun: false, confirm: async () => true }

/** Syncs three families that share their clusters, after `makeKeys` has given them new keys. */
async function syncAll(makeKeys: (world: World) => void) {
  const { world, run, open } = manyFamilies({ a: [0, 4], b: [0, 4], c: [0, 4] })
  await run()
  makeKeys(world)
  const results = await world.run(async (family) => syncKeys(await open(family, NAMES), CONFIRMED))
  const copies = world.calls.matching({ name: 'replicateKey' })
  const inFlightAt = (time: number): number =>
    copies.filter(({ sentAt, endedAt = Infinity }) => sentAt <= time && time < endedAt).length
  return {
    outcomes: results.map(({ outcome }) => outcome),
    labels: [...new Set(world.hsms.labelsIn(EU))].sort(),
    mostAtOnce: Math.max(...copies.map(({ sentAt }) => inFlightAt(sentAt))),
  }
}

describe('a sync of families that share their clusters', () => {
  test.each([
    ['copies side by side what only its own family sees', {}, 3],
    ['takes turns for key pairs, whose public half everyone sees', { isPair: true }, 1],
    ['takes turns for keys that are shared outside their family', { sharedWith: [USER] }, 1],
  ])('%s', async (_, options, mostAtOnce) => {
    const result = await syncAll(({ hsms }) => {
      for (const owner of NAMES) hsms.makeKey(US, `of ${owner}`, { owner, ...options })
    })
    expect(result).toEqual({
      outcomes: ['done', 'done', 'done'],
      labels: ['of a', 'of b', 'of c'],
      mostAtOnce,
    })
  })

  test("doesn't call a family declined if a signal comes before its turn", async () => {
    const { outcomes } = await syncAll(({ hsms, calls }) => {
      hsms.makeKey(US, 'of a', { owner: 'a', isPair: true })
      hsms.makeKey(US, 'of b', { owner: 'b' })
      calls.at({ name: 'replicateKey' }, 'signal')
    })
    expect(outcomes).toEqual(['paused', 'failed', 'done'])
  })

  test('copies a shared key before a family that uses it compares for the last time', async () => {
    const { outcomes } = await syncAll(({ hsms }) => {
      for (const owner of ['a', 'b']) hsms.makeKey(US, `of ${owner}`, { owner })
      hsms.makeKey(US, 'of c', { owner: 'c', sharedWith: ['a'] })
    })
    expect(outcomes).toEqual(['done', 'done', 'done'])
  })
})

test("--restore may name a key that only one of a sync's families has", async () => {
  const { world, run, open } = manyFamilies({ a: [0, 4], b: [0, 4], c: [0, 4] })
  await run()
  world.hsms.makeKey(US, 'of b', { owner: 'b' })
  const request = { ...CONFIRMED, restore: ['of b'] }
  const results = await world.run(async (family) => syncKeys(await open(family, NAMES), request))
  expect(results.map(({ outcome }) => outcome)).toEqual(['done', 'done', 'done'])
})
