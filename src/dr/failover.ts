import { checkBackups } from '../check/backups.js'
import { type Finding, worstFirst } from '../check/findings.js'
import { probeRegion } from '../check/probe-region.js'
import { allSettled } from '../common/all-settled.js'
import { LockstepError, orError, throwIfInterrupted } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { OpenFamily } from '../family/family.js'
import { includedRegions, skipFlags } from '../family/skip.js'
import type { ChangeRequest, ChangeResult } from '../rotation/change.js'
import { runChange } from '../rotation/run-change.js'
import { coldStartSteps } from './cold-start.js'

/** What `dr failover` was asked to do. `retry`, `takeOver` and `confirm` matter only for a repair. */
export interface FailoverRequest extends Omit<ChangeRequest, 'action'> {
  /** These Regions are never called. */
  readonly lost: readonly RegionName[]
  /** Gets each Region as soon as it has been probed, and before anything is repaired. */
  onRegion?(region: RemainingRegion): void
}

/** A Region that is neither lost nor skipped. */
export interface RemainingRegion {
  readonly region: RegionName
  /** Whether every target accepted a login with what the Region serves. It's null without a verdict. */
  readonly works: boolean | null
  /** Whether a change has stopped its applications. Then no login is tried. */
  readonly stopped: boolean
  /** How many HSMs AWS lists: 0 in a cold Region, and null if it didn't answer. */
  readonly hsms: number | null
  /** The worst findings come first. */
  readonly findings: readonly Finding[]
  /** Hints with AWS's commands that start a cold Region. */
  readonly start: readonly string[]
}

/** How a failover has ended. */
export interface Failover {
  readonly family: string
  /** Whether all Regions with HSMs work, at least one has any, and no repair is left undone. */
  readonly done: boolean
  readonly lost: readonly RegionName[]
  readonly regions: readonly RemainingRegion[]
  /** The repair's result is null if none was needed, or if `error` stopped it before it began. */
  readonly change: ChangeResult | null
  /** Why the repair has stopped or paused. */
  readonly error: LockstepError | null
  /** What to do next, in the form of an error's hints. */
  readonly next: readonly string[]
}

/** A running lease is taken even in a Region that works, so that its rotation can't stop that Region later. */
const NEEDS_REPAIR: readonly Finding['code'][] = ['IN_USE', 'LOGIN_REFUSED']

/**
 * Finds out which Regions work without the lost ones, and repairs those that are stopped or refuse
 * their password. Usually it changes nothing, and needs no admin. A repair's error is in the result,
 * so that it can't hide a Region that works.
 * @throws {LockstepError} `USAGE`, or `INTERRUPTED` before a repair
 */
export async function failOver(family: OpenFamily, request: FailoverRequest): Promise<Failover> {
  const { lost, onRegion } = request
  const { signal } = family.operator
  const skip = [...lost, ...(request.skip ?? [])]
  let regions = await allSettled(
    includedRegions(family.settings, skip).map(async (name) => {
      const region = await probeRemaining(family, name, skip)
      throwIfInterrupted(signal)
      onRegion?.(region)
      return region
    }),
  )
  if (!regions.some(needsRepair)) return conclude(family, request, regions, null)

  // Trouble in a Region that needs nothing must not keep another one stopped.
  const others = regions.filter((region) => !needsRepair(region)).map(({ region }) => region)
  const repair = await orError(
    runChange(family, { ...request, action: 'failover', skip: [...skip, ...others] }),
  )
  const isDeclined = !(repair instanceof LockstepError) && repair.outcome === 'declined'
  if (!isDeclined && !signal.aborted) {
    regions = await allSettled(
      regions.map(async (before) => {
        // A Region that was silent would cost its timeouts again.
        if (!before.works && !needsRepair(before)) return before
        const after = await probeRemaining(family, before.region, skip)
        return signal.aborted ? before : after
      }),
    )
  }
  return conclude(family, request, regions, repair)
}

async function probeRemaining(
  family: OpenFamily,
  name: RegionName,
  skip: readonly string[],
): Promise<RemainingRegion> {
  const listed = await orError(family.listClusters(name))
  const keys = family.settings.alternate
  const probe = await probeRegion(family, name, { listed, skip, keys, isFailover: true })
  if (probe.works && family.settings.secret === undefined) {
    const message = "the logins used the password in lockstep's state, not your applications' copy"
    probe.findings.add('note', 'NOT_CHECKED', message)
  }
  const restorePoints = probe.hsmCount === 0 ? await checkBackups(probe) : []
  return {
    region: probe.name,
    works: probe.works,
    stopped: probe.region?.state.document.changing?.stopped ?? false,
    hsms: probe.hsmCount,
    findings: worstFirst(probe.findings.all),
    start: restorePoints.flatMap(coldStartSteps),
  }
}

function needsRepair({ stopped, findings }: RemainingRegion): boolean {
  return stopped || findings.some(({ code }) => NEEDS_REPAIR.includes(code))
}

function conclude(
  family: OpenFamily,
  { lost, skip = [] }: FailoverRequest,
  regions: readonly RemainingRegion[],
  repair: ChangeResult | LockstepError | null,
): Failover {
  const change = repair instanceof LockstepError ? null : repair
  const error = repair instanceof LockstepError ? repair : (repair?.error ?? null)
  const running = regions.filter(({ hsms }) => hsms !== 0)
  const allWork = running.length > 0 && running.every(({ works }) => works)
  const done = allWork && error === null && !regions.some(needsRepair)

  const next: string[] = []
  const broken = regions.filter(needsRepair)
  if (error !== null && broken.length > 1)
    next.push('If one Region is in the way, add --skip with its name to repair the others first.')
  if (error === null && change?.outcome === 'partial' && broken.some(({ stopped }) => stopped)) {
    next.push(
      "A failover can't tell which password is right for a Region that is still stopped. If you know it:",
      family.commandLine('repair', '--current-password prompt', ...skipFlags([...lost, ...skip])),
    )
  }
  if (!done || running.length < regions.length) {
    const flags = [...lost.map((region) => `--lost ${region}`), ...skipFlags(skip)]
    next.push(
      'After you have started or fixed a Region, and before its applications start:',
      family.commandLine('dr failover', ...flags),
    )
  }
  if (done)
    next.push(
      'When every Region answers again, and before applications start in a lost one:',
      family.commandLine('dr failback'),
    )
  return { family: family.settings.name, done, lost, regions, change, error, next }
}
