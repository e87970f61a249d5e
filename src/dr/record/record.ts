// Builds the record of an outage from the results of its failovers and failbacks.

import { accountOf } from '../../aws/arn.js'
import { fetchCallers } from '../../aws/aws.js'
import { groupBy } from '../../core/collections.js'
import { withoutErrors } from '../../core/errors/errors.js'
import { isClusterId, isRegionName } from '../../core/ids.js'
import type { Skip } from '../../core/model/skip.js'
import type { GlobalFlags } from '../../core/steps/global-flags.js'
import { serializeStep } from '../../core/steps/step.js'
import type { FamilyOutcome } from '../../family/context/families.js'
import type { FamilyContext } from '../../family/context/family.js'
import type { CommandResult, ResultSummary } from '../../family/results/command-result.js'
import { aggregateResults } from '../../family/results/command-result.js'
import { includedRegions } from '../../family/settings/skip.js'
import type { FailbackResult } from '../failback/failback.js'
import type { RecoveredRegion } from '../recovery.js'
import {
  type FamilyRecord,
  type IncidentRecord,
  RECORD_FORMAT,
  type RegionRecord,
  type RunRecord,
  recordedOutcome,
} from './record-schema.js'

/** What a command knows about its own run. */
type CommandFacts = Omit<
  RunRecord,
  'outcome' | 'error' | 'by' | 'accounts' | 'simulated' | 'clusters' | 'families'
>

/** A family's result. After an error, it has none of the details. */
export type RecordableResult = CommandResult &
  Partial<Pick<FailbackResult, 'lost' | 'givenUp' | 'interrupted' | 'isOver' | 'keys' | 'regions'>>

/** The AWS identities that a run uses for a family: an ARN, or `unknown`, for each Region. */
export interface CallerIdentities {
  readonly arns: readonly string[]
  /** For each Region that has a `role-arn`, the person or job that has assumed it. */
  readonly behindRoles: readonly string[]
  readonly simulated: boolean
  /** The clusters that it may work on with these identities. */
  readonly clusters: RunRecord['clusters']
}

/** How far the audit log's time window extends before and after the runs, since clocks differ. */
const AUDIT_LOG_MARGIN_MS = 60_000

/** Asks AWS who is signed in, in each Region that isn't lost or skipped. */
export async function identifyCaller(family: FamilyContext, skip: Skip): Promise<CallerIdentities> {
  const scopes = includedRegions(family.settings, skip).map((region) => family.scopeOf(region))
  const callers = await fetchCallers(family.aws, scopes)
  const arns = callers.map(({ arn }) => arn)
  const behindRoles = callers.flatMap(({ behindRole }) => behindRole ?? [])
  const clusters = family.settings.members
    .filter(({ region }) => !skip.regions.includes(region))
    .map(({ region, clusterId }) => ({ region, clusterId }))
  const simulated = await family.aws.isSimulated(family.settings.members[0])
  return { arns, behindRoles, clusters, simulated }
}

/**
 * Returns the record of a run.
 * @param earlier the runs that are already in the file, oldest first
 */
export function recordRun(
  earlier: RunRecord[],
  facts: CommandFacts,
  callers: readonly FamilyOutcome<CallerIdentities>[],
  results: readonly RecordableResult[],
  globalFlags: GlobalFlags,
): IncidentRecord {
  const { startedAt } = earlier[0] ?? facts
  const identities = withoutErrors(callers.map(({ result }) => result))
  const arns = identities.flatMap((caller) => caller.arns)
  const by = [
    ...new Set([...identities.flatMap(({ behindRoles }) => behindRoles), ...arns]),
  ].filter(accountOf)
  const run = {
    ...recordOutcome(aggregateResults(results), globalFlags),
    by,
    accounts: [...new Set(arns.flatMap((arn) => accountOf(arn) ?? []))],
    simulated: identities.some(({ simulated }) => simulated),
    ...facts,
    clusters: identities.flatMap(({ clusters }) => clusters),
    families: results.map((result) => recordFamily(result, startedAt, globalFlags)),
  }
  return { format: RECORD_FORMAT, ...run, auditLog: auditLogCommands([...earlier, run]), earlier }
}

/**
 * Returns the record of a run that is still in progress. It stays in the file if the run is killed.
 */
export function asUnfinished(run: IncidentRecord): IncidentRecord {
  const outcome = 'unfinished'
  return { ...run, outcome, families: run.families.map((family) => ({ ...family, outcome })) }
}

/** Returns all runs of a record, oldest first. */
export function runsOf(record: IncidentRecord): RunRecord[] {
  const { format: _format, auditLog: _auditLog, earlier, ...last } = record
  return [...earlier, last]
}

