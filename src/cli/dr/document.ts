import type { RegionCheck } from '../../check/result.js'
import type { FamilyCheck } from '../../check/verdict.js'
import type { Problem } from '../../common/problems/problem.js'
import { firstLine, formatList, formatTime } from '../../common/text.js'
import { isRecovered, type RecoveryPlan, type RecoveryResult } from '../../dr/recovery.js'
import type { Summary } from '../../rotation/history/summary.js'
import { advise, errorOf } from '../advice/advise.js'
import { messageOf } from '../catalog/catalog.js'
import { toFailBack } from '../catalog/dr-advice.js'
import { step } from '../catalog/row.js'
import { checkedFamily } from '../check/checked-family.js'
import { adviseColdStart } from '../check/cold.js'
import type { CheckedFamily } from '../check/document.js'
import type { Called } from '../check/row.js'
import { backupLegend, findingLines, regionLines } from '../check/table.js'
import { formatCommand, typedValues } from '../command-line.js'
import { type ErrorReport, type NextStep, renderError, renderNext } from '../error-report.js'
import { EXIT, type ExitCode } from '../exit-codes.js'
import { marks, paint } from '../terminal/style.js'
import { TITLES } from './plan-view.js'

/** The JSON of `dr failover` and `dr failback`. */
export interface RecoveryDocument extends Pick<RecoveryResult, 'outcome' | 'tasks'> {
  readonly schemaVersion: 1
  readonly family: string | null
  readonly plan: Omit<RecoveryPlan, 'before'>
  /** The Regions in which the last check has logged in, and found nothing wrong. */
  readonly ready: readonly string[]
  /** The IDs of its rollbacks and repairs, for `lockstep report`. */
  readonly rotations: readonly string[]
  /** As in `lockstep check`. */
  readonly check: CheckedFamily | null
  /** What to do besides what `error` and the findings say. */
  readonly next: readonly NextStep[]
  readonly error: ErrorReport | null
}

/** Words the result of a failover or a failback. */
export const recoveryDocument = (result: RecoveryResult, called: Called): RecoveryDocument => {
  const { outcome, tasks, runs, check } = result
  const { before: _before, ...plan } = result.plan
  return {
    schemaVersion: 1,
    family: called.line.family,
    outcome,
    plan,
    tasks,
    ready: check === null ? [] : readyIn(check),
    rotations: runs.filter((run) => run.outcome !== 'refused').map(({ rotationId }) => rotationId),
    check: check && checkedFamily(check, {}, asCheck(called)),
    next: [
      ...stepsAfterFailback(result, called),
      ...(check !== null && plan.lost.length > 0 ? stepsWhileLost(check, called) : []),
    ],
    error: errorIn(result, called),
  }
}

/** A failover exits with 6 while a cluster is cold, since applications can't move there yet. */
export const exitCodeOfRecovery = ({
  outcome,
  plan,
  problems,
  check,
}: RecoveryResult): ExitCode => {
  if (outcome === 'planned') return EXIT.done
  if (check === null) return EXIT.paused
  const isDone =
    plan.lost.length === 0
      ? check.state === 'ready'
      : isRecovered(check) && check.regions.every(({ cold }) => cold.length === 0)
  return isDone && problems.length === 0 && newerRegions(plan).length === 0
    ? EXIT.done
    : EXIT.issues
}

/** The Regions in which a check has logged in, and found nothing wrong. */
export const readyIn = ({ regions }: Pick<FamilyCheck, 'regions'>): readonly string[] =>
  regions.filter(({ state }) => state === 'ready').map(({ region }) => region)

/** A finding's repair must not skip what this run has skipped. */
const asCheck = ({ line, settings }: Called): Called => ({
  settings,
  line: { ...line, flags: line.flags.filter(({ name }) => name !== 'skip' && name !== 'retry') },
})

const again = ({ line }: Called): string => formatCommand(line, line.command, { retry: false })

