import { readClusterRef } from '../../clusters/cluster.js'
import type { FlagChanges } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { formatUsers } from '../../common/hsm-user.js'
import type { HsmId } from '../../common/ids.js'
import { counted, formatDuration } from '../../common/text.js'
import { columns, marks } from '../../host/terminal/look.js'
import type { PasswordState } from '../../rotation/state.js'
import type { HsmUserRow, Summary } from '../../rotation/summary.js'
import { advise, type CommandLine, type RotationDocument } from '../advice/advise.js'
import { formatCommand } from '../advice/command-line.js'
import { Situation, step } from '../advice/situation.js'
import type { NextStep } from '../error-report.js'
import { renderNext } from '../error-report.js'

const STATES: Readonly<Record<PasswordState, string>> = {
  new: 'new password',
  old: 'old password',
  unchanged: 'unchanged',
  missing: 'user missing',
  unknown: 'password not known',
}

const REPEAT_STATES = { ...STATES, new: "store's password", old: "store's password" }

/** How a rotation ended, or how far it got, and what to do next. */
export const renderRotation = (summary: Summary, line: CommandLine): string => {
  const { outcome, rotationId } = summary
  const advice = advise(summary, line)
  const [problem, ...sentences] = advice?.message.split('\n') ?? []
  const headline = headlineOfRotation({ ...summary, error: advice })
  if (outcome === 'planned') return headline
  if (outcome === 'refused') {
    const next = renderNext(advice?.next ?? [])
    return [headline, ...sentences, 'Nothing changed.', ...next, `Code: ${advice?.code}`].join('\n')
  }

  const hasEnded = outcome === 'completed' || outcome === 'rolled-back'
  const clusters = columns(summary.clusters.flatMap((cluster) => clusterRows(summary, cluster)))
  const facts = hasEnded
    ? [advice === null ? `${marks().ok} ${headline}` : headline, ...clusters]
    : [headline, ...sentences, ...clusters, '']
  return [
    ...facts,
    ...(hasEnded && advice !== null ? ['', `With issues: ${problem}`, ...sentences] : []),
    ...renderNext(advice?.next ?? usualNext(new Situation(summary, line), summary)),
    `Rotation ${rotationId}${advice === null ? '' : `, code ${advice.code}`}`,
  ].join('\n')
}

/** A rotation in one line. */
export const headlineOfRotation = (rotation: RotationDocument): string => {
  const { outcome, users, clusters, startedAt, endedAt, error } = rotation
  const problem = error?.message.split('\n')[0]
  const took = endedAt === null ? '' : ` (${formatDuration(Date.parse(endedAt) - Date.parse(startedAt))})`
  const all = clusters.reduce((sum, { hsms }) => sum + hsms, 0)
  const changed = clusters.reduce((sum, cluster) => sum + cluster.new, 0)
  const password = rotation.repeat ? "store's current password" : 'new password'
  const goingBack = rotation.direction === 'back'
  switch (outcome) {
    case 'planned':
      return 'Dry run: nothing changed.'
    case 'refused':
      return `Error: ${problem}`
    case 'running':
      if (problem !== undefined) return `Not finished: ${problem}`
      return `${goingBack ? 'Rolling back' : 'Running'}: ${changed} of ${counted(all, 'HSM')} verified with the ${password}`
    case 'paused':
      return `${goingBack ? 'Rollback paused' : 'Paused'}${problem === undefined ? '' : `: ${problem}`}`
    case 'rolled-back':
      return `The rotation of ${formatUsers(users)} was rolled back${took}`
    case 'completed': {
      // A machine that didn't do the work knows from the store that it's completed, but saw no logins.
      if (changed === 0) return `The rotation of ${formatUsers(users)} is completed${took}`
      const hsms = `${changed === all ? (all === 1 ? '' : 'all ') : `${changed} of `}${counted(all, 'HSM')}`
      return `${formatUsers(users)} ${users.length === 1 ? 'has' : 'have'} the ${password} on ${hsms}${took}`
    }
  }
}

/** What to do if nothing is wrong. */
const usualNext = (situation: Situation, summary: Summary): readonly NextStep[] => {
  const { outcome, users } = summary
  if (outcome === 'running') return [step('Follow it', situation.onRotation('rotate status', { watch: true }))]
  if (outcome === 'paused') return [step('Continue', situation.retry())]
  if (outcome !== 'completed' || summary.repeat) return []
  const changes = { ...regionOfStore(situation, summary), user: users.slice(0, 1), to: 'file:app-password' }
  const text = users.length === 1 ? 'Copy it to your application' : 'Copy each one to its application, for example'
  return [step(text, formatCommand(situation.line, 'store get', changes))]
}

/** `store get` has no `--source`, so without a family it needs the Region of a secret that has no ARN. */
const regionOfStore = (situation: Situation, { clusters }: Summary): FlagChanges => {
  const isByName = situation.typed('store').some((store) => /^secretsmanager:(?!arn:)/.test(store))
  const [source] = situation.typed('source')
  const region = (source === undefined ? clusters[0] : readClusterRef(source))?.region
  return isByName && situation.line.family === null && region !== undefined ? { region } : {}
}

/** One line for a cluster, and one for each of its HSMs if they differ. */
const clusterRows = (summary: Summary, { region, clusterId, hsms }: Summary['clusters'][number]) => {
  const rows = summary.hsmUsers.filter((row) => row.clusterId === clusterId)
  const skipped = summary.skipped.filter((skip) => skip.clusterId === clusterId).map(({ hsmId }) => hsmId)
  const describe = (hsmId: HsmId) =>
    describeHsm(
      rows.filter(({ hsmIds }) => hsmIds.includes(hsmId)),
      skipped.includes(null) || skipped.includes(hsmId),
      summary.repeat ? REPEAT_STATES : STATES,
    )
  const described = [...new Set(rows.flatMap(({ hsmIds }) => hsmIds))].map((hsmId) => [hsmId, describe(hsmId)] as const)
  const [first] = described
  if (first === undefined)
    return [[region, clusterId, '', `HSMs not known${skipped.includes(null) ? ', skipped' : ''}`]]
  const cluster = [region, clusterId, counted(hsms, 'HSM')]
  if (described.every(([, text]) => text === first[1])) return [[...cluster, first[1]]]
  return [cluster, ...columns(described)]
}

/** @param rows one for each user */
const describeHsm = (rows: readonly HsmUserRow[], isSkipped: boolean, names: typeof STATES): string => {
  const byState = groupBy(rows, ({ state }) => state)
  const usersOf = (some: readonly HsmUserRow[]) => formatUsers(some.map(({ user }) => user))
  const states = [...byState].map(([state, some]) => `${names[state]}${byState.size > 1 ? ` (${usersOf(some)})` : ''}`)
  const locked = rows.filter((row) => row.locked === true)
  return [
    ...states,
    ...(locked.length > 0 ? [rows.length > 1 ? `${usersOf(locked)} locked` : 'locked'] : []),
    ...(rows.some(({ answers }) => answers === false) ? ["doesn't answer"] : []),
    ...(isSkipped ? ['skipped'] : []),
  ].join(', ')
}
