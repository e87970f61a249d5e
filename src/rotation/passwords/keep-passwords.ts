import { allSettled } from '../../common/all-settled.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Secret } from '../../common/secret.js'
import type { Labels } from '../../store/store.js'
import { labelsOfUser, type OwningRun, type Run } from '../engine/run.js'
import { changingUsers, secretsOf, userOf } from '../record/alternate.js'
import {
  changeState,
  type KeptRows,
  labeledPasswords,
  subjectsOf,
  usersIn,
} from '../record/behind.js'
import { clusterIdsOf, type PendingRecord } from '../record/pending-record.js'
import { hasSkips, isClusterSkipped } from '../record/skips.js'
import type { UserPasswords } from './user-passwords.js'

// The moments at which a password loses its label while an HSM may have it. See `behind.ts`.

/** Changes the rows of one secret, in a run that owns the record. */
const changeRows = (
  run: OwningRun,
  secret: UserKey,
  change: (rows: KeptRows) => void,
): Promise<void> =>
  changeState(run.ports, subjectsOf(run.ownership.record, run.leftOut), secret, {
    change,
    guard: () => run.ownership.check(),
  })

/**
 * Gives each of these clusters a row. It has the pending password if the rotation has written
 * there.
 */
export const keepPending = (
  rows: KeptRows,
  record: PendingRecord,
  secret: UserKey,
  labels: Labels,
  on: readonly ClusterId[],
) => {
  const user = record.alternate?.to ?? secret
  const known = labeledPasswords(labels, usersIn(record, secret), user)
  const pending = labels.pending?.rotationId === record.rotationId ? [labels.pending.password] : []
  for (const clusterId of on) {
    // A cluster that was written to may also have been rolled back.
    const last = record.written.includes(clusterId) ? [...known, ...pending] : []
    rows.keep(clusterId, user, known, {
      first: record.accepted.includes(clusterId) ? pending : [],
      last,
    })
  }
}

/**
 * Others can write the list of a version's clusters, and the rows of a long one would fill the
 * state.
 */
const MAX_FORMER_CLUSTERS = 50

/**
 * All clusters that depend on the labels of a secret. Flags may name fewer than the family or its
 * passwords have.
 */
const clustersAtStake = (
  record: PendingRecord,
  leftOut: readonly ClusterId[],
  { current, pending }: Labels,
) => {
  const former = [current, pending].flatMap(
    (version) => version?.clusters.slice(0, MAX_FORMER_CLUSTERS) ?? [],
  )
  return [...new Set([...clusterIdsOf(record), ...leftOut, ...former])]
}

/**
 * Which clusters a rotation that ends has verified for the user that it changes, and which it
 * leaves in doubt.
 */
const splitByVerified = (
  { ownership, leftOut }: OwningRun,
  labels: Labels,
  isPromoted: boolean,
) => {
  const { record } = ownership
  const { direction, alternate, written, skipped } = record
  const unskipped = clusterIdsOf(record).filter((id) => !hasSkips(skipped, id))
  const isWritten = (clusterId: ClusterId) => written.includes(clusterId)
  const others = clustersAtStake(record, leftOut, labels).filter((id) => !unskipped.includes(id))

  // A repair moves no label, so it adds no doubt where it hasn't written.
  if (record.repair) {
    const verified = direction === 'forward' ? unskipped : []
    return { verified, inDoubt: written.filter((id) => !verified.includes(id)) }
  }
  if (direction === 'forward') return { verified: unskipped, inDoubt: others }
  if (alternate === null)
    return { verified: unskipped.filter(isWritten), inDoubt: others.filter(isWritten) }
  // A switch back only swaps two labels. A switch that is canceled leaves the standby as it is.
  return isPromoted ? { verified: unskipped, inDoubt: [] } : { verified: [], inDoubt: written }
}

/**
 * Before a rotation moves or removes a label at its end: what it hasn't verified is kept, and the
 * rest forgotten.
 */
