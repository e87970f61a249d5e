import { existsSync } from 'node:fs'
import type { FlagChanges } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { cutShort } from '../../common/text.js'
import type { PasswordState } from '../../rotation/history/state.js'
import type { Summary } from '../../rotation/history/summary.js'
import { isClusterSkipped } from '../../rotation/record/skips.js'
import { step } from '../catalog/row.js'
import { Situation } from '../catalog/situation.js'
import type { NextStep } from '../error-report.js'
import { type CommandLine, formatCommand, typedValues } from './command-line.js'

/** The flags after the family's settings were applied. */
export interface StoreSettings {
  readonly store?: string | undefined
  readonly user?: readonly string[] | undefined
  readonly 'before-change'?: string | undefined
}

type Cluster = Summary['clusters'][number]

/** The password that the applications of a cluster need. */
type Need = 'old' | 'new' | 'unknown'

/** After these, the store may no longer have the passwords that this rotation knew. */
const STORE_HAS_MOVED_ON = ['TAKEN_OVER', 'RECORD_MISSING', 'JOURNAL_MODIFIED']

/** Which applications need which password, and the command that copies it. */
export const adviseApplications = (
  summary: Summary,
  line: CommandLine,
  settings: StoreSettings,
): NextStep[] => {
  const { outcome, repeat, problems } = summary
  if (problems[0]?.code === 'OWNER_MAY_BE_RUNNING' && summary.alternate === null) {
    return [
      step(
        "If a cluster's password isn't known, keep its applications stopped until the rotation ends.",
      ),
    ]
  }
  if (outcome === 'running' || problems.some(({ code }) => STORE_HAS_MOVED_ON.includes(code)))
    return []
  // Later rotations may have replaced the passwords of one that is named by its ID.
  if (
    outcome !== 'paused' &&
    line.command === 'rotate status' &&
    typedValues(line, 'rotation').length > 0
  )
    return []
  if (summary.alternate !== null)
    return adviseAlternating(summary, summary.alternate, line, settings)
  const byNeed = groupBy(summary.clusters, (cluster) => needOf(summary, cluster))
  const placesOf = (need: Need) => cutShort(namesOf(summary, byNeed.get(need) ?? []), ', ', 3)
  const applications = (need: Need) =>
    byNeed.size === 1 ? 'Applications' : `Applications in ${placesOf(need)}`
  const password = repeat ? "the store's current password" : 'the new password'
  const needs = byNeed.has('new')
    ? `${applications('new')} need ${password}${byNeed.has('unknown') ? `; those in ${placesOf('unknown')} may too` : ''}`
    : `${applications('unknown')} may need ${password}`
  const keeps = byNeed.has('old')
    ? [step(`${applications('old')} keep ${repeat ? 'their' : 'the old'} password.`)]
    : []
  const copy = (text: string, flags: FlagChanges) =>
    step(text, storeGet(summary, line, settings, flags))

  if (outcome === 'rolled-back') {
    if (repeat) return []
    const [cluster] = summary.behind.map(({ clusterId }) => clusterId)
    const until = `${needs} until you catch up`
    const ofSkipped = cluster
      ? copy(`${until}. To copy it`, { cluster, to: 'file:cluster-password' })
      : step(`${until}.`)
    const skipped = byNeed.size > 1 || !byNeed.has('old') ? [ofSkipped] : []
    const isStored = summary.hsmUsers.some(({ state }) => state === 'old')
    const text = `${applications('old')} need the old password. If you replaced it, copy it back`
    return [
      ...skipped,
      ...(isStored && byNeed.has('old') ? [copy(text, { to: 'file:old-password' })] : keeps),
    ]
  }
  if (!byNeed.has('new') && !byNeed.has('unknown')) return keeps

  const isSecret = !repeat && settings.store?.startsWith('secretsmanager:')
  const forEach = summary.users.length > 1 ? '. For each user, run' : ''
  if (outcome === 'paused' && !repeat) {
    const isPending =
      summary.rollback.reason !== 'too-late' && summary.rollback.reason !== 'not-checked'
    const label = isSecret && isPending ? ' (AWSPENDING, not AWSCURRENT)' : ''
    return [
      ...keeps,
      copy(`${needs}${label}${forEach}`, { label: 'pending', to: 'file:new-password' }),
    ]
  }
  // Another host may have caught up since.
  const untilCaughtUp = `Until you catch up, applications in ${placesOf('old')} need an earlier password${isSecret ? ', not AWSCURRENT' : ''}`
  const cluster = outcome === 'completed' && !repeat && byNeed.get('old')?.[0]?.clusterId
  const others = cluster
    ? [copy(`${untilCaughtUp}${forEach}`, { cluster, to: 'file:cluster-password' })]
    : keeps
  if (!isSecret) return [...others, copy(`${needs}${forEach}`, { to: 'file:app-password' })]
  return [
    ...others,
    step(`${needs}. AWSCURRENT has it now.`),
    copy(`For those that don't read Secrets Manager${forEach && ', run for each user'}`, {
      to: 'file:app-password',
    }),
  ]
}

