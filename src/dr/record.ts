// Builds the record of a disaster recovery drill from the results of its runs.

import type { Ending, EndingSummary } from '../advice/ending.js'
import { overall } from '../advice/ending.js'
import { printedStep } from '../advice/step.js'
import { accountOf } from '../aws/arn.js'
import { findCaller, findCallerBehindRole } from '../aws/aws.js'
import { withoutErrors } from '../common/errors.js'
import { isClusterId, isRegionName } from '../common/ids.js'
import { groupBy } from '../common/maps.js'
import type { RepeatedFlags } from '../common/repeated-flags.js'
import type { Skip } from '../common/skip.js'
import type { FamilyOutcome } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { includedRegions } from '../family/skip.js'
import { CONDITIONS } from '../regions/condition.js'
import type { ChangeResult } from '../rotation/change.js'
import {
  type DrillRecord,
  type FamilyRecord,
  type FamilySummary,
  type MeasuredRegion,
  RECORD_FORMAT,
  type RunRecord,
  recordedOutcome,
} from './record-schema.js'
import type { RecoveredRegion, Recovery } from './recovery.js'

/** What a command knows about its own run. */
type CommandFacts = Omit<
  RunRecord,
  'outcome' | 'error' | 'by' | 'accounts' | 'simulated' | 'clusters' | 'families'
>

/** The AWS identities that a run uses for a family: an ARN, or `unknown`, for each Region. */
export interface Caller {
  readonly arns: readonly string[]
  /** For each Region that has a `role-arn`, the person or job that has assumed it. */
  readonly behindRoles: readonly string[]
  readonly simulated: boolean
  /** The clusters that it may work on with these identities. */
  readonly clusters: RunRecord['clusters']
}

/** The audit log's time window is this much wider than the drill, since clocks differ. */
const MARGIN_MS = 60_000

/** Asks AWS who is signed in, in each Region that isn't lost or skipped. */
export async function identifyCaller(family: OpenFamily, skip: Skip): Promise<Caller> {
  const scopes = includedRegions(family.settings, skip).map((region) => family.scopeOf(region))
  const withRoles = scopes.filter(({ roleArn }) => roleArn !== undefined)
  const [arns, behindRoles] = await Promise.all([
    Promise.all(scopes.map((scope) => findCaller(family.aws, scope))),
    Promise.all(withRoles.map((scope) => findCallerBehindRole(family.aws, scope))),
  ])
  const clusters = family.settings.members
    .filter(({ region }) => !skip.regions.includes(region))
    .map(({ region, clusterId }) => ({ region, clusterId }))
  const simulated = await family.aws.isSimulated(family.settings.members[0])
  return { arns, behindRoles, clusters, simulated }
}

/** Builds the record of one run. */
export function recordRun(
  facts: CommandFacts,
  callers: readonly FamilyOutcome<Caller>[],
  endings: readonly (Ending | ChangeResult | Recovery)[],
  repeated: RepeatedFlags,
): RunRecord {
  const known = withoutErrors(callers.map(({ result }) => result))
  const arns = known.flatMap((caller) => caller.arns)
  const by = [...new Set([...known.flatMap(({ behindRoles }) => behindRoles), ...arns])].filter(
    accountOf,
  )
  return {
    ...recordOutcome(overall(endings), repeated),
    by,
    accounts: [...new Set(arns.flatMap((arn) => accountOf(arn) ?? []))],
    simulated: known.some(({ simulated }) => simulated),
    ...facts,
    clusters: known.flatMap(({ clusters }) => clusters),
    families: endings.map((ending) => recordFamily(ending, facts.startedAt, repeated)),
  }
}

/** Returns the record of a run that is still at work, which stays if the run is killed. */
export function asUnfinished(run: RunRecord): RunRecord {
  const outcome = 'unfinished'
  return { ...run, outcome, families: run.families.map((family) => ({ ...family, outcome })) }
}

