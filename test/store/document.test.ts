import { expect, test } from '@jest/globals'
import { APP, idOf, MemoryStore, stateOf, versionOf } from '../helpers/stores.js'

test('after 60 rotations a document has four passwords and the last 50 endings', async () => {
  const store = new MemoryStore()
  const rounds = Array.from({ length: 60 }, (_, round) => round)
  for (const round of rounds) {
    await store.put(APP, 'pending', versionOf(`draft${round}`), null)
    await store.put(APP, 'pending', versionOf(`new${round}`), idOf(`draft${round}`))
    await store.promote(APP, idOf(`new${round}`), round === 0 ? null : idOf(`new${round - 1}`))
    await store.putState(APP, stateOf(`end${round}`), round === 0 ? null : idOf(`end${round - 1}`))
    await store.discard(APP, idOf(`new${round}`))
  }
  const kept = async (name: string) => {
    const found = await Promise.all(rounds.map((round) => store.find(APP, idOf(`${name}${round}`))))
    return rounds.filter((round) => found[round] !== null)
  }
  expect([await kept('draft'), await kept('new')]).toEqual([[], rounds.slice(-4)])
  const { archived } = store.document.get(APP)
  expect(archived.map(({ ending }) => ending)).toEqual(
    rounds
      .slice(-51, -1)
      .map((round) => `end${round}`)
      .reverse(),
  )
  expect(archived.flatMap((state) => state.kept)).toEqual([])
})