/** Returns the results of each family that has lost a Region or had trouble, oldest first. */
export function resultsByFamily(runs: readonly RunRecord[]): Map<string, readonly FamilyRecord[]> {
  const byFamily = groupBy(
    runs.flatMap(({ families }) => families),
    ({ family }) => family,
  )
  return new Map(
    [...byFamily].filter(([, results]) =>
      results.some(({ lost, outcome }) => lost.length > 0 || !hasSucceeded(outcome)),
    ),
  )
}

/** Returns each family's result in each failover, oldest first. */
export function failoverResults(runs: readonly RunRecord[]): FamilyRecord[] {
  return runs.flatMap(({ command, families }) => (command === 'failover' ? families : []))
}

/** Tells whether a result is that of a failback that has ended an outage, or has found its end. */
export function hasEndedOutage({ isOver, lost }: FamilyRecord): boolean {
  return isOver && lost.length > 0
}

/** Tells whether a run has done all that there was to do. */
export function hasSucceeded(outcome: RunRecord['outcome']): boolean {
  return outcome === 'done' || outcome === 'up-to-date'
}

/**
 * Returns those of these families for which a record is closed, because their outage in it has
 * ended. Once every outage in the record has ended, it is closed for all families.
 */
export function closedFamilies(runs: readonly RunRecord[], names: readonly string[]): string[] {
  const results = resultsByFamily(runs)
  const ended = [...results.keys()].filter((name) =>
    results.get(name)?.some(({ isOver }) => isOver),
  )
  const hasEnded = ended.length > 0 && ended.length === results.size
  return names.filter((name) => hasEnded || ended.includes(name))
}

function recordOutcome(
  { outcome, error }: ResultSummary,
  globalFlags: GlobalFlags,
): Pick<RunRecord, 'outcome' | 'error'> {
  return {
    outcome: recordedOutcome.parse(outcome),
    error: error && {
      code: error.code,
      message: error.message,
      remedy: serializeStep(error.remedy, globalFlags),
    },
  }
}

function recordFamily(
  result: RecordableResult,
  startedAt: string,
  globalFlags: GlobalFlags,
): FamilyRecord {
  const { lost = [], interrupted = null, isOver = false, keys = [], regions = [] } = result
  return {
    family: result.family,
    ...recordOutcome(result, globalFlags),
    lost: [...lost],
    givenUp: [...(result.givenUp ?? [])],
    interrupted,
    isOver,
    keys: keys.map(({ label, reference, to, result }) => ({ label, reference, to, result })),
    regions: regions.map((region) => recordRegion(region, startedAt)),
    findings: result.findings.map(({ code, severity, region, message, remedy, topic }) => ({
      code,
      severity,
      region,
      message: String(message),
      remedy: serializeStep(remedy, globalFlags),
      ...(topic && { topic }),
    })),
    next: serializeStep(result.next, globalFlags),
  }
}

/**
 * Returns, for each cluster, AWS's command that shows its audit log for the time of these runs.
 * Each HSM sends its logins and changes to CloudWatch Logs, where lockstep can't edit them.
 * Source: AWS CloudHSM User Guide, `understand-audit-logs`.
 */
function auditLogCommands(runs: readonly RunRecord[]): string[] {
  const start = Date.parse(runs[0]?.startedAt ?? '') - AUDIT_LOG_MARGIN_MS
  const end = Date.parse(runs.at(-1)?.endedAt ?? '') + AUDIT_LOG_MARGIN_MS
  const commands = runs
    .flatMap(({ clusters }) => clusters)
    .filter(({ region, clusterId }) => isRegionName(region) && isClusterId(clusterId))
    .map(
      ({ region, clusterId }) =>
        `aws logs filter-log-events --region ${region} --log-group-name /aws/cloudhsm/${clusterId} --start-time ${start} --end-time ${end}`,
    )
  return [...new Set(commands)]
}

function recordRegion(recovered: RecoveredRegion, startedAt: string): RegionRecord {
  const { region, works, hsms, started, keys, workedAt, backupAt } = recovered
  return {
    region,
    works,
    hsms,
    wasCold: hsms === 0 || started === true,
    keys,
    workedAt,
    secondsUntilWorking: workedAt === null ? null : secondsBetween(startedAt, workedAt),
    backupAt,
    backupAgeSeconds: backupAt === null ? null : secondsBetween(backupAt, startedAt),
  }
}

/**
 * Returns the seconds between two times, but at least 0, since a backup may have been made after
 * the run started.
 */
function secondsBetween(earlier: string, later: string): number {
  return Math.max(0, Date.parse(later) - Date.parse(earlier)) / 1000
}
