import type { KnownCluster } from '../../clusters/cluster.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId, HsmId, RegionName } from '../../common/ids.js'
import { codeOf, type Problem } from '../../common/problems/problem.js'
import type { Where } from '../../hsm/target.js'
import type { Entry, EventOf, RotationStep } from '../journal/events.js'
import type { Behind } from '../record/behind.js'
import type { PendingRecord } from '../record/pending-record.js'
import type { Plan } from '../record/plan.js'
import type { Group } from '../record/targets.js'

export type PasswordState = 'new' | 'old' | 'unchanged' | 'missing' | 'unknown'

/** What is known about one user on one HSM. */
interface HsmUserState {
  readonly state: PasswordState
  readonly verifiedAt: string | null
  /** Null until the HSM has listed its users. */
  readonly locked: boolean | null
  /** A login to a cluster of several HSMs took the place of a write. */
  readonly isClusterOnly?: boolean
}

/** What a journal says about a rotation. It's for people and scripts; `nextSteps` never sees it. */
export interface RotationState {
  record: PendingRecord
  /** This host's runs, oldest first. */
  readonly runs: EventOf<'run'>[]
  /** Whether the last of them is the run that has this state, and not one from the journal. */
  hasOwnRun: boolean
  plan: Plan | null
  clusters: readonly KnownCluster[]
  groups: readonly Group[]
  step: RotationStep
  /** Use `hsmUserOf` to read it. Joining the two keys would take a second for a large fleet. */
  readonly hsmUsers: Map<HsmId, Map<UserKey, HsmUserState>>
  /** Whether each HSM answered when the last run asked it. */
  readonly answers: Map<HsmId, boolean>
  /** Whether the pending record was ever seen in the store. */
  begun: boolean
  /**
   * Null if a run was about to move the label of the current password, and the journal doesn't say
   * whether it did.
   */
  promoted: boolean | null
  /** What the store had as behind at the end. */
  behind: readonly Behind[]
  /** The Regions whose copy of a secret didn't serve the current password at the end. */
  outdated: readonly RegionName[]
  finished: { readonly outcome: 'completed' | 'rolled-back'; readonly at: string } | null
  /** How the last run ended; null while it runs, or if it was killed. */
  stopped: { readonly problems: readonly Problem[]; readonly at: string } | null
}

const UNKNOWN: HsmUserState = { state: 'unknown', verifiedAt: null, locked: null }
const UNCHANGED: HsmUserState = { ...UNKNOWN, state: 'unchanged' }

/** An HSM that no event names may have been added from another HSM of its cluster. */
export const hsmUserOf = (
  state: RotationState,
  user: UserKey,
  clusterId: ClusterId,
  hsmId: HsmId,
): HsmUserState =>
  state.hsmUsers.get(hsmId)?.get(user) ??
  (state.record.written.includes(clusterId) ? UNKNOWN : UNCHANGED)

/** What a pending record says by itself, without a journal. */
export const stateOf = (record: PendingRecord): RotationState => ({
  record,
  runs: [],
  hasOwnRun: false,
  plan: null,
  clusters: record.clusters,
  groups: [],
  step: 'preflight',
  hsmUsers: new Map(),
  answers: new Map(),
  begun: false,
  promoted: false,
  behind: [],
  outdated: [],
  finished: null,
  stopped: null,
})

/** Whether a run is the one that wrote the record, or was about to. */
export const isFirstRun = (run: Pick<EventOf<'run'>, 'command'> | undefined): boolean =>
  run?.command === 'start' || run?.command === 'repair'

/** Whether this host's journal has that run. */
export const hasRun = ({ runs }: RotationState, { runId }: { readonly runId: string }): boolean =>
  runs.some(({ owner }) => owner.runId === runId)

/**
 * Applies a record from the store. If another host has worked since, this host's observations are
 * outdated.
 */
export const applyRecord = (state: RotationState, record: PendingRecord): void => {
  if (!hasRun(state, record.owner)) {
    state.hsmUsers.clear()
    state.answers.clear()
    state.outdated = []
    state.clusters = record.clusters
    state.step = likelyStep(record)
  }
  // A late command may have undone what was verified before it was confirmed.
  if (state.record.mixed && !record.mixed) state.hsmUsers.clear()
  state.record = record
  state.begun = true
}

const likelyStep = ({ direction, written, awaitsQuiet }: PendingRecord): RotationStep => {
  if (awaitsQuiet) return 'confirm'
  if (direction === 'back') return 'rollback'
  return written.length > 0 ? 'rollout' : 'store'
}

/**
 * Adds one entry to a state, in place.
 * @param before null for the first entry of a journal, which is always a `run`
 */
export const applyEntry = (before: RotationState | null, { at, event }: Entry): RotationState => {
  const state = before ?? stateOf((event as EventOf<'run'>).record)
  switch (event.type) {
    case 'run':
      applyRun(state, event)
      break
    case 'record':
      applyRecord(state, event.record)
      break
    case 'plan':
      state.plan = event.plan
      // A password that only some targets accepted in preflight isn't the old one.
      if (event.plan.rollback.possible === false) forget(state, 'old', UNCHANGED)
      break
    case 'targets':
      state.clusters = event.clusters
      state.groups = event.groups
      break
    case 'step':
      state.step = event.step
      if (event.step === 'finalize' && !state.record.repair) state.promoted ||= null
      break
    case 'listed':
      applyListing(state, event)
      break
    case 'problem':
      markSilent(state, event.problem)
      break
    // No answer shows what a write did. Only a login does.
    case 'write':
      updateHsmUser(state, event, () => UNKNOWN)
      markWritten(state, event.where)
      break
    case 'login':
      if (event.password !== 'admin')
        updateHsmUser(state, event, (known) => afterLogin(known, event, at))
      break
    case 'store':
      applyStoreAction(state, event)
      break
    case 'copy':
      applyCopy(state, event)
      break
    case 'behind':
      state.behind = event.behind
      break
    case 'finished':
      state.finished = { outcome: event.outcome, at }
      state.promoted = event.outcome === 'completed' && !state.record.repair
      break
    case 'stopped':
      state.stopped = { problems: event.problems, at }
      if (isOvertaken(state, event.problems[0])) forgetAll(state)
      break
  }
  return state
}