function recordOutcome(
  { outcome, error }: EndingSummary,
  repeated: RepeatedFlags,
): Pick<RunRecord, 'outcome' | 'error'> {
  return {
    // Only `rotate resume --all` has other outcomes than the record: `blocked` and `up-to-date`.
    outcome: recordedOutcome.catch(outcome === 'blocked' ? 'partial' : 'done').parse(outcome),
    error: error && {
      code: error.code,
      message: error.message,
      remedy: printedStep(error.remedy, repeated),
    },
  }
}

function recordFamily(
  ending: Ending | ChangeResult | Recovery,
  startedAt: string,
  repeated: RepeatedFlags,
): FamilyRecord {
  return {
    family: ending.family,
    ...recordOutcome(ending, repeated),
    regions: regionsIn(ending).map((region) =>
      measure({ ...region, wasCold: region.hsms === 0 || region.started === true }, startedAt),
    ),
    findings: ending.findings.map(({ code, severity, region, message, remedy }) => ({
      code,
      severity,
      region,
      message: String(message),
      remedy: printedStep(remedy, repeated),
    })),
  }
}

/** Returns the Regions as a run has checked them, or else as its change has left them. */
function regionsIn(ending: Ending | ChangeResult | Recovery): readonly RecoveredRegion[] {
  if ('regions' in ending)
    return ending.regions.length === 0 && ending.change ? regionsIn(ending.change) : ending.regions
  if (!('status' in ending) || !ending.changed) return []
  const { status } = ending
  return status.regions
    .filter(({ state }) => state !== 'skipped')
    .map(({ region, state, condition, clusters }) => ({
      region,
      works: CONDITIONS[condition].works,
      hsms: state === 'unknown' ? null : clusters.flatMap(({ hsms }) => hsms).length,
      keys: null,
      workedAt: null,
      backupAt: null,
    }))
}

/**
 * Adds a run to a drill's record, or starts a new record if `record` is null. It replaces what the same
 * run has stored while it was unfinished.
 */
export function addRun(record: DrillRecord | null, run: RunRecord): DrillRecord {
  const earlier = (record === null ? [] : [...record.earlier, lastRunOf(record)]).filter(
    ({ outcome, host, startedAt }) =>
      outcome !== 'unfinished' || host !== run.host || startedAt !== run.startedAt,
  )
  const runs = runsOfDrill({ ...run, earlier })
  const summary = [...groupBy(resultsOf(runs), ({ family }) => family)].map(([family, its]) =>
    summarize(family, its),
  )
  return { format: RECORD_FORMAT, ...run, summary, auditLog: auditLogCommands(runs), earlier }
}

/**
 * Returns the runs that belong to the same drill as the last run: those with the same `reason` and
 * the same value of `simulated`. Dry runs never count. A failover of a family that has completed its
 * failback begins a new drill, so that a file which is used again doesn't mix two outages.
 */
export function runsOfDrill(last: RunRecord & Pick<DrillRecord, 'earlier'>): RunRecord[] {
  let runs: RunRecord[] = []
  for (const run of [...last.earlier, last]) {
    if (run.reason !== last.reason || run.simulated !== last.simulated || run.dryRun) continue
    const isAfterFailback = resultsOf(runs).some(
      ({ command, outcome, family }) =>
        command === 'failback' &&
        outcome === 'done' &&
        run.families.some((one) => one.family === family),
    )
    runs = run.command === 'failover' && isAfterFailback ? [run] : [...runs, run]
  }
  return runs
}

/**
 * Each HSM sends its logins and changes to CloudWatch Logs, where lockstep can't edit them.
 * Source: AWS CloudHSM User Guide, `understand-audit-logs`.
 */
