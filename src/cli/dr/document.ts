import type { FamilyCheck } from '../../check/verdict.js'
import type { Problem } from '../../common/problems/problem.js'
import { firstLine, formatList, formatTime } from '../../common/text.js'
import {
  isRecovered,
  type RecoveryEvent,
  type RecoveryPlan,
  type RecoveryResult,
} from '../../dr/result.js'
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
import { listClusters } from '../check/target-words.js'
import { formatCommand, typedValues } from '../command-line.js'
import { type ErrorReport, type NextStep, renderError, renderNext } from '../error-report.js'
import { EXIT, type ExitCode } from '../exit-codes.js'
import { TITLES } from './plan-view.js'
import { describeOthers, formatUsable, markOf, type UsableRegions, usableIn } from './verdict.js'

/** The JSON of `dr failover` and `dr failback`. */
export interface RecoveryDocument extends Pick<RecoveryResult, 'outcome' | 'tasks'>, UsableRegions {
  readonly schemaVersion: 1
  readonly family: string | null
  readonly plan: Omit<RecoveryPlan, 'before'>
  /** The IDs of its rollbacks and of the users' repairs, for `lockstep report`. */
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
    ...usableIn(check?.regions ?? [], runs.at(-1) ?? null),
    rotations: runs.filter((run) => run.outcome !== 'refused').map(({ rotationId }) => rotationId),
    check: check && checkedFamily(check, {}, asCheck(called)),
    next: [
      ...runs
        .filter((run) => run.outcome === 'rolled-back' && !run.repair)
        .map(({ rotationId }) =>
          step(
            `Rotation ${rotationId} was rolled back. If you gave an application its new password, give it the store's current one again.`,
          ),
        ),
      ...stepsAfterFailback(result, called),
      ...(check !== null && plan.returning.length > 0 ? [toCompareKeys(called)] : []),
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
  const awaitsCold = plan.action === 'failover' && check.regions.some(({ cold }) => cold.length > 0)
  const isDone =
    plan.lost.length === 0 ? check.state === 'ready' : isRecovered(check) && !awaitsCold
  return isDone && problems.length === 0 && newerRegions(plan).length === 0
    ? EXIT.done
    : EXIT.issues
}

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

/** The rest of that cluster may be all that is left. */
const stepsToNameHsm = (problem: Problem, called: Called): readonly NextStep[] => {
  const isUnnamed = problem.code === 'HSM_NOT_RESPONDING' && problem.where.hsmIds.length === 0
  if (!isUnnamed || called.line.command !== 'dr failover') return []
  return [
    step(
      'If you know which HSM is silent, add --skip with its ID. To list them',
      listClusters(problem.where, called),
    ),
  ]
}

const downtimeOf = (run: Summary | undefined, { settings }: Called): readonly string[] =>
  settings.beforeChange &&
  run?.outcome === 'paused' &&
  !run.ofAdmin &&
  (!run.repair || run.downtime.length > 0)
    ? ['If --before-change has stopped applications, they stay stopped until you continue.']
    : []

const errorIn = (
  { problems: [problem, ...others], runs }: RecoveryResult,
  called: Called,
): ErrorReport | null => {
  if (problem === undefined) return null
  const run = runs.findLast(({ problems }) => problems[0]?.code === problem.code)
  const first = firstError(problem, run, called)
  const also = others
    .filter((other) => !run?.problems.includes(other))
    .map((other) =>
      problem.code === 'INTERRUPTED' && other.code === 'COPY_DETACHED'
        ? `Until you continue, a secret in ${other.region} may be missing or outdated.`
        : `Also: ${firstLine(messageOf(other))}`,
    )
  const error = {
    ...first,
    next: [...first.next, ...stepsToNameHsm(problem, called)],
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
      step(
        `${cluster.clusterId} (${cluster.region}) is cold. If you need it, start it: by your runbook, or like this.`,
      ),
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
  toFailBack(
    'When every Region answers again, and before applications start in a lost one',
    called,
  ),
]

const newerRegions = ({ secrets }: Pick<RecoveryPlan, 'secrets'>): readonly string[] => [
  ...new Set(secrets.flatMap(({ newerIn }) => newerIn)),
]

const toCompareKeys = (called: Called): NextStep =>
  step(
    'Before you move traffic back, compare the keys (needs CloudHSM CLI)',
    formatCommand(asCheck(called).line, 'check', { keys: true }),
  )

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
export const headlineOfRecovery = (document: RecoveryDocument): string => {
  const { family, plan, check } = document
  if (check === null) return `The ${plan.action} of ${family} has stopped`
  const done = plan.action === 'failover' ? 'has failed over' : 'has failed back'
  const hasChanged = plan.tasks.includes('primary')
  return `${family} ${hasChanged ? done : 'needed no failback'}: ${formatUsable(document)}`
}

const verdictOf = (document: RecoveryDocument, isClean: boolean): readonly string[] => {
  const { check, error, plan, tasks } = document
  const headline = `${markOf(document, isClean)} ${headlineOfRecovery(document)}`
  if (check === null) {
    const left = plan.tasks.slice(tasks.filter(({ outcome }) => outcome !== 'stopped').length)
    return [headline, `  Still to do: ${left.map((name) => TITLES[name]).join(', ')}`]
  }
  const lines = [headline, ...describeOthers(check.regions, document)]
  if (error !== null) return [...lines, `  The ${plan.action} isn't complete: see the error above.`]
  return isClean
    ? lines
    : [...lines, `  The ${plan.action} is done. What else to fix is listed above.`]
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

const STILL_STOPPED = [
  'Applications that --before-change has stopped are still stopped.',
  'You can start them by hand. If that command arrives, their logins fail until then.',
]

/** What a failover says before it waits for late commands. */
export const renderEarlyCheck = (
  { check, until, isUnconfirmed }: Extract<RecoveryEvent, { type: 'early-check' }>,
  usable: UsableRegions,
  called: Called,
): string => {
  const isReady = usable.ready.length > 0
  const waits = isUnconfirmed
    ? `An earlier command may still arrive until ${formatTime(until)}. Then lockstep verifies the password again${called.settings.afterChange ? ', and only then runs --after-change' : ''}.`
    : `The repair waits until ${formatTime(until)}, because an earlier command may still arrive.`
  return [
    ...(isReady ? [] : renderNext(coldSteps(check, called))),
    `${markOf(usable, true)} ${formatUsable(usable)}${isReady ? ': a login with the current password succeeded' : ''}`,
    ...describeOthers(check.regions, usable),
    waits,
    ...(isUnconfirmed && called.settings.beforeChange ? STILL_STOPPED : []),
  ].join('\n')
}
