import { expect, test } from '@jest/globals'
import type { RegionName } from '../../src/common/ids.js'
import { choosePrimary, findNewer } from '../../src/dr/choose-primary.js'
import type { Note } from '../../src/store/note.js'
import { highestNote, type SeenCopy } from '../../src/store/sightings.js'
import type { SecretCopies } from '../../src/store/store.js'

const [US, EU] = ['us-east-1', 'eu-west-1'] as [RegionName, RegionName]

/** The US was written last, but the EU has the newer password. */
const secret = {
  home: US,
  changedAt: async (region, what) => (region === US ? { current: 1, any: 3 }[what] : 2),
} as SecretCopies

const primaries = [US, EU].map(
  (region): SeenCopy => ({
    kind: 'copy',
    region,
    follows: null,
    lists: new Map(),
    kmsKeyId: null,
    currentId: region,
    note: null,
  }),
)

test('of two primaries with equal counters, the one with the newer password counts', async () => {
  expect(await choosePrimary(secret, primaries, [])).toBe(EU)
})

test('a primary that loses is named only if its password is the newer one', async () => {
  expect(await findNewer(secret, primaries, US)).toEqual([EU])
  expect(await findNewer(secret, primaries, EU)).toEqual([])
})

test('of two notes with equal counters, the later one says what is lost', () => {
  const noted = primaries.map((copy, index) => ({
    ...copy,
    note: { counter: 1, primary: copy.region, at: new Date(index).toISOString() } as Note,
  }))
  expect(highestNote(noted)?.primary).toBe(EU)
})
