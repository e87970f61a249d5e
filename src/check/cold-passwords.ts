// Finds the runs of `rotate admin` and `users set-password` that a cold cluster has missed. Neither a
// failover nor a drill repeats them, so a newer backup doesn't show that the cluster has their passwords.

import { Listing, Message } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { formatCluster } from '../core/model/cluster.js'
import { formatUser, type HsmUserRef, sameName } from '../core/model/hsm-user.js'
import { formatDay, pluralize } from '../core/text/format.js'
import { sanitizeUntrusted } from '../core/text/printable.js'
import type { FamilyContext } from '../family/context/family.js'
import type { RestorePoint } from '../family/regions/backups.js'
import { readJournals } from '../family/regions/read-journals.js'
import { asksForPassphrase, type ClusterSettings } from '../family/settings/settings.js'
import type { JournalRun } from '../family/state/journal.js'
import { UPDATE_COLD_REMEDY } from './backups.js'
import type { RegionHealth } from './region-health.js'

/** A cluster that lockstep.yaml lists under `cold`, even if it runs now, or a Region with only backups. */
interface Standby extends RestorePoint {
  readonly health: RegionHealth
  /** Undefined in a Region with only backups. */
  readonly member: ClusterSettings | undefined
}

/**
 * Adds a note for each cold cluster that has missed such a run. The note stays while the cluster is
 * started, since that is the time to repeat the run.
 */
export async function checkColdPasswords(
  family: FamilyContext,
  checked: readonly RegionHealth[],
  restorePoints: readonly RestorePoint[],
): Promise<void> {
  const standbys = restorePoints.flatMap((point): Standby | [] => {
    const health = checked.find(({ name }) => name === point.scope.region)
    const member = family.settings.members.find((m) => m.clusterId === point.cluster?.clusterId)
    return health && (!member || member.role === 'cold') ? { ...point, health, member } : []
  })
  const readable = checked.filter(({ region }) => region !== null)
  const running = readable.filter(({ hsmCount }) => hsmCount !== 0)
  if (standbys.length === 0 || running.length === 0) return
  // A cold Region's journal may lack a run, but may also be the only one with a repeat that had `--to`.
  const { runs, errors } = await readJournals(
    family,
    readable.map(({ name }) => name),
  )
  const [error] = running.every(({ name }) => errors.has(name)) ? errors.values() : []
  const users = checked.flatMap(({ listings }) => listings).flatMap((listing) => listing.users)

  async function check(standby: Standby): Promise<void> {
    const { cluster, health } = standby
    const where = cluster ? `the cold ${formatCluster(cluster)}` : `the backup in ${health.name}`
    if (error) {
      const headline = `couldn't tell from the journal which passwords ${where} has missed`
      return health.findings.note('NOT_CHECKED', new Message(headline, error.text.headline))
    }
    const missed = await findMissedRuns(standby, runs, users)
    if (missed.length === 0) return
    const headline = `${where} has missed ${pluralize(missed.length, 'password change')}`
    const message = new Message(headline, new Listing('Missed', missed.map(describeRun).reverse()))
    health.findings.note('COLD_BEHIND', message, remedyFor(standby))
  }
  await Promise.all(standbys.map(check))
}

/**
 * Returns the runs that a standby has missed, oldest first.
 * @param users the users of the running clusters
 */
async function findMissedRuns(
  standby: Standby,
  runs: readonly JournalRun[],
  users: readonly HsmUserRef[],
): Promise<JournalRun[]> {
  const { health, cluster, member } = standby
  const { family } = health
  /** Tells whether a run is newer than the cluster, and a person could still repeat it. */
  function awaitsRepeat(run: JournalRun): boolean {
    const isRepeatable = run.user ? isForAny(run, users) : family.adminContext !== null
    return isRepeatable && run.at > (cluster?.createdAt ?? run.at)
  }

  const missed = runs
    .filter((run) => isMissable(family, run))
    .filter((run) => isAfterBackup(standby, run) || awaitsRepeat(run))
    .filter((run) => !isRepeatedIn(standby, run, runs))
  const afterBackup = missed.filter((run) => isAfterBackup(standby, run))
  if (member === undefined || afterBackup.length === missed.length) return missed
  const otherRuns = await readRunsOfNeighbors(family, member)
  return otherRuns ? missed.filter((run) => !isRepeatedIn(standby, run, otherRuns)) : afterBackup
}

/**
 * Tells whether a run has set a password that no failover sets. The users that lockstep now rotates don't
 * count, since `users set-password` refuses to change them again.
 */
function isMissable({ settings, adminContext }: FamilyContext, run: JournalRun): boolean {
  if (!run.changed) return false
  if (run.kind !== 'set-password') return run.kind === 'rotate-admin'
  const rotated = [settings, adminContext?.settings, ...(settings.neighbors ?? [])]
  return !rotated.some((each) => isForAny(run, each?.users ?? []))
}

function isAfterBackup({ cluster, backup }: Standby, { at }: JournalRun): boolean {
  return !cluster?.hsms.length && at > (backup.createdAt ?? at)
}

/** Tells whether a run, or a later one of `others` for the same user, has reached a standby. */
function isRepeatedIn(standby: Standby, run: JournalRun, others: readonly JournalRun[]): boolean {
  return others.some(
    (other) =>
      other.at >= run.at &&
      (run.user ? sameName(run.user, other.user ?? '') : other.kind === run.kind) &&
      hasFinishedIn(other, standby.health.name) &&
      !isAfterBackup(standby, other),
  )
}

/**
 * Tells whether a run has done its work in a Region. `rotate admin` is partial only for the faults of other
 * users, and a `users` command without an error only for the clusters that it has left out.
 */
function hasFinishedIn({ kind, result, code, reached }: JournalRun, region: RegionName): boolean {
  const isDone = result === 'done' || (result === 'partial' && (kind === 'rotate-admin' || !code))
  return isDone && reached.includes(region)
}

/**
 * Reads the runs of the families that share a cluster's admin, since a repeat is only in the journal of the
 * family that it has named. Returns null unless it could read them all without a prompt.
 */
async function readRunsOfNeighbors(
  family: FamilyContext,
  member: ClusterSettings,
): Promise<JournalRun[] | null> {
  const neighbors = family.openFamiliesSharingAdmin(member)
  if (neighbors.some(({ settings }) => asksForPassphrase(settings))) return null
  const journals = await Promise.all(neighbors.map((each) => readJournals(each, [member.region])))
  return journals.some(({ errors }) => errors.size > 0)
    ? null
    : journals.flatMap(({ runs }) => runs)
}

function isForAny({ user }: JournalRun, users: readonly HsmUserRef[]): boolean {
  return users.some((each) => sameName(formatUser(each), user ?? ''))
}

function describeRun({ at, user = 'the admins', reason }: JournalRun): string {
  const why = reason ? ` (${sanitizeUntrusted(reason)})` : ''
  return `${sanitizeUntrusted(user)} on ${formatDay(at)}${why}`
}

function remedyFor({ cluster }: Standby): string {
  if (cluster === undefined) return UPDATE_COLD_REMEDY
  // A started cluster may have the traffic, and the steps for a cold one end by deleting its HSM.
  return cluster.hsms.length > 0
    ? 'Repeat them before you go cold: see "Go cold again" in docs/disaster-recovery.md.'
    : 'To repeat them there, see "Cold clusters" in docs/leaked-password.md.'
}