const firstError = (problem: Problem, run: Summary | undefined, called: Called): ErrorReport => {
  const { line } = called
  if (problem.code !== 'INTERRUPTED') return (run && advise(run, line)) ?? errorOf(problem, line)
  // A run that hasn't begun would say that nothing has changed, although earlier tasks are done.
  const error = errorOf({ code: 'INTERRUPTED' }, line)
  const alternatives = (run && advise(run, line))?.next.slice(1) ?? []
  return { ...error, next: [step('Continue, on any host', again(called)), ...alternatives] }
}

const downtimeOf = (run: Summary | undefined, { settings }: Called): readonly string[] =>
  settings.beforeChange && run?.outcome === 'paused' && !run.ofAdmin && run.downtime.length > 0
    ? ['If --before-change has stopped applications, they stay stopped until you continue.']
    : []

const errorIn = (
  { problems: [problem, ...others], runs }: RecoveryResult,
  called: Called,
): ErrorReport | null => {
  if (problem === undefined) return null
  const run = runs.find(({ problems }) => problems[0] === problem)
  const first = firstError(problem, run, called)
  const also = others
    .filter((other) => !run?.problems.includes(other))
    .map((other) => `Also: ${firstLine(messageOf(other))}`)
  const error = {
    ...first,
    message: [first.message, ...new Set(also), ...downtimeOf(run, called)].join('\n'),
  }
  if (error.next.some(({ command }) => command?.startsWith(`lockstep ${called.line.command} `)))
    return error
  return { ...error, next: [...error.next, step('Then continue', again(called))] }
}

const coldSteps = ({ regions }: FamilyCheck, called: Called): readonly NextStep[] => {
  const cold = regions.flatMap((region) => region.cold)
  if (cold.length === 0) return []
  return [
    ...cold.flatMap((cluster) => [
      step(`${cluster.clusterId} (${cluster.region}) is cold. If you need it, start it.`),
      ...adviseColdStart(cluster),
    ]),
    step('Before applications log in there, run', again(called)),
  ]
}

/** After a second loss, the Region of the first may be the best one that is left. */
const stepsToTakeBack = ({ findings }: FamilyCheck, called: Called): readonly NextStep[] => {
  const lost = findings.flatMap(({ region, ...finding }) =>
    finding.code === 'REGION_LOST' && region !== null ? [{ region, answers: finding.answers }] : [],
  )
  const named = typedValues(called.line, 'lost')
  const back = lost.filter(({ region, answers }) => answers && !named.includes(region))
  if (back.length === 0) return []
  const rest = lost.filter((one) => !back.includes(one)).map(({ region }) => region)
  const text = `AWS answers again in ${formatList(back.map(({ region }) => region))}. To work there now`
  return [toFailBack(text, called, rest)]
}

const stepsWhileLost = (check: FamilyCheck, called: Called): readonly NextStep[] => [
  ...stepsToTakeBack(check, called),
  ...coldSteps(check, called),
  toFailBack('When every Region answers again, and before its applications start', called),
]

const newerRegions = ({ secrets }: Pick<RecoveryPlan, 'secrets'>): readonly string[] => [
  ...new Set(secrets.flatMap(({ newerIn }) => newerIn)),
]

/** The password that is back may have been replaced because it had leaked. */
const stepsAfterFailback = ({ plan }: RecoveryResult, { line }: Called): readonly NextStep[] => {
  const newer = newerRegions(plan)
  if (newer.length === 0) return []
  const text = `The failback replaces a newer secret in ${formatList(newer)} by an older one. Afterward, rotate`
  return [
    step(text, formatCommand(line, 'rotate start', { retry: false, 'discard-pending': false })),
  ]
}

/** The result in one line, without a period. */
export const headlineOfRecovery = ({ family, plan, check }: RecoveryDocument): string => {
  if (check === null) return `The ${plan.action} of ${family} has stopped`
  const done = plan.action === 'failover' ? 'has failed over' : 'has failed back'
  const hasChanged = plan.tasks.includes('primary')
  return `${family} ${hasChanged ? done : 'needed no failback'}: ${formatReady(check.regions)}`
}

