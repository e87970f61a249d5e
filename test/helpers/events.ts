import { NO_LOCATIONS } from '../../src/aws/location.js'
import type { KnownCluster } from '../../src/clusters/cluster.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { RotationId } from '../../src/common/ids.js'
import type { Owner } from '../../src/common/owner.js'
import type { Problem } from '../../src/common/problems/problem.js'
import type { Answer } from '../../src/hsm/hsm-client.js'
import type { Where } from '../../src/hsm/target.js'
import { applyEntry, type RotationState } from '../../src/rotation/history/state.js'
import { type Summary, summarize } from '../../src/rotation/history/summary.js'
import type { Entry, RotationEvent, WhichPassword } from '../../src/rotation/journal/events.js'
import { NO_PROGRESS, type PendingRecord } from '../../src/rotation/record/pending-record.js'

// Handwritten events of a rotation, for tests of views.

const cluster = (region: string, letter: string) =>
  ({
    region,
    clusterId: `cluster-${letter}`,
    hsmIds: [`hsm-${letter}1`, `hsm-${letter}2`],
    profile: 'prod',
    account: '111122223333',
  }) as unknown as KnownCluster

export const US = cluster('us-east-1', 'a')
export const EU = cluster('eu-west-1', 'b')
export const APP = 'CU:app' as UserKey
export const OWNER: Owner = {
  runId: '1',
  user: 'ops',
  host: 'jump',
  pid: 4711,
  since: '',
  responseTimeoutMs: 1,
}

export const hsmOf = (where: Where, index: number): Where => ({
  ...where,
  hsmIds: where.hsmIds.slice(index, index + 1),
})

const RECORD: PendingRecord = {
  rotationId: 'r-1' as RotationId,
  family: 'payments',
  startedAt: '2026-12-23T08:00:00.000Z',
  utility: 'cloudhsm-cli',
  clusters: [US, EU],
  users: [APP],
  rollout: 'one-region-at-a-time',
  createMissing: false,
  repair: false,
  alternate: null,
  knowsOld: true,
  ...NO_PROGRESS,
  owner: OWNER,
}

/** A run's first event. */
export const run = (record: Partial<PendingRecord> = {}): RotationEvent => ({
  type: 'run',
  command: 'start',
  owner: OWNER,
  invocation: {
    hooks: [],
    version: '',
    store: '',
    admins: [],
    identities: [],
    locations: NO_LOCATIONS,
    reason: null,
    ticket: null,
  },
  record: { ...RECORD, ...record },
})

/** A run up to the stored password. */
export const begun = (record: Partial<PendingRecord> = {}): RotationEvent[] => [
  run(record),
  { type: 'step', step: 'store' },
  { type: 'record', record: { ...RECORD, ...record } },
]

export const write = (
  where: Where,
  answer: Answer,
  user = APP,
  password: WhichPassword = 'new',
): RotationEvent[] => [
  {
    type: 'write',
    user,
    where,
    password,
    operation: 'set-password',
    command: 'user change-password',
  },
  { type: 'answer', user, where, answer },
]

export const change = (
  where: Where,
  user = APP,
  password: WhichPassword = 'new',
): RotationEvent[] => [
  ...write(where, { kind: 'done' }, user, password),
  { type: 'login', user, where, password, result: 'accepted' },
]

export const finished = (outcome: 'completed' | 'rolled-back'): RotationEvent => ({
  type: 'finished',
  outcome,
})

export const stopped = (...problems: Problem[]): RotationEvent => ({ type: 'stopped', problems })

export const unreachable = (where: Where): Problem => ({
  code: 'HSM_UNREACHABLE',
  where,
  detail: '',
})

export const SIGNING_REQUEST: RotationEvent = {
  type: 'signing-requested',
  request: 1,
  kind: 'quorum',
  operation: 'set-password',
  user: APP,
  where: US,
  signers: ['alice', 'bob', 'carol'],
  needed: 2,
  folders: ['/stick/1'],
  code: 'K7Q2-9XPM',
  expiresAt: '2026-12-23T08:30:00.000Z',
}

/** Applies events one second apart. */
export const summaryAfter = (
  events: readonly RotationEvent[],
  onEvent = (_: Entry, _state: RotationState) => {},
): Summary => {
  let state: RotationState | null = null
  for (const [second, event] of events.entries()) {
    const entry = {
      at: new Date(Date.parse(RECORD.startedAt) + second * 1000).toISOString(),
      event,
    }
    state = applyEntry(state, entry)
    onEvent(entry, state)
  }
  return summarize(state as RotationState)
}
