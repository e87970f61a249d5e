// The `dr failover` command: checks the Regions that aren't lost, and repairs them if needed.

import { checkBackups, type RestorePoint } from '../check/backups.js'
import { checkRegion } from '../check/check-region.js'
import { type Finding, findUncured, withStep, worstFirst } from '../check/findings.js'
import { factsOf, type RegionHealth, regionsOf } from '../check/region-health.js'
import { isoTime } from '../common/clock.js'
import {
  type CommandLine,
  type Hint,
  LockstepError,
  Message,
  orError,
  throwIfInterrupted,
  waitForAll,
} from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import { cached } from '../common/maps.js'
import type { Skip } from '../common/skip.js'
import type { Families, FamilyOutcome } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { includedRegions } from '../family/skip.js'
import type { RunFacts } from '../regions/next-step/inputs.js'
import { statusOf } from '../regions/read-status.js'
import { type ChangeRequest, type ChangeResult, hasEnded } from '../rotation/change.js'
import { failoverKind } from '../rotation/kinds/failover.js'
import { runChange } from '../rotation/run-change.js'
import { countsAsStopped } from '../state/document.js'
import { awaitsJob, isPending } from '../state/history.js'
import { coldStartSteps } from './cold-start.js'
import type { RecoveredRegion, Recovery } from './recovery.js'

/**
 * What `dr failover` was asked to do. `retry`, `takeOver` and `confirm` matter only for a repair.
 */
export interface FailoverRequest extends Omit<ChangeRequest, 'skip'> {
  /** The Regions that the operator has declared lost. lockstep never calls them. */
  readonly lost: readonly RegionName[]
  /** Called for each Region as soon as it has been checked, before anything is repaired. */
  onRegion?(region: RemainingRegion, family: string): void
  /** Builds a `dr` command for the next step. By default, it's for one family, without a record. */
  commandLine?(command: string, ...flags: string[]): CommandLine
}

/** A Region that is neither lost nor skipped. */
export interface RemainingRegion extends RecoveredRegion {
  /**
   * Whether an unfinished change has stopped the Region's applications. If so, no login is tried.
   */
  readonly stopped: boolean
  readonly findings: readonly Finding[]
  /** Hints with AWS's commands that start a cold Region. */
  readonly start: readonly Hint[]
}

/**
 * The result of a failover. The outcome is `done` if at least one Region has HSMs, all Regions with
 * HSMs work, and no repair is left unfinished.
 */
export interface Failover extends Recovery {
  readonly lost: readonly RegionName[]
  readonly regions: readonly RemainingRegion[]
}

/** A Region's health, with the time at which this run first saw the Region work. */
interface TimedHealth extends RegionHealth {
  readonly workedAt: string | null
}

/**
 * The findings that make a failover repair a Region. `IN_USE` counts even if the Region works: the
 * repair takes the other run's lease, so that this other run can't stop the Region later.
 */
const NEEDS_REPAIR: readonly Finding['code'][] = ['IN_USE', 'LOGIN_REFUSED']

/**
 * Finds out which Regions work without the lost ones, and repairs those that are stopped or refuse
 * their password. Usually it changes nothing, and needs no admin. If a repair fails, its error is
 * returned rather than thrown, so that the caller still learns which Regions work.
 * @param families must have been opened with the lost Regions among those to skip
 */
export async function failOver(
  families: Families,
  request: FailoverRequest,
): Promise<FamilyOutcome<Failover>[]> {
  const checked = new Map<OpenFamily, Promise<TimedHealth[]>>()
  function checkOnce(family: OpenFamily, skip: Skip): Promise<TimedHealth[]> {
    return cached(checked, family, () => checkRemaining(family, skip, request))
  }

  // Check all families first, so that repairing one can't delay the news that another works.
  await families.readEach(checkOnce)
  return families.changeEach(async (family, skip) =>
    repairAndConclude(family, skip, request, await checkOnce(family, skip)),
  )
}

async function checkRemaining(
  family: OpenFamily,
  skip: Skip,
  { onRegion }: FailoverRequest,
): Promise<TimedHealth[]> {
  return waitForAll(
    includedRegions(family.settings, skip).map(async (name) => {
      const health = await checkRemainingRegion(family, name, skip)
      throwIfInterrupted(family.operator.signal)
      onRegion?.(summarize(health, []), family.settings.name)
      return health
    }),
  )
}

async function repairAndConclude(
  family: OpenFamily,
  skip: Skip,
  request: FailoverRequest,
  checked: readonly TimedHealth[],
): Promise<Failover> {
  const { signal } = family.operator
  // Don't repair a family that has lost no Region: it may be in the middle of a healthy rotation.
  const hasLost = request.lost.some((region) => skip.regions.includes(region))
  if (!hasLost || !checked.some(needsRepair)) return conclude(family, skip, request, checked, null)

  // Skip the Regions that need no repair, so that an error there can't keep another Region stopped.
  const others = checked.filter((health) => !needsRepair(health)).map(({ name }) => name)
  const repair = await orError(
    runChange(family, failoverKind(), { ...request, skip: skip.withRegions(others) }),
  )
  const isUntouched =
    !(repair instanceof LockstepError) && ['declined', 'planned'].includes(repair.outcome)
  const latest = checked.map(async (before) => {
    // Don't check a Region again if it neither worked nor needed a repair. If it didn't answer, the
    // run would only wait for the same timeouts again.
    if (isUntouched || signal.aborted || (!before.works && !needsRepair(before))) return before
    const after = await checkRemainingRegion(family, before.name, skip)
    if (signal.aborted) return before
    return { ...after, workedAt: after.workedAt && (before.workedAt ?? after.workedAt) }
  })
  return conclude(family, skip, request, await waitForAll(latest), repair)
}