const formatReady = (regions: readonly RegionCheck[]): string => {
  const ready = readyIn({ regions })
  if (ready.length > 0) return `${formatList(ready)} ${ready.length === 1 ? 'is' : 'are'} ready`
  const working = regions.filter(hasLoggedIn).map(({ region }) => region)
  return working.length > 0 ? `${formatList(working)} accepted a login` : 'no Region is ready yet'
}

const hasLoggedIn = ({ login }: RegionCheck): boolean => login === 'accepted'

/** A sentence for each Region that is neither ready nor lost. */
const describeOthers = (regions: readonly RegionCheck[]): readonly string[] =>
  regions.flatMap((seen) => {
    const { region, state, hsms } = seen
    if (state === 'ready' || state === 'lost') return []
    if (state === 'cold') return `${region} is cold.`
    if (hasLoggedIn(seen) && hsms !== null && hsms.answered < hsms.listed)
      return `You can use ${region}, but only ${hsms.answered} of its ${hsms.listed} HSMs answered.`
    return state === 'unknown' ? `Can't tell whether ${region} is ready.` : `${region} isn't ready.`
  })

const markOf = (regions: readonly RegionCheck[], isClean: boolean): string => {
  if (!regions.some(hasLoggedIn)) return marks().failed
  return isClean ? marks().ok : paint('warning', '!')
}

const verdictOf = (document: RecoveryDocument, isClean: boolean): readonly string[] => {
  const { check, error, plan, tasks } = document
  const headline = `${markOf(check?.regions ?? [], isClean)} ${headlineOfRecovery(document)}`
  if (check === null) {
    const left = plan.tasks.slice(tasks.filter(({ outcome }) => outcome !== 'stopped').length)
    return [headline, `  Still to do: ${left.map((name) => TITLES[name]).join(', ')}`]
  }
  const remarks = [...describeOthers(check.regions)]
  if (error !== null) remarks.push(`The ${plan.action} isn't complete: see the error above.`)
  else if (!isClean) remarks.push(`The ${plan.action} is done. See above for what else needs you.`)
  return [headline, ...remarks.map((remark) => `  ${remark}`)]
}

/** The result for people. The verdict comes last, where it stays on the screen. */
export const renderRecovery = (document: RecoveryDocument, called: Called): string => {
  const { check, error, next, plan } = document
  const findings = (check?.findings ?? []).filter(
    ({ code }) => code !== 'REGION_LOST' && code !== error?.code,
  )
  const isClean =
    error === null &&
    newerRegions(plan).length === 0 &&
    findings.every(({ severity }) => severity === 'warning')
  const sections = [
    check ? [...regionLines(check.regions), ...backupLegend(check.regions)] : [],
    renderNext(next),
    check ? findingLines({ ...check, findings }, { line: called.line, verbose: false }) : [],
    error ? [renderError(error)] : [],
    verdictOf(document, isClean),
  ]
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

/** What a failover says before it waits for late commands. */
export const renderEarlyCheck = (
  check: FamilyCheck,
  until: string,
  isUnconfirmed: boolean,
  called: Called,
): string => {
  const { regions } = check
  const isReady = readyIn(check).length > 0
  const waits = isUnconfirmed
    ? `An earlier command may still arrive until ${formatTime(until)}. Then lockstep verifies the password again${called.settings.afterChange ? ", and only then runs --after-change. If applications can't wait, start them by hand" : ''}.`
    : `The repair waits until ${formatTime(until)}, because an earlier command may still arrive.`
  return [
    ...(regions.some(hasLoggedIn) ? [] : renderNext(coldSteps(check, called))),
    `${markOf(regions, isReady)} ${formatReady(regions)}${isReady ? ': a login with the current password succeeded' : ''}`,
    ...describeOthers(regions).map((remark) => `  ${remark}`),
    waits,
  ].join('\n')
}