export const keepUnverified = async (run: OwningRun, isPromoted: boolean): Promise<void> => {
  const { record } = run.ownership
  const ofSecret = (secret: UserKey, index: number) => {
    const labels = run.labels[index] as Labels
    const user = record.alternate === null ? secret : (changingUsers(record)[0] as UserKey)
    const { verified, inDoubt } = splitByVerified(run, labels, isPromoted)
    return changeRows(run, secret, (rows) => {
      for (const clusterId of verified) rows.forget(clusterId, user)
      keepPending(rows, record, secret, labels, inDoubt)
    })
  }
  await allSettled(secretsOf(record).map(ofSecret))
  run.did.keptPasswords = true
}

/**
 * Before any move of the current label replaces a claim that came after preflight. A person may
 * have set it on the HSMs, so it's kept wherever this run hasn't verified another password.
 * @param onHsms the labels that say what a cluster without a row has
 */
export const keepLateClaim = async (
  run: OwningRun,
  secret: UserKey,
  labels: Labels,
  onHsms = labels,
) => {
  const { record } = run.ownership
  const { claim } = labels
  if (!claim?.password || record.earlyClaims?.includes(claim.versionId)) return
  const sharing = usersIn(record, secret)
  const user = userOf(sharing, claim)
  const isVerified = (clusterId: ClusterId) => {
    const progress = run.targets.all
      .filter(({ target }) => target.clusterId === clusterId)
      .flatMap(({ users }) => users.filter((one) => one.user === user))
    const isWhole = progress.length > 0 && !hasSkips(record.skipped, clusterId)
    return isWhole && progress.every(({ verified }) => verified)
  }
  const inDoubt = clustersAtStake(record, run.leftOut, labels).filter((id) => !isVerified(id))
  const known = labeledPasswords(onHsms, sharing, user)
  await changeRows(run, secret, (rows) => {
    for (const clusterId of inDoubt) rows.keep(clusterId, user, known, { last: [claim.password] })
  })
}

/** Before a resume with `newPasswords` replaces the pending password of a secret. */
export const keepReplaced = (run: OwningRun, secret: UserKey, labels: Labels): Promise<void> => {
  const { record } = run.ownership
  return changeRows(run, secret, (rows) =>
    keepPending(rows, record, secret, labels, record.written),
  )
}

/**
 * Before a `syncUser` of a mixed run. A late command may have given its source a password that has
 * lost its label, and then the destination gets that one.
 */
export const keepSpread = async (run: OwningRun, user: UserKey, from: ClusterId, to: ClusterId) => {
  const known = labeledPasswords(labelsOfUser(run, user), [user], user)
  const copyRow = (rows: KeptRows) => {
    const last = rows.passwordsOf(from, user)
    if (last !== undefined) rows.keep(to, user, known, { last })
  }
  // Otherwise a rollback wouldn't verify that cluster, and would leave it behind.
  await run.ownership.markWritten(to)
  await run.ownership.inTurn(() => changeRows(run, user, copyRow))
}

/** A start that has no record yet. */
export type Starting = Pick<Run, 'ports' | 'lock'> & Pick<OwningRun, 'leftOut'>

const changeRowsAtStart = (
  run: Starting,
  record: PendingRecord,
  secret: UserKey,
  change: (rows: KeptRows) => void,
) =>
  changeState(run.ports, subjectsOf(record, run.leftOut), secret, {
    change,
    guard: () => run.lock.assertHeld(),
  })

/**
 * Before a start changes any label. It keeps what preflight has found out, and what only the
 * present labels say: the password that `currentPasswords` replaces, a claim, a pending one whose
 * record is gone, and the standby's.
 */
