import stringWidth from 'fast-string-width'
import { groupBy } from '../../common/group-by.js'
import { formatUsers } from '../../common/hsm-user.js'
import type { HsmId } from '../../common/ids.js'
import {
  counted,
  cutShort,
  formatDay,
  formatDuration,
  formatMinute,
  formatTime,
} from '../../common/text.js'
import type { Settings } from '../../family/settings.js'
import { formatPasswordState, stateByEnding } from '../../report/user-groups.js'
import type { HsmUserRow, Summary } from '../../rotation/history/summary.js'
import { changingUsers, formatRotation } from '../../rotation/record/alternate.js'
import { exceptCold } from '../../rotation/record/cold.js'
import { skippedIn } from '../../rotation/record/skips.js'
import { advise, type RotationDocument } from '../advice/advise.js'
import { adviseApplications } from '../advice/applications.js'
import { step } from '../catalog/row.js'
import { Situation } from '../catalog/situation.js'
import type { CommandLine } from '../command-line.js'
import { type ErrorReport, type NextStep, renderError, renderNext } from '../error-report.js'
import { columns, marks, paint, widthOf } from '../terminal/style.js'

/** For a command that didn't run the rotation, and so must date what it says. */
export interface Past {
  /** Sentences about the last run of an open rotation. */
  readonly lastRun: readonly string[]
}

interface RotationContext {
  readonly settings: Settings
  readonly line: CommandLine
  readonly verbose?: boolean
  /** The path of this host's journal, if it has one. */
  readonly journal?: string | undefined
  readonly past?: Past | undefined
}

/** How a rotation ended, or how far it got, and what to do next. */
export const renderRotation = (summary: Summary, context: RotationContext): string => {
  const { line, verbose = false, past } = context
  const advice = advise(summary, line, verbose)
  if (summary.outcome === 'refused' && advice !== null) return renderRefusal(summary, advice)

  const next = renderNext(advice?.next ?? nextWithoutProblem(summary, line))
  // If you want the old password back, advice to copy the new one would mislead.
  const wantsOld = advice?.code === 'ROLLBACK_TOO_LATE' && summary.outcome === 'completed'
  const needs = wantsOld ? [] : adviseApplications(summary, line, context.settings)
  const applications = renderNext(
    next.length === 0 ? new Situation(summary, line).complete(needs) : needs,
  )
  const mayBeStopped =
    summary.outcome === 'paused' && !summary.ofAdmin && context.settings.beforeChange
  return [
    ...headingOf(summary, advice, past !== undefined),
    ...(past?.lastRun ?? []),
    ...clusterPasswords(summary, { verbose, isPast: past !== undefined }, widthOf(process.stdout)),
    ...renderUnconfirmed(summary),
    ...(next.length > 0 ? ['', ...next] : []),
    ...(next.length > 0 && applications.length > 0 ? [''] : []),
    ...applications,
    ...(mayBeStopped ? renderStopped(summary, applications.length > 0) : []),
    ...(past === undefined ? [] : renderPresent(summary, line)),
    paint('detail', footerOf(summary, advice)),
    ...(verbose ? detailsOf(summary, context) : []),
  ].join('\n')
}

const renderUnconfirmed = ({ unconfirmed, step, direction }: Summary): readonly string[] => {
  if (unconfirmed === null) return []
  const { until } = unconfirmed
  const isOver = until !== null && Date.parse(until) <= Date.now()
  const when = until === null ? '' : ` until ${formatTime(until)}`
  const late = isOver ? 'may have arrived after the last login' : `may still arrive${when}`
  const password = direction === 'back' ? 'old' : 'new'
  const state =
    step === 'confirm'
      ? `The ${password} password was verified, but is not confirmed yet.`
      : 'What the HSMs have is not confirmed yet.'
  return [paint('warning', state), `An earlier command ${late}.`]
}

/** @param followsAdvice whether the lines before it have named the applications */
const renderStopped = (
  { repair, downtime }: Summary,
  followsAdvice: boolean,
): readonly string[] => {
  if (repair && downtime.length > 0)
    return ['Applications that --before-change stopped stay stopped until the repair ends.']
  if (repair || !followsAdvice) return []
  return ['If --before-change stopped them, they stay stopped until the rotation ends.']
}

const footerOf = ({ repair, rotationId }: Summary, advice: ErrorReport | null): string =>
  `${repair ? 'Repair' : 'Rotation'} ${rotationId}${advice === null ? '' : `, code ${advice.code}`}`

