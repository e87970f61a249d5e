// Builds the record of an outage from the results of its failovers and failbacks.

import { accountOf } from '../../aws/arn.js'
import { findCallers } from '../../aws/aws.js'
import { groupBy } from '../../core/collections.js'
import { withoutErrors } from '../../core/errors/errors.js'
import type { GlobalFlags } from '../../core/errors/global-flags.js'
import { serializeStep } from '../../core/errors/step.js'
import { isClusterId, isRegionName } from '../../core/ids.js'
import type { Skip } from '../../core/model/skip.js'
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
type RecordedEnding = CommandResult &
  Partial<Pick<FailbackResult, 'lost' | 'interrupted' | 'isOver' | 'keys' | 'regions'>>

/** The AWS identities that a run uses for a family: an ARN, or `unknown`, for each Region. */
export interface CallerIdentities {
  readonly arns: readonly string[]
  /** For each Region that has a `role-arn`, the person or job that has assumed it. */
  readonly behindRoles: readonly string[]
  readonly simulated: boolean
  /** The clusters that it may work on with these identities. */
  readonly clusters: RunRecord['clusters']
}

/** The audit log's time window is this much wider than the runs, since clocks differ. */
const MARGIN_MS = 60_000

/** Asks AWS who is signed in, in each Region that isn't lost or skipped. */
export async function identifyCaller(family: FamilyContext, skip: Skip): Promise<CallerIdentities> {
  const scopes = includedRegions(family.settings, skip).map((region) => family.scopeOf(region))
  const callers = await findCallers(family.aws, scopes)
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
  endings: readonly RecordedEnding[],
  globalFlags: GlobalFlags,
): IncidentRecord {
  const { startedAt } = earlier[0] ?? facts
  const known = withoutErrors(callers.map(({ result }) => result))
  const arns = known.flatMap((caller) => caller.arns)
  const by = [...new Set([...known.flatMap(({ behindRoles }) => behindRoles), ...arns])].filter(
    accountOf,
  )
  const run = {
    ...recordOutcome(aggregateResults(endings), globalFlags),
    by,
    accounts: [...new Set(arns.flatMap((arn) => accountOf(arn) ?? []))],
    simulated: known.some(({ simulated }) => simulated),
    ...facts,
    clusters: known.flatMap(({ clusters }) => clusters),
    families: endings.map((ending) => recordFamily(ending, startedAt, globalFlags)),
  }
  return { format: RECORD_FORMAT, ...run, auditLog: auditLogCommands([...earlier, run]), earlier }
}

/** Returns the record of a run that is still at work, which stays if the run is killed. */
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
  const all = groupBy(
    runs.flatMap(({ families }) => families),
    ({ family }) => family,
  )
  return new Map(
    [...all].filter(([, results]) =>
      results.some(({ lost, outcome }) => lost.length > 0 || !hasSucceeded(outcome)),
    ),
  )
}

/** Tells whether a run has done all that there was to do. */
export function hasSucceeded(outcome: RunRecord['outcome']): boolean {
  return outcome === 'done' || outcome === 'up-to-date'
}

/**
 * Returns those of these families whose outage has ended in the record. Once every outage in it has
 * ended, it's closed to other families too.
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
  ending: RecordedEnding,
  startedAt: string,
  globalFlags: GlobalFlags,
): FamilyRecord {
  const { lost = [], interrupted = null, isOver = false, keys = [], regions = [] } = ending
  return {
    family: ending.family,
    ...recordOutcome(ending, globalFlags),
    lost: [...lost],
    interrupted,
    isOver,
    keys: keys.map(({ label, reference, to, result }) => ({ label, reference, to, result })),
    regions: regions.map((region) => measure(region, startedAt)),
    findings: ending.findings.map(({ code, severity, region, message, remedy }) => ({
      code,
      severity,
      region,
      message: String(message),
      remedy: serializeStep(remedy, globalFlags),
    })),
    next: serializeStep(ending.next, globalFlags),
  }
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

function measure(recovered: RecoveredRegion, startedAt: string): RegionRecord {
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

/** Never returns less than 0, although a backup may have been made after the run started. */
function secondsBetween(earlier: string, later: string): number {
  return Math.max(0, Date.parse(later) - Date.parse(earlier)) / 1000
}
