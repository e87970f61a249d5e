import { expect, test } from '@jest/globals'
import { isoTime } from '../../../src/core/io/clock.js'
import { UntrustedText } from '../../../src/core/text/printable.js'
import type { StoredState } from '../../../src/family/state/stored-state.js'
import { errorOf } from '../../assertions/errors.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { STATE, US } from '../../world/layout.js'
import { BEGINNING } from '../../world/virtual-time.js'
import { MAX_READ_LAG_MS, World } from '../../world/world.js'

const PAUSE_MS = 60_000

test("a run that has lost its lease can't get back in by a write that needs no lease", async () => {
  const world = new World(TWO_REGIONS)
  const first = await takeLeaseAndPause(world, (state) => state.updateWithoutLease(() => undefined))
  await world.run(async (family) => takeLease(await family.states.read(US), 'second'))
  expect((await errorOf(first.result())).code).toBe('IN_USE')
})

test("a write that loses a race waits until it can read the winner's version, and keeps that edit", async () => {
  const world = new World(TWO_REGIONS)
  const first = await takeLeaseAndPause(world, (state) => state.update(addAttempts(1)))
  world.cloud.secrets.setReadLag(US, MAX_READ_LAG_MS)
  await world.run(async (family) =>
    (await family.states.read(US)).updateWithoutLease(addAttempts(2)),
  )
  await first.result()
  expect(world.state(US)?.attempts).toBe(3)
})

test('no write replaces a damaged state', async () => {
  const world = new World(TWO_REGIONS)
  world.cloud.write(US, STATE, 'placeholder')
  const write = world.run(async (family) =>
    (await family.states.readEvenIfDamaged(US)).update(addAttempts(1)),
  )
  expect((await errorOf(write)).code).toBe('STATE_UNUSABLE')
  expect(world.cloud.read(US, STATE)).toBe('placeholder')
})

/** Starts a run that takes the lease, and returns about a second before that run calls `write`. */
async function takeLeaseAndPause(world: World, write: (state: StoredState) => Promise<void>) {
  const run = world.start(async (family) => {
    const state = await family.states.read(US)
    await takeLease(state, 'first')
    await family.clock.wait(PAUSE_MS)
    await write(state)
  })
  await world.time.pass(PAUSE_MS - 1000)
  return run
}

async function takeLease(state: StoredState, holder: string): Promise<void> {
  await state.update((draft) => {
    draft.lease = { holder: new UntrustedText(holder), until: isoTime(BEGINNING + 2 * PAUSE_MS) }
  })
  state.markLeaseTaken(holder)
}

function addAttempts(count: number) {
  return (draft: { attempts: number }) => {
    draft.attempts += count
  }
}
