import stringWidth from 'fast-string-width'
import { groupBy } from '../../common/group-by.js'
import { formatUsers } from '../../common/hsm-user.js'
import type { HsmId } from '../../common/ids.js'
import { counted, cutShort } from '../../common/text.js'
import { columns, paint, type Style } from '../../host/terminal/style.js'
import type { PasswordState } from '../../rotation/state.js'
import type { HsmUserRow, Summary } from '../../rotation/summary.js'
import { formatTime } from '../progress/notices.js'

type Cluster = Summary['clusters'][number]

const STATES: Readonly<Record<PasswordState, readonly [words: string, style: Style]>> = {
  new: ['new password', 'new'],
  old: ['old password', 'old'],
  unchanged: ['unchanged', 'old'],
  missing: ['user missing', 'failed'],
  unknown: ['password not known', 'unknown'],
}

/** One line for each cluster. Its HSMs follow if their passwords differ, or with `--verbose`. */
export const clusterPasswords = (summary: Summary, verbose: boolean, width: number): readonly string[] => {
  const rows = summary.clusters.flatMap((cluster) => rowsOfCluster(summary, cluster, verbose))
  const fits = (line: string) => stringWidth(line) <= width
  if (columns(rows).every(fits)) return columns(rows)
  // The number of HSMs is dropped first. Then the last column moves down in one piece.
  const narrow = columns(rows.map((row) => (typeof row === 'string' ? row : row.toSpliced(2, 1))))
  return narrow.map((line) => (fits(line) ? line : line.replace(/^(.*\S) {2,}/, '$1\n      ')))
}

const rowsOfCluster = (summary: Summary, { region, clusterId, hsms }: Cluster, verbose: boolean) => {
  const rows = summary.hsmUsers.filter((row) => row.clusterId === clusterId)
  const skipped = summary.skipped.filter((skip) => skip.clusterId === clusterId).map(({ hsmId }) => hsmId)
  const rowsOf = (hsmId: HsmId) => rows.filter(({ hsmIds }) => hsmIds.includes(hsmId))
  const passwordOf = (hsmId: HsmId) =>
    formatPassword(summary, rowsOf(hsmId), skipped.includes(null) || skipped.includes(hsmId))
  const describe = (hsmIds: readonly HsmId[]) => {
    const silent = hsmIds.filter((hsmId) => rowsOf(hsmId).some(({ answers }) => answers === false))
    return [passwordOf(hsmIds[0] as HsmId), ...formatSilent(silent.length, hsmIds.length)].join(', ')
  }

  const all = [...new Set(rows.flatMap(({ hsmIds }) => hsmIds))]
  if (all.length === 0) {
    return [
      [region, clusterId, '', `${paint('unknown', 'HSMs not known')}${skipped.includes(null) ? ', skipped' : ''}`],
    ]
  }
  const cluster = [region, clusterId, counted(hsms, 'HSM')]
  if (verbose) return [cluster, ...columns(all.map((hsmId) => [hsmId, describe([hsmId]), lastLogin(rowsOf(hsmId))]))]
  const groups = [...groupBy(all, passwordOf).values()]
  if (groups.length === 1) return [[...cluster, describe(all)]]
  return [cluster, ...columns(groups.map((hsmIds) => [cutShort(hsmIds, ', ', 1), describe(hsmIds)]))]
}

/** @param rows one for each user of an HSM */
const formatPassword = (summary: Summary, rows: readonly HsmUserRow[], isSkipped: boolean): string => {
  const byState = groupBy(rows, ({ state }) => formatState(summary, state, isSkipped))
  const usersOf = (some: readonly HsmUserRow[]) => formatUsers(some.map(({ user }) => user))
  const locked = rows.filter((row) => row.locked === true)
  return [
    ...[...byState].map(([state, some]) => (byState.size > 1 ? `${state} (${usersOf(some)})` : state)),
    ...(locked.length > 0 ? [paint('failed', rows.length > 1 ? `${usersOf(locked)} locked` : 'locked')] : []),
    ...(isSkipped ? ['skipped'] : []),
  ].join(', ')
}

const formatState = ({ outcome, repeat, clusters }: Summary, state: PasswordState, isSkipped: boolean): string => {
  const hasEnded = outcome === 'completed' || outcome === 'rolled-back'
  // The store knows how the rotation ended, but this host's journal doesn't have the logins.
  if (hasEnded && state === 'unknown' && !isSkipped) {
    const password = outcome === 'completed' ? 'new' : 'old'
    return paint(password, `${repeat ? "store's" : password} password, set by another run`)
  }
  if (outcome === 'completed' && clusters.every((cluster) => cluster.new === cluster.hsms)) {
    return paint('new', 'login succeeded')
  }
  if (repeat && (state === 'new' || state === 'old')) return paint('new', "store's password")
  const [words, style] = STATES[state]
  return paint(style, words)
}

const formatSilent = (silent: number, hsms: number): readonly string[] => {
  if (silent === 0) return []
  const words = `${silent === hsms ? '' : `${silent} `}${silent === 1 || silent === hsms ? "doesn't" : "don't"} answer`
  return [paint('unreachable', words)]
}

const lastLogin = (rows: readonly HsmUserRow[]): string => {
  const at = rows.flatMap(({ verifiedAt }) => verifiedAt ?? []).sort()
  return at.length === 0 ? '' : paint('detail', formatTime(at.at(-1) as string))
}
