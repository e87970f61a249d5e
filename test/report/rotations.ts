import { NO_LOCATIONS } from '../../src/aws/location.js'
import { documentOf } from '../../src/cli/advice/advise.js'
import { headlineOf } from '../../src/cli/catalog/catalog.js'
import type { KnownCluster } from '../../src/clusters/cluster.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { RotationId } from '../../src/common/ids.js'
import type { Problem } from '../../src/common/problems/problem.js'
import type { Where } from '../../src/hsm/target.js'
import { reportOf } from '../../src/report/report.js'
import type { JournalFinding } from '../../src/rotation/history/evidence.js'
import { applyEntry, type RotationState } from '../../src/rotation/history/state.js'
import { summarize } from '../../src/rotation/history/summary.js'
import type {
  Entry,
  Invocation,
  RotationEvent,
  WhichPassword,
} from '../../src/rotation/journal/events.js'
import { NO_PROGRESS, type PendingRecord } from '../../src/rotation/record/pending-record.js'
import { twoClones } from '../helpers/clusters.js'
import { lineOf } from '../helpers/command-line.js'

// Hand-made journals of CU:app on two clones: A has three HSMs, B has two.

export const APP = 'CU:app' as UserKey

export const [A, B] = Object.values(twoClones()).map(({ clusterId, region, hsms }) => {
  return { clusterId, region, profile: null, account: null, hsmIds: hsms.map(({ hsmId }) => hsmId) }
}) as unknown as [KnownCluster, KnownCluster]

export const recordOf = (change: Partial<PendingRecord> = {}): PendingRecord => ({
  rotationId: 'r-20260301-031500-test' as RotationId,
  family: 'payments',
  startedAt: '2026-03-01T03:15:00.000Z',
  utility: 'cloudhsm-cli',
  clusters: [A, B],
  users: [APP],
  rollout: 'all-at-once',
  createMissing: false,
  repair: false,
  alternate: null,
  knowsOld: true,
  ...NO_PROGRESS,
  owner: {
    runId: 'run-1',
    user: 'alice',
    host: 'bastion',
    pid: 4711,
    since: '',
    responseTimeoutMs: 1,
  },
  ...change,
})

/** The first events of a run. @param found the record that it finds in the store */
export const begin = (
  command: 'start' | 'resume' | 'rollback',
  record = recordOf(),
  { found = record, ...change }: Partial<Invocation> & { found?: PendingRecord } = {},
): RotationEvent[] => {
  const invocation: Invocation = {
    ...{ hooks: [], version: '1.0.0', store: 'file:passwords.age' },
    ...{
      admins: ['admin'],
      identities: [],
      locations: NO_LOCATIONS,
      reason: null,
      ticket: null,
      ...change,
    },
  }
  return [
    { type: 'run', command, owner: record.owner, invocation, record: found },
    { type: 'targets', clusters: record.clusters, groups: [] },
    { type: 'step', step: 'source' },
    { type: 'record', record },
  ]
}

export const write = (where: Where, password: WhichPassword = 'new', user = APP): RotationEvent => {
  return {
    type: 'write',
    user,
    where,
    password,
    operation: 'set-password',
    command: 'user change-password',
  }
}

export const login = (
  where: Where,
  result: 'accepted' | 'refused',
  password: WhichPassword = 'new',
  user = APP,
) => ({ type: 'login', user, where, password, result }) as const

/** Sets and verifies a password. */
export const change = (
  where: Where,
  password: WhichPassword = 'new',
  user = APP,
): RotationEvent[] => [
  write(where, password, user),
  { type: 'answer', user, where, answer: { kind: 'done' } },
  login(where, 'accepted', password, user),
]

export const stop = (...problems: Problem[]): RotationEvent => ({ type: 'stopped', problems })

export const finish = (outcome: 'completed' | 'rolled-back' = 'completed'): RotationEvent[] => [
  { type: 'finished', outcome },
  stop(),
]

/** A whole rotation, on the clusters that the record doesn't skip. */
export const completed = (record = recordOf()): RotationEvent[] => [
  ...begin('start', record),
  ...record.clusters
    .filter(({ clusterId }) => !record.skipped.some((skipped) => skipped.clusterId === clusterId))
    .flatMap((cluster) => record.users.flatMap((user) => change(cluster, 'new', user))),
  ...finish(),
]

/** One event a second, from the start of the rotation. */
export const entriesOf = (events: readonly RotationEvent[]): Entry[] => {
  const start = Date.parse((events[0] as RotationEvent & { type: 'run' }).record.startedAt)
  return events.map((event, second) => ({
    at: new Date(start + second * 1000).toISOString(),
    event,
  }))
}

export const stateAfter = (events: readonly RotationEvent[]) =>
  entriesOf(events).reduce<RotationState | null>(applyEntry, null) as RotationState

export const reportAfter = (
  events: readonly RotationEvent[],
  finding: JournalFinding = 'intact',
) => {
  const state = stateAfter(events)
  const summary = summarize(state)
  const evidence = {
    finding,
    entries: entriesOf(events),
    sha256: 'c'.repeat(64),
    lines: events.length,
  }
  const { error } = documentOf(summary, lineOf('report', [], 'payments'))
  return reportOf(
    { state, summary, evidence },
    {
      describe: headlineOf,
      next: error?.next ?? [],
      check: { text: 'Check it', command: 'lockstep check payments' },
      isSimulator: false,
    },
  )
}

export const march = (day: number, time = '03:15') =>
  `2026-03-${String(day).padStart(2, '0')}T${time}:00.000Z`
export const recordOn = (day: number, change: Partial<PendingRecord> = {}) =>
  recordOf({ startedAt: march(day), ...change })
export const rotated = (day: number, change: Partial<PendingRecord> = {}) =>
  stateAfter(completed(recordOn(day, change)))
export const WITHOUT_B = { skipped: [{ clusterId: B.clusterId, hsmId: null }] }
