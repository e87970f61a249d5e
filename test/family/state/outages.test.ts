import { expect, test } from '@jest/globals'
import type { RegionName } from '../../../src/core/ids.js'
import { UntrustedText } from '../../../src/core/text/printable.js'
import { emptyState, type Outage, type RegionState } from '../../../src/family/state/document.js'
import {
  beginOutage,
  currentOutage,
  endOutage,
  firstEndAfter,
} from '../../../src/family/state/outages.js'
import { AP, EU, US } from '../../world/layout.js'

const EARLIER = { at: '2026-12-02T03:15:00.000Z', by: new UntrustedText('alice') }
const LATER = { ...EARLIER, at: '2026-12-02T03:16:00.000Z' }

test('a failover that names fewer Regions replaces the open outage', () => {
  const { state } = failedOverFrom([US, AP])
  beginOutage(state, [US], LATER)
  expect(state.outages).toMatchObject([
    { ended: { kind: 'failover' } },
    { lost: [US], ended: null },
  ])
})

test("a failover wins over the one that it replaces, even if its host's clock is behind", () => {
  const first = failedOverFrom([US], LATER)
  const { state } = failedOverFrom([US], LATER)
  beginOutage(state, [EU], EARLIER)
  expect(currentOutage([state, first.state])?.lost).toEqual([EU])
})

test("a failback doesn't claim to have ended an outage that a failover had replaced", () => {
  const { state } = failedOverFrom([EU])
  endOutage(state, failedOverFrom([US], LATER).outage, { skipped: [], givenUp: [] }, LATER)
  expect(state.outages[0]?.ended?.kind).toBe('failover')
})

test("a failback's write that is applied twice begins one outage for a skipped Region", () => {
  const { state, outage } = failedOverFrom([US, AP])
  for (const _ of [1, 2]) endOutage(state, outage, { skipped: [AP], givenUp: [] }, LATER)
  expect(state.outages).toMatchObject([
    { ended: { kind: 'failback' } },
    { lost: [AP], ended: null },
  ])
})

test('a returning Region gets one copy of the ended outage, which shows its end without the others', () => {
  const returning = emptyState()
  const { outage } = failedOverFrom([US])
  for (const _ of [1, 2]) endOutage(returning, outage, { skipped: [], givenUp: [] }, LATER)
  expect(returning.outages).toEqual([{ ...outage, ended: { ...LATER, kind: 'failback' } }])
  beginOutage(returning, [EU], { ...LATER, at: '2026-12-03T00:00:00.000Z' })
  expect(firstEndAfter([returning], EARLIER.at)?.lost).toEqual([US])
})

function failedOverFrom(
  lost: RegionName[],
  attribution = EARLIER,
): { state: RegionState; outage: Outage } {
  const outage = { ...attribution, lost, ended: null }
  return { state: { ...emptyState(), outages: [outage] }, outage }
}
