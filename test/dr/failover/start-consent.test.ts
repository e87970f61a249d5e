import { expect, test } from '@jest/globals'
import { exceedsStartConsent } from '../../../src/dr/failover/start-consent.js'
import type { PlanNote } from '../../../src/rotation/model/plan-note.js'
import { B, EU, USER } from '../../world/layout.js'

const REPLICAS: PlanNote = {
  type: 'outside-replicas',
  replicas: { label: 'app', regions: ['eu-north-1'] },
}
const SWITCH: PlanNote = { type: 'switches-user', user: USER }
const SKIPPED: PlanNote = { type: 'skipped-hsm', clusterId: B }
const SIGNATURES: PlanNote = { type: 'needs-signatures', signers: [], writesPerTarget: 1 }
const MISSING: PlanNote = {
  type: 'missing-user',
  user: USER,
  targets: [B],
  action: 'create-without-keys',
}
const CHANGE = {
  region: EU,
  clusters: [],
  commands: [],
  stops: true,
  awaitsHook: false,
  isDegraded: false,
}

test.each([
  { what: 'no note', notes: [], asks: false },
  { what: 'replicas of an unchanged secret', notes: [REPLICAS], asks: false },
  { what: 'a switch of users', notes: [SWITCH], publishes: ['app'], asks: true },
  {
    what: 'replicas of a secret that it writes',
    notes: [REPLICAS],
    publishes: ['app'],
    asks: true,
  },
  { what: 'a missing user', notes: [MISSING], asks: true },
  { what: 'a skipped HSM', notes: [SKIPPED], asks: true },
  { what: 'a missing user, after a harmless note', notes: [SIGNATURES, MISSING], asks: true },
  { what: 'a stop of a Region that worked', notes: [], working: [EU], asks: true },
  { what: 'signatures', notes: [SIGNATURES], asks: false },
  { what: 'a takeover', notes: [], takesOver: ['another run'], asks: true },
])('a cold start whose plan has $what asks again: $asks', (row) => {
  const { notes, publishes = [], takesOver = [], working = [], asks } = row
  const stages = [[{ ...CHANGE, publishes }]]
  expect(exceedsStartConsent({ notes, takesOver, stages }, working)).toBe(asks)
})