async function checkRemainingRegion(
  family: OpenFamily,
  name: RegionName,
  skip: Skip,
): Promise<TimedHealth> {
  const listed = await orError(family.listClusters(name))
  const keys = family.settings.alternate
  const health = await checkRegion(family, name, { listed, skip, keys, isFailover: true })
  if (health.works) notePassword(health)
  return { ...health, workedAt: health.works ? isoTime(family.clock.now()) : null }
}

/**
 * Adds a note if an unfinished change hasn't reached a Region that works. Without a secret, it
 * otherwise says that lockstep can't see which password the applications have.
 */
function notePassword({ family, name, region, findings }: RegionHealth): void {
  const hasSecret = family.settings.secret !== undefined
  if (region && isPending(region.state.document)) {
    const message = new Message(
      `${name} still has the password from before the unfinished change`,
      !hasSecret && 'Applications there need that password, or they lock their user.',
    )
    const get = family.commandLine('password get', `--region ${name} --to file:app-password`)
    findings.add('note', 'BEHIND', message, hasSecret ? [] : ['To write it to a file:', get])
  } else if (!hasSecret) {
    const message =
      "lockstep tried its own copy of the password, and can't see your applications' copy"
    findings.add('note', 'NOT_CHECKED', message)
  }
}

function summarize(health: TimedHealth, backups: readonly RestorePoint[]): RemainingRegion {
  return {
    region: health.name,
    works: health.works,
    workedAt: health.workedAt,
    stopped: isStopped(health),
    hsms: health.hsmCount,
    keys: null,
    backupAt: backups[0]?.backup.createdAt ?? null,
    findings: worstFirst(health.findings.all),
    start: health.hsmCount === 0 ? backups.flatMap(coldStartSteps) : [],
  }
}

function isStopped({ region }: RegionHealth): boolean {
  return region !== null && countsAsStopped(region.state.document)
}

function needsRepair(health: RegionHealth): boolean {
  // Taking the lease marks a job's unfinished change as a person's, so that no job resumes it.
  const wouldResume = health.region !== null && awaitsJob(health.region.state.document)
  return wouldResume || isStopped(health) || health.findings.has(...NEEDS_REPAIR)
}

async function conclude(
  family: OpenFamily,
  skip: Skip,
  request: FailoverRequest,
  checked: readonly TimedHealth[],
  repair: ChangeResult | LockstepError | null,
): Promise<Failover> {
  // Listing the backups can take long, so it comes after the logins and the repair.
  const regions = await waitForAll(
    checked.map(async (one) => summarize(one, await checkBackups(one))),
  )
  const failover = {
    family: family.settings.name,
    outcome: outcomeOf(checked, repair),
    error: repair instanceof LockstepError ? repair : (repair?.error ?? null),
    lost: request.lost.filter((region) => skip.regions.includes(region)),
    regions,
    findings: worstFirst(regions.flatMap(({ findings }) => findings)),
    change: repair instanceof LockstepError ? null : repair,
  }
  const facts = factsOfFailover(family, skip, request, checked, failover)
  const { next } = statusOf(family, regionsOf(checked), skip, facts)
  return { ...failover, findings: withStep(failover.findings, next), next }
}

/** Collects what the choice of the next step goes by. */
function factsOfFailover(
  family: OpenFamily,
  skip: Skip,
  request: FailoverRequest,
  checked: readonly RegionHealth[],
  { outcome, error, lost, findings, change }: Omit<Failover, 'next'>,
): RunFacts {
  const { commandLine = family.commandLine.bind(family) } = request
  const others = skip.withoutRegions(lost)
  const broken = checked.filter(needsRepair)
  const isStillStopped = change?.outcome === 'partial' && broken.some(isStopped)
  const advice = [...(error?.hints ?? findUncured(findings).first?.next ?? [])]
  if (error !== null && broken.length > 1)
    advice.unshift(
      'If one Region is in the way, add --skip with its name to repair the others first.',
    )
  return {
    ...factsOf(checked),
    obstacleAdvice: advice,
    failover: {
      isDone: outcome === 'done',
      lacksPassword:
        error === null &&
        (isStillStopped || findings.some(({ code }) => code === 'PASSWORD_UNKNOWN')),
      lost,
      again: (...flags) =>
        commandLine('dr failover', `--lost ${request.lost}`, ...flags, ...others.flags),
      failback: commandLine('dr failback', `--to ${request.lost}`),
    },
  }
}

function outcomeOf(
  checked: readonly RegionHealth[],
  repair: ChangeResult | LockstepError | null,
): Failover['outcome'] {
  if (repair instanceof LockstepError) return 'failed'
  if (repair !== null && !hasEnded(repair)) return repair.outcome
  const running = checked.filter(({ hsmCount }) => hsmCount !== 0)
  const allWork = running.length > 0 && running.every(({ works }) => works)
  return allWork && (repair === null || !checked.some(needsRepair)) ? 'done' : 'partial'
}
