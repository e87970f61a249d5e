// What a failover finds out about one Region that is neither lost nor skipped.

import { type Finding, worstFirst } from '../advice/findings.js'
import type { Step } from '../advice/step.js'
import type { RestorePoint } from '../check/backups.js'
import { checkRegion } from '../check/check-region.js'
import type { RegionHealth } from '../check/region-health.js'
import { checkedCondition } from '../check/region-health.js'
import { isoTime } from '../common/clock.js'
import { Message, orError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import type { OpenFamily } from '../family/family.js'
import type { Condition } from '../regions/condition.js'
import { CONDITIONS } from '../regions/condition.js'
import { awaitsJob, isPending } from '../state/history.js'
import type { RecoveredRegion } from './recovery.js'
import { createClusterSteps } from './start-plan.js'

/** A Region's result in a failover. */
export interface RemainingRegion extends RecoveredRegion {
  readonly condition: Condition
  readonly findings: readonly Finding[]
  /** If the Region has only backups, the steps with AWS's commands that create its cluster. */
  readonly create: readonly Step[]
}

/** A Region's health, with the time at which this run first saw the Region work, if it does. */
export interface TimedHealth extends RegionHealth {
  readonly workedAt: string | null
}

/** Logs in to a Region with its applications' password, unless a change has stopped them. */
export async function checkRemainingRegion(
  family: OpenFamily,
  name: RegionName,
  skip: Skip,
): Promise<TimedHealth> {
  const listed = await orError(family.listClusters(name))
  const keys = family.settings.alternate
  const health = await checkRegion(family, name, { listed, skip, keys, isFailover: true })
  if (checkedCondition(health) !== 'works') return { ...health, workedAt: null }
  notePending(health)
  return { ...health, workedAt: isoTime(family.clock.now()) }
}

/** Tells whether a Region is stopped, refuses its password, or could be stopped by another run. */
export function needsRepair(health: RegionHealth): boolean {
  // Taking the lease marks a job's unfinished change as a person's, so that no job resumes it.
  const wouldResume = health.region !== null && awaitsJob(health.region.state.document)
  // Even a Region that works needs its lease taken, so that the other run can't stop it later.
  const isInUse = health.findings.has('IN_USE')
  return wouldResume || isInUse || CONDITIONS[checkedCondition(health)].needsRepair
}

/** @param started whether `--start` has found the Region without an HSM that is ACTIVE */
export function summarizeRegion(
  health: TimedHealth,
  backups: readonly RestorePoint[] = [],
  started = false,
): RemainingRegion {
  const condition = checkedCondition(health)
  return {
    region: health.name,
    condition,
    works: CONDITIONS[condition].works,
    workedAt: health.workedAt,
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