const applyRun = (state: RotationState, event: EventOf<'run'>): void => {
  if (isFirstRun(event)) state.record = event.record
  else applyRecord(state, event.record)
  state.promoted ??= false
  state.runs.push(event)
  state.answers.clear()
  state.behind = []
  state.outdated = []
  state.finished = null
  state.stopped = null
}

const applyListing = (state: RotationState, event: EventOf<'listed'>): void => {
  const { where } = event
  for (const hsmId of where.hsmIds) state.answers.set(hsmId, true)
  for (const user of state.record.users) {
    const locked = event.locked.includes(user)
    updateHsmUser(state, { user, where }, (known) => {
      if (event.missing.includes(user)) return { ...UNKNOWN, state: 'missing', locked }
      return known.state === 'missing' ? { ...UNKNOWN, locked } : { ...known, locked }
    })
  }
}

const applyStoreAction = (state: RotationState, { action, user }: EventOf<'store'>): void => {
  if (action === 'promoted') state.promoted = true
  if (action === 'reverting') state.promoted = null
  if (action === 'reverted') state.promoted = false
  if (action === 'replaced') forget(state, 'new', UNKNOWN, state.record.alternate?.to ?? user)
}

const applyCopy = (state: RotationState, event: EventOf<'copy'>): void => {
  if (event.label !== 'current' || event.hasPassword) return
  state.outdated = [...new Set([...state.outdated, event.region])]
}

const updateHsmUser = (
  state: RotationState,
  { user, where }: { readonly user: UserKey; readonly where: Where },
  change: (known: HsmUserState) => HsmUserState,
): void => {
  for (const hsmId of where.hsmIds) {
    const known = hsmUserOf(state, user, where.clusterId, hsmId)
    const users = state.hsmUsers.get(hsmId) ?? new Map<UserKey, HsmUserState>()
    state.hsmUsers.set(hsmId, users.set(user, change(known)))
  }
}

const afterLogin = (known: HsmUserState, event: EventOf<'login'>, at: string): HsmUserState => {
  const password = event.password as 'new' | 'old'
  const isClusterOnly = event.insteadOfWrite === true && event.where.hsmIds.length > 1
  if (event.result === 'accepted')
    return { state: password, verifiedAt: at, locked: false, isClusterOnly }
  return event.result === 'refused' && known.state === password ? UNKNOWN : known
}

/**
 * The record follows a moment later. With CloudHSM CLI, a write also reaches skipped HSMs that
 * happen to answer.
 */
const markWritten = (state: RotationState, { clusterId, hsmIds }: Where): void => {
  const { record } = state
  if (!record.written.includes(clusterId))
    state.record = { ...record, written: [...record.written, clusterId] }
  if (record.utility === 'cmu') return
  const others = state.clusters.find((cluster) => cluster.clusterId === clusterId)?.hsmIds ?? []
  for (const hsmId of others.filter((id) => !hsmIds.includes(id))) state.hsmUsers.delete(hsmId)
}

/** If only the cluster is named, it isn't known which of its HSMs answer. */
const markSilent = (state: RotationState, problem: Problem): void => {
  if (problem.code !== 'HSM_UNREACHABLE' && problem.code !== 'HSM_NOT_RESPONDING') return
  const { clusterId, hsmIds } = problem.where
  const cluster = state.clusters.find((known) => known.clusterId === clusterId)
  if (hsmIds.length === 0) for (const hsmId of cluster?.hsmIds ?? []) state.answers.delete(hsmId)
  for (const hsmId of hsmIds) state.answers.set(hsmId, false)
}

/** Another process has the rotation, or has begun one since this start's preflight. */
const isOvertaken = ({ begun, step }: RotationState, problem: Problem | undefined): boolean => {
  const code = problem && codeOf(problem)
  return (
    code === 'TAKEN_OVER' ||
    (!begun && step === 'store' && (code === 'ROTATION_IN_PROGRESS' || code === 'LOCK_LOST'))
  )
}

/** Only a switch between alternating users can be undone. Any other promotion stays known. */
export const forgetPromotion = (state: RotationState): void => {
  if (!state.promoted || state.record.alternate !== null) state.promoted = null
}

/** The new owner may have done anything. */
const forgetAll = (state: RotationState): void => {
  state.hsmUsers.clear()
  state.record = { ...state.record, written: state.clusters.map(({ clusterId }) => clusterId) }
  forgetPromotion(state)
  state.finished = null
}

const forget = (
  state: RotationState,
  password: PasswordState,
  replacement: HsmUserState,
  onlyUser?: UserKey,
): void => {
  for (const users of state.hsmUsers.values()) {
    for (const [user, known] of users) {
      const isMeant = onlyUser === undefined || user === onlyUser
      if (isMeant && known.state === password) users.set(user, replacement)
    }
  }
}