/** While a rotation is open, a check doesn't log in, and so it would add little. */
const renderPresent = (summary: Summary, line: CommandLine): readonly string[] =>
  summary.endedAt === null
    ? []
    : renderNext([step('To see how things are now', new Situation(summary, line).check())])

/** A rotation in one line, without color. */
export const headlineOfRotation = (rotation: RotationDocument): string => {
  const problem = rotation.error?.message.split('\n')[0]
  switch (rotation.outcome) {
    case 'planned':
      return 'Dry run: nothing changed.'
    case 'refused':
      return `Error: ${problem}`
    case 'running':
      return problem === undefined ? runningHeadline(rotation) : `Not finished: ${problem}`
    case 'paused': {
      const label = pausedLabel(rotation)
      return problem === undefined ? label : `${label}: ${problem}`
    }
    case 'rolled-back':
      return `The ${formatRotation(rotation)} was ${undoneOf(rotation)}${formatTook(rotation)}`
    case 'completed':
      return `${completedHeadline(rotation)}${formatTook(rotation)}`
  }
}

const undoneOf = ({ repair }: RotationDocument): string => (repair ? 'canceled' : 'rolled back')

const pausedLabel = ({ repair, direction }: RotationDocument): string => {
  if (repair) return 'Repair paused'
  return direction === 'back' ? 'Rollback paused' : 'Paused'
}

const formatTook = ({ startedAt, endedAt }: RotationDocument): string =>
  endedAt === null ? '' : ` (${formatDuration(Date.parse(endedAt) - Date.parse(startedAt))})`

const countsOf = ({ clusters, repair }: RotationDocument) => ({
  all: clusters.reduce((sum, { hsms }) => sum + hsms, 0),
  changed: clusters.reduce((sum, cluster) => sum + cluster.new, 0),
  password: repair ? 'current password' : 'new password',
})

const runningHeadline = (rotation: RotationDocument): string => {
  if (rotation.direction === 'forward') {
    const { all, changed, password } = countsOf(rotation)
    return `${rotation.repair ? 'Repairing' : 'Running'}: the ${password} is verified on ${changed} of ${counted(all, 'HSM')}`
  }
  if (rotation.repair) return 'Running: canceling the repair'
  if (rotation.alternate !== null) return `Running: switching back to ${rotation.alternate.from}`
  return `Running: restoring the old password of ${formatUsers(changingUsers(rotation))}`
}

const completedHeadline = (rotation: RotationDocument): string => {
  const clusters = exceptCold(rotation.clusters, rotation.cold)
  const { all, changed, password } = countsOf(rotation)
  const users = changingUsers(rotation)
  // A host that didn't do the work knows the outcome from the store, but saw no logins.
  if (changed === 0) return `The ${formatRotation(rotation)} is completed`
  const label = rotation.repair ? 'Repaired: ' : ''
  if (rotation.hsmUsers.some(({ clusterOnly }) => clusterOnly)) {
    const accepting = clusters.filter((cluster) => cluster.new > 0).length
    return `${label}${accepting} of ${counted(clusters.length, 'cluster')} accepted the ${password} of ${formatUsers(users)}`
  }
  const hasUnknown = clusters.some(({ hsms }) => hsms === 0)
  const hsms = formatChanged(changed, all, hasUnknown)
  return `${label}${formatUsers(users)} ${users.length === 1 ? 'has' : 'have'} the ${password} on ${hsms}`
}

const formatChanged = (changed: number, all: number, hasUnknown: boolean): string => {
  const hsms = counted(all, 'HSM')
  if (changed < all) return `${changed} of ${hsms}`
  // The HSMs of a skipped Region aren't known, so they're missing from the count.
  if (hasUnknown) return `${hsms}, but not on the skipped ones`
  return all === 1 ? hsms : `all ${hsms}`
}

const renderRefusal = (summary: Summary, advice: ErrorReport): string => {
  if (advice.code === 'DECLINED') return 'Canceled. Nothing changed.'
  // A write to the store may have taken effect although it got no answer.
  const unchanged = summary.step === 'preflight' ? 'Nothing changed.' : 'No HSM was changed.'
  return renderError({ ...advice, message: `${advice.message}\n${unchanged}` })
}

