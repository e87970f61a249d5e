// What a failover finds out about one Region that is neither lost nor skipped.

import type { Step } from '../advice/step.js'
import type { RestorePoint } from '../check/backups.js'
import { checkRegion } from '../check/check-region.js'
import { type Finding, worstFirst } from '../check/findings.js'
import type { RegionHealth } from '../check/region-health.js'
import { isoTime } from '../common/clock.js'
import { Message, orError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import type { OpenFamily } from '../family/family.js'
import { countsAsStopped } from '../state/document.js'
import { awaitsJob, isPending } from '../state/history.js'
import type { RecoveredRegion } from './recovery.js'
import { createClusterSteps } from './start-plan.js'

/** A Region's result in a failover. */
export interface RemainingRegion extends RecoveredRegion {
  /**
   * Whether an unfinished change has stopped the Region's applications. If so, no login is tried.
   */
  readonly stopped: boolean
  readonly findings: readonly Finding[]
  /** If the Region has only backups, the steps with AWS's commands that create its cluster. */
  readonly create: readonly Step[]
}

/** A Region's health, with the time at which this run first saw the Region work. */
export interface TimedHealth extends RegionHealth {
  readonly workedAt: string | null
}

/**
 * The findings that make a failover repair a Region. `IN_USE` counts even if the Region works: the
 * repair takes the other run's lease, so that this other run can't stop the Region later.
 */
const NEEDS_REPAIR: readonly Finding['code'][] = ['IN_USE', 'LOGIN_REFUSED']

/** Logs in to a Region with its applications' password, unless a change has stopped them. */
export async function checkRemainingRegion(
  family: OpenFamily,
  name: RegionName,
  skip: Skip,
): Promise<TimedHealth> {
  const listed = await orError(family.listClusters(name))
  const keys = family.settings.alternate && 'of-applications'
  const health = await checkRegion(family, name, { listed, skip, keys, isFailover: true })
  if (health.works) notePending(health)
  return { ...health, workedAt: health.works ? isoTime(family.clock.now()) : null }
}

/** Tells whether a Region is stopped, refuses its password, or could be stopped by another run. */
export function needsRepair(health: RegionHealth): boolean {
  // Taking the lease marks a job's unfinished change as a person's, so that no job resumes it.
  const wouldResume = health.region !== null && awaitsJob(health.region.state.document)
  return wouldResume || isStopped(health) || health.findings.has(...NEEDS_REPAIR)
}

/** Tells whether a Region's state says that a change has stopped its applications. */
export function isStopped({ region }: RegionHealth): boolean {
  return region !== null && countsAsStopped(region.state.document)
}

/** @param started whether `--start` has found the Region without an HSM that is ACTIVE */
export function summarizeRegion(
  health: TimedHealth,
  backups: readonly RestorePoint[] = [],
  started = false,
): RemainingRegion {
  return {
    region: health.name,
    works: health.works,
    workedAt: health.workedAt,
    stopped: isStopped(health),
    started,
    hsms: health.hsmCount,
    keys: null,
    backupAt: backups[0]?.backup.createdAt ?? null,
    findings: worstFirst(health.findings.all),
    create: backups.filter(({ cluster }) => cluster === undefined).flatMap(createClusterSteps),
  }
}

/** Adds a note if an unfinished change hasn't reached a Region that works. */
function notePending({ family, name, region, findings }: RegionHealth): void {
  if (region === null || !isPending(region.state.document)) return
  const hasSecret = family.settings.secret !== undefined
  const message = new Message(
    `${name} still has the password from before the unfinished change`,
    !hasSecret && 'Applications there need that password, or they lock their user.',
  )
  const command = family.command('password get', { region: name, to: 'file:app-password' })
  findings.note(
    'BEHIND',
    message,
    hasSecret ? null : { instruction: 'To write it to a file:', command },
  )
}