function auditLogCommands(runs: readonly RunRecord[]): string[] {
  const start = Date.parse(runs[0]?.startedAt ?? '') - MARGIN_MS
  const end = Date.parse(runs.at(-1)?.endedAt ?? '') + MARGIN_MS
  const commands = runs
    .flatMap(({ clusters }) => clusters)
    .filter(({ region, clusterId }) => isRegionName(region) && isClusterId(clusterId))
    .map(
      ({ region, clusterId }) =>
        `aws logs filter-log-events --region ${region} --log-group-name /aws/cloudhsm/${clusterId} --start-time ${start} --end-time ${end}`,
    )
  return [...new Set(commands)]
}

function lastRunOf(record: DrillRecord): RunRecord {
  const {
    format: _format,
    summary: _summary,
    auditLog: _auditLog,
    earlier: _earlier,
    ...run
  } = record
  return run
}

/** A family's result, with the command and the start of its run. */
type FamilyRun = FamilyRecord & Pick<RunRecord, 'command' | 'startedAt'>

/**
 * Lists the results of all families, in the order of the runs. A plan that was declined before anything
 * was checked doesn't replace an earlier result of the same command.
 */
export function resultsOf(runs: readonly RunRecord[]): FamilyRun[] {
  const all = runs.flatMap(({ command, startedAt, families }) =>
    families.map((one) => ({ ...one, command, startedAt })),
  )
  return all.filter(
    ({ family, command, outcome, regions }, at) =>
      outcome !== 'declined' ||
      regions.length > 0 ||
      !all.slice(0, at).some((one) => one.family === family && one.command === command),
  )
}

/** @param results the family's results in the runs of the drill, oldest first */
function summarize(family: string, results: readonly FamilyRun[]): FamilySummary {
  const failovers = results.filter(({ command }) => command === 'failover')
  const failbacks = results.filter(({ command }) => command === 'failback')
  const measured = failovers.length > 0 ? failovers : failbacks
  const startedAt = measured[0]?.startedAt ?? ''
  const sightings = groupBy(
    measured.flatMap(({ command, outcome, regions }) => {
      // A failback that pauses ends before its check, so it knows which Regions work, but no times.
      const hasTimes = command !== 'failback' || outcome !== 'paused'
      return regions.map((region) => ({ ...region, hasTimes }))
    }),
    ({ region }) => region,
  )
  const regions = [...sightings.values()].map((seen) => {
    const first = seen.find(({ hasTimes }) => hasTimes) ?? seen[0]
    // A Region counts as recovered from the first run in which it worked and after which it kept
    // working.
    const recovered = seen
      .slice(seen.findLastIndex(({ works }) => !works) + 1)
      .find(({ hasTimes }) => hasTimes)
    // Take the backup's time from the first run. AWS makes a new backup when a cold cluster starts,
    // so later runs no longer show the backup that the cluster started from.
    const region = {
      ...(seen.at(-1) ?? first),
      workedAt: recovered?.workedAt ?? null,
      backupAt: first.backupAt,
      wasCold: first.wasCold,
    }
    return measure(region, startedAt)
  })
  const failback = failbacks.at(-1)?.outcome ?? null
  return { family, failover: failovers.at(-1)?.outcome ?? null, failback, regions }
}

function measure(
  recovered: Omit<MeasuredRegion, 'secondsUntilWorking' | 'backupAgeSeconds'>,
  startedAt: string,
): MeasuredRegion {
  const { region, works, hsms, wasCold, keys, workedAt, backupAt } = recovered
  return {
    region,
    works,
    hsms,
    wasCold,
    keys,
    workedAt,
    secondsUntilWorking: workedAt === null ? null : secondsBetween(startedAt, workedAt),
    backupAt,
    backupAgeSeconds: backupAt === null ? null : secondsBetween(backupAt, startedAt),
  }
}

/** Never returns less than 0, although a backup may have been made after the run started. */
function secondsBetween(earlier: string, later: string): number {
  return Math.max(0, Date.parse(later) - Date.parse(earlier)) / 1000
}