export const keepAtStart = (
  run: Starting,
  record: PendingRecord,
  passwords: UserPasswords,
): Promise<void> => {
  const { user: secret, inUse, labels, old, typed } = passwords
  const { current, previous } = labels
  const sharing = usersIn(record, secret)
  const isTested = isOldTested(record, passwords)
  const storesTyped = isTested && typed
  const labeled = labeledPasswords(labels, sharing, inUse)
  const first = storesTyped ? [old] : []
  const last = record.alternate === null ? orphanIn(labels) : []
  const losesLabel = (storesTyped && Boolean(current?.password)) || last.length > 0
  const standby = userOf(sharing, previous)
  // A switch replaces the password of its own standby on the HSMs. Flags may name another one, or
  // none.
  const keepsStandby =
    previous !== null && standby !== inUse && (storesTyped || !sharing.includes(standby))

  const keepOn = (rows: KeptRows, clusterId: ClusterId) => {
    const isNamed = clusterIdsOf(record).includes(clusterId)
    const wasAsked = isTested && isNamed && !isClusterSkipped(record.skipped, clusterId)
    const isInDoubt = !wasAsked || hasSkips(record.skipped, clusterId)
    if (isInDoubt && losesLabel) rows.keep(clusterId, inUse, labeled, { first, last })
    if (wasAsked && rows.passwordsOf(clusterId, inUse)) {
      rows.keep(clusterId, inUse, labeled, { first: [old] })
    }
    if (keepsStandby) rows.keep(clusterId, standby, [previous.password])
  }
  return changeRowsAtStart(run, record, secret, (rows) => {
    for (const clusterId of clustersAtStake(record, run.leftOut, labels)) {
      keepOn(rows, clusterId)
      keepClaim(rows, record, passwords, clusterId)
    }
  })
}

/** Whether every target has accepted the old password in preflight. */
export const isOldTested = (record: PendingRecord, { claim }: UserPasswords): boolean =>
  claim === 'accepted' || (record.knowsOld && !record.repair)

/** A claim loses its label at the end of every run, so it's kept wherever no login ruled it out. */
const keepClaim = (
  rows: KeptRows,
  record: PendingRecord,
  passwords: UserPasswords,
  clusterId: ClusterId,
): void => {
  const { user: secret, labels, claim: verdict } = passwords
  if (!labels.claim?.password) return
  const wasAsked = clusterIdsOf(record).includes(clusterId) && !hasSkips(record.skipped, clusterId)
  const isClear =
    verdict === undefined ? isOldTested(record, passwords) : verdict !== 'partly-accepted'
  if (wasAsked && isClear) return
  const sharing = usersIn(record, secret)
  const user = userOf(sharing, labels.claim)
  const last = [labels.claim.password]
  rows.keep(clusterId, user, labeledPasswords(labels, sharing, user), { last })
}

/**
 * The pending password of a secret that has no open rotation, if it has one. HSMs may have it:
 * `discardPending` removes the record, but leaves the secrets of users that it doesn't name.
 */
export const orphanIn = ({ pending, current }: Labels): readonly Secret[] =>
  pending?.password && !current?.password?.equals(pending.password) ? [pending.password] : []

/**
 * Before `discardPending` removes a pending version. Its record isn't believed, so any cluster
 * may have it.
 * @param accepted the clusters that have accepted it, as that record says. It's the likelier
 *   password there.
 */
export const keepDiscarded = (
  run: Starting,
  record: PendingRecord,
  { user: secret, labels }: UserPasswords,
  accepted: readonly ClusterId[],
): Promise<void> => {
  const sharing = usersIn(record, secret)
  const user = userOf(sharing, labels.pending)
  const known = labeledPasswords(labels, sharing, user)
  const discarded = [labels.pending?.password ?? null]
  return changeRowsAtStart(run, record, secret, (rows) => {
    for (const clusterId of clustersAtStake(record, run.leftOut, labels)) {
      rows.keep(
        clusterId,
        user,
        known,
        accepted.includes(clusterId) ? { first: discarded } : { last: discarded },
      )
    }
  })
}