const datedHeadline = (rotation: RotationDocument): string => {
  const { outcome, endedAt } = rotation
  if (endedAt === null) return headlineOfRotation(rotation)
  const ended = outcome === 'completed' ? 'completed' : `was ${undoneOf(rotation)}`
  return `The ${formatRotation(rotation)} ${ended} on ${formatMinute(endedAt)}${formatTook(rotation)}`
}

const headingOf = (
  summary: Summary,
  advice: ErrorReport | null,
  isPast: boolean,
): readonly string[] => {
  const { outcome } = summary
  const rotation = { ...summary, error: advice }
  const headline =
    isPast && outcome !== 'refused' ? datedHeadline(rotation) : headlineOfRotation(rotation)
  const [problem, ...sentences] = advice?.message.split('\n') ?? []
  if (outcome !== 'completed' && outcome !== 'rolled-back')
    return [withColoredLabel(headline), ...sentences]
  if (problem === undefined) return [`${marks().ok} ${headline}`]
  if (advice?.code === 'ROLLBACK_TOO_LATE')
    return [withColoredLabel(`Too late: ${problem}`), ...sentences, headline]
  const undone = summary.repair ? 'Canceled' : 'Rolled back'
  const label = outcome === 'completed' ? 'Completed' : undone
  return [withColoredLabel(`${label} with issues: ${problem}`), ...sentences, headline]
}

const withColoredLabel = (headline: string): string =>
  headline.replace(/^[^:]+:/, (label) => paint('warning', label))

const nextWithoutProblem = (summary: Summary, line: CommandLine): readonly NextStep[] => {
  const situation = new Situation(summary, line)
  if (summary.outcome === 'running')
    return [step('Follow it', situation.onRotation('rotate status', { watch: true }))]
  return summary.outcome === 'paused'
    ? situation.complete([step('Continue', situation.retry())])
    : []
}

const detailsOf = (summary: Summary, { journal }: RotationContext): readonly string[] => {
  const { users, startedAt, endedAt } = summary
  const details = {
    Users: users.join(', '),
    Started: formatTime(startedAt),
    Ended: endedAt && formatTime(endedAt),
    Journal: journal ?? 'none on this host',
  }
  return Object.entries(details).flatMap(([label, value]) =>
    value === null ? [] : `${label.padEnd(9)}${value}`,
  )
}

type Cluster = Summary['clusters'][number]

const STYLES = {
  new: 'new',
  old: 'old',
  unchanged: 'old',
  missing: 'failed',
  unknown: 'unknown',
} as const

/** How the lines of the clusters read. */
interface Wording {
  readonly verbose: boolean
  /** Whether they have dates, and the past tense. */
  readonly isPast: boolean
}

/** One line for each cluster. Its HSMs follow if their passwords differ, or with `--verbose`. */
export const clusterPasswords = (
  summary: Summary,
  wording: Wording,
  width: number,
): readonly string[] => {
  const rows = summary.clusters.flatMap((cluster) => rowsOfCluster(summary, cluster, wording))
  const fits = (line: string) => stringWidth(line) <= width
  if (columns(rows).every(fits)) return columns(rows)
  // The number of HSMs is dropped first. Then the last column moves down in one piece.
  const narrow = columns(rows.map((row) => (typeof row === 'string' ? row : row.toSpliced(2, 1))))
  return narrow.map((line) => (fits(line) ? line : line.replace(/^(.*\S) {2,}/, '$1\n      ')))
}