/** No application has to stop. They only have to read the secret again. */
const adviseAlternating = (
  summary: Summary,
  { from, to, inUse }: NonNullable<Summary['alternate']>,
  line: CommandLine,
  settings: StoreSettings,
): NextStep[] => {
  const { outcome, direction, skipped } = summary
  if (inUse === null) return []
  if (from === to)
    return outcome === 'completed'
      ? [step(`Keys weren't compared. Check that ${to} has them all.`)]
      : []
  const isSecret = settings.store?.startsWith('secretsmanager:')
  const copy = (text: string) =>
    step(text, storeGet(summary, line, settings, { to: 'file:app-password' }))
  if (inUse === from) {
    if (direction === 'forward')
      return [step(`Applications keep using ${from}. They don't have to stop.`)]
    return [
      isSecret
        ? step(`AWSCURRENT has ${from}.`)
        : copy(`Applications need ${from}. If they have moved, copy it back`),
      step(`If applications have created keys as ${to}, check that those are shared.`),
    ]
  }
  if (direction === 'back') return [step(`The store names ${to} until the rollback ends.`)]

  const behind = summary.clusters.filter(({ clusterId }) => isClusterSkipped(skipped, clusterId))
  const places = cutShort(namesOf(summary, behind), ', ', 3)
  const offersRollback = outcome === 'completed' && summary.rollback.possible === true
  return [
    isSecret
      ? step(`AWSCURRENT has ${to} now. Applications move over when they read it.`)
      : copy(`Move your applications to ${to}. Copy its password`),
    step(`${from} keeps its password until the next rotation.`),
    ...(behind.length > 0
      ? [step(`Until you catch up, applications in ${places} must keep using ${from}.`)]
      : []),
    ...(offersRollback
      ? [step('To switch back', new Situation(summary, line).onRotation('rotate rollback'))]
      : []),
  ]
}

/** A skipped HSM doesn't count, because applications use the other HSMs of its cluster. */
const needOf = (summary: Summary, { clusterId }: Cluster): Need => {
  const skipped = summary.skipped
    .filter((skip) => skip.clusterId === clusterId)
    .map(({ hsmId }) => hsmId)
  const rows = summary.hsmUsers.filter(
    (row) => row.clusterId === clusterId && row.state !== 'missing',
  )
  const included = skipped.includes(null)
    ? []
    : rows.filter((row) => row.hsmIds.some((id) => !skipped.includes(id)))
  if (included.length > 0 && summary.outcome === 'completed') return 'new'
  if (included.length > 0 && summary.outcome === 'rolled-back') return 'old'

  const states = (included.length > 0 ? included : rows).map(({ state }) => state)
  const old: PasswordState[] = summary.repeat ? ['unchanged'] : ['unchanged', 'old']
  if (states.every((state) => old.includes(state))) return 'old'
  return states.every((state) => state !== 'unknown' && !old.includes(state)) ? 'new' : 'unknown'
}

/** A Region's name, unless it has other clusters too. */
const namesOf = ({ clusters: all }: Summary, clusters: readonly Cluster[]): string[] => {
  const isWhole = (region: string) =>
    all.every((other) => other.region !== region || clusters.includes(other))
  return [
    ...new Set(clusters.map(({ region, clusterId }) => (isWhole(region) ? region : clusterId))),
  ]
}

export const storeGet = (
  summary: Summary,
  line: CommandLine,
  settings: StoreSettings,
  flags: FlagChanges,
): string => {
  const { subjects, firstUser } = new Situation(summary, line)
  const { clusters = [], alternate = null } = subjects ?? {}
  const isFamilys = line.family !== null && typedValues(line, 'user').length === 0
  const isFamilysUser = isFamilys && (alternate !== null || settings.user?.join() === firstUser[0])
  // `store get` has no `--source`, so without a family it needs the Region of a secret that has no
  // ARN.
  const needsRegion =
    line.family === null &&
    /^secretsmanager:(?!arn:)/.test(settings.store ?? typedValues(line, 'store').join())
  return formatCommand(line, 'store get', {
    ...(needsRegion &&
      clusters.length > 0 && { region: clusters.slice(0, 1).map(({ region }) => region) }),
    user: isFamilysUser ? false : firstUser,
    ...(alternate !== null && !isFamilysUser && { alternate: true }),
    ...flags,
    // The file may be left from an earlier rotation.
    force: existsSync(String(flags['to']).replace('file:', '')),
  })
}