const rowsOfCluster = (
  summary: Summary,
  { region, clusterId, hsms }: Cluster,
  { verbose, isPast }: Wording,
) => {
  if (summary.cold.includes(clusterId))
    return [[region, clusterId, 'no HSMs', isPast ? 'was cold' : 'cold']]
  const rows = summary.hsmUsers.filter((row) => row.clusterId === clusterId)
  const skipped = skippedIn(summary.skipped, clusterId)
  const rowsOf = (hsmId: HsmId) => rows.filter(({ hsmIds }) => hsmIds.includes(hsmId))
  const passwordOf = (hsmId: HsmId) =>
    formatPassword(summary, rowsOf(hsmId), {
      isSkipped: skipped.includes(null) || skipped.includes(hsmId),
      isPast,
    })
  const describe = (hsmIds: readonly HsmId[]) => {
    const silent = hsmIds.filter((hsmId) => rowsOf(hsmId).some(({ answers }) => answers === false))
    return [
      passwordOf(hsmIds[0] as HsmId),
      ...formatSilent(silent.length, hsmIds.length, isPast),
    ].join(', ')
  }

  const all = [...new Set(rows.flatMap(({ hsmIds }) => hsmIds))]
  if (all.length === 0) {
    const isEmpty = summary.skipped.some(
      (skip) => skip.clusterId === clusterId && skip.because?.reason === 'no-hsms',
    )
    const state = skipped.includes(null) ? 'skipped' : 'HSMs not known'
    return [[region, clusterId, '', paint('unknown', isEmpty ? 'no HSMs, skipped' : state)]]
  }
  const cluster = [region, clusterId, counted(hsms, 'HSM')]
  if (verbose)
    return [
      cluster,
      ...columns(all.map((hsmId) => [hsmId, describe([hsmId]), lastLogin(rowsOf(hsmId))])),
    ]
  const groups = [...groupBy(all, passwordOf).values()]
  if (groups.length === 1) return [[...cluster, describe(all)]]
  return [
    cluster,
    ...columns(groups.map((hsmIds) => [cutShort(hsmIds, ', ', 1), describe(hsmIds)])),
  ]
}

interface HsmWording {
  readonly isSkipped: boolean
  readonly isPast: boolean
}

/** @param rows one for each user of an HSM */
const formatPassword = (
  summary: Summary,
  rows: readonly HsmUserRow[],
  wording: HsmWording,
): string => {
  const byState = groupBy(rows, (row) => formatState(summary, row, wording))
  const usersOf = (some: readonly HsmUserRow[]) => formatUsers(some.map(({ user }) => user))
  const locked = rows.filter((row) => row.locked === true)
  return [
    ...[...byState].map(([state, some]) =>
      byState.size > 1 ? `${state} (${usersOf(some)})` : state,
    ),
    ...(locked.length > 0
      ? [paint('failed', rows.length > 1 ? `${usersOf(locked)} locked` : 'locked')]
      : []),
    ...(wording.isSkipped ? ['skipped'] : []),
  ].join(', ')
}

/** There is no need to name the password if only one is at stake. */
const saysOnlyLogin = ({ outcome, repair, clusters }: Summary, { state }: HsmUserRow): boolean => {
  if (outcome !== 'completed') return false
  return repair ? state === 'new' : clusters.every((cluster) => cluster.new === cluster.hsms)
}

const formatState = (summary: Summary, row: HsmUserRow, wording: HsmWording): string => {
  const { repair, alternate, direction, endedAt } = summary
  // These rows are those of the former user, which the rotation didn't change.
  if (alternate !== null && direction === 'back' && !repair)
    return formatFormerUser(alternate.from, row)
  const { state, clusterOnly, verifiedAt } = row
  const day = wording.isPast && verifiedAt !== null ? ` on ${formatDay(verifiedAt)}` : ''
  const password = formatPasswordState(state, repair)
  if (clusterOnly) return paint(STYLES[state], `the cluster accepted the ${password}${day}`)

  const byEnding = wording.isSkipped ? null : stateByEnding(summary, row)
  if (byEnding !== null && endedAt !== null) {
    const text = `${formatPasswordState(byEnding, repair)} verified by ${formatDay(endedAt)}`
    return paint(byEnding, text)
  }
  if (saysOnlyLogin(summary, row)) {
    return paint('new', wording.isPast ? `accepted a login${day}` : 'login succeeded')
  }
  return paint(repair && state === 'old' ? 'new' : STYLES[state], `${password}${day}`)
}

const formatFormerUser = (user: string, { state, clusterOnly }: HsmUserRow): string => {
  if (clusterOnly) return paint(STYLES[state], `the cluster accepted the password of ${user}`)
  const text = state === 'unknown' ? 'not checked' : formatPasswordState(state, false)
  return paint(STYLES[state], `${user}: ${text}`)
}

const formatSilent = (silent: number, hsms: number, isPast: boolean): readonly string[] => {
  if (silent === 0) return []
  const count = silent === hsms ? '' : `${silent} `
  const present = silent === 1 || silent === hsms ? "doesn't" : "don't"
  return [paint('unreachable', `${count}${isPast ? "didn't" : present} answer`)]
}

const lastLogin = (rows: readonly HsmUserRow[]): string => {
  const times = rows.map(({ verifiedAt }) => verifiedAt).filter((at) => at !== null)
  const last = times.sort().at(-1)
  return last === undefined ? '' : paint('detail', formatTime(last))
}
