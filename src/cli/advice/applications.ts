import { groupBy } from '../../common/group-by.js'
import { cutShort } from '../../common/text.js'
import type { Settings } from '../../family/settings.js'
import type { PasswordState } from '../../rotation/history/state.js'
import type { Summary } from '../../rotation/history/summary.js'
import { exceptCold } from '../../rotation/record/cold.js'
import { isClusterSkipped, skippedIn } from '../../rotation/record/skips.js'
import { step } from '../catalog/row.js'
import { Situation } from '../catalog/situation.js'
import { storeGet } from '../catalog/store-get.js'
import { type CommandLine, type FlagChanges, typedValues } from '../command-line.js'
import type { NextStep } from '../error-report.js'

type Cluster = Summary['clusters'][number]

/** The password that the applications of a cluster need. */
type Need = 'old' | 'new' | 'unknown'

/** After these, the store may no longer have the passwords that this rotation knew. */
const STORE_HAS_MOVED_ON = ['TAKEN_OVER', 'RECORD_MISSING', 'JOURNAL_MODIFIED']

/** What the advice of each case is made from. */
interface Context {
  readonly summary: Summary
  readonly line: CommandLine
  readonly settings: Settings
  /** The clusters, by the password that their applications need. */
  readonly byNeed: ReadonlyMap<Need, readonly Cluster[]>
}

type Alternate = NonNullable<Summary['alternate']>

/** Which applications need which password, and the command that copies it. */
export const adviseApplications = (
  summary: Summary,
  line: CommandLine,
  settings: Settings,
): NextStep[] => {
  const { outcome, repair, problems, alternate } = summary
  if (summary.ofAdmin) return adviseAfterAdmin(summary, line)
  if (problems[0]?.code === 'OWNER_MAY_BE_RUNNING' && alternate === null && !repair) {
    return [
      step(
        "If a cluster's password isn't known, keep its applications stopped until the rotation ends.",
      ),
    ]
  }
  if (mayBeOutdated(summary, line)) return []

  const byNeed = groupBy(exceptCold(summary.clusters, summary.cold), (cluster) =>
    needOf(summary, cluster),
  )
  const context = { summary, line, settings, byNeed }
  if (line.command === 'rotate status' && outcome !== 'paused') return adviseLater(context)
  if (repair) return [...adviseUnwritten(context), ...adviseAfterRepair(context)]
  if (alternate !== null) return adviseAlternating(context, alternate)
  if (outcome === 'rolled-back') return adviseAfterRollback(context)
  if (!byNeed.has('new') && !byNeed.has('unknown')) return adviseUnchanged(context)
  if (outcome === 'paused') {
    const copying = byNeed.has('new') ? [copyPending(context)] : []
    return [...adviseUnchanged(context), ...adviseStopped(context), ...copying]
  }
  return [...adviseLeftBehind(context), ...adviseAfterChange(context)]
}

/** Whether the store may have other passwords by now than the summary knows. */
const mayBeOutdated = ({ outcome, problems }: Summary, line: CommandLine): boolean => {
  if (outcome === 'running') return true
  if (problems.some(({ code }) => STORE_HAS_MOVED_ON.includes(code))) return true
  // Later rotations may have replaced the passwords of one that is named by its ID.
  const isNamedById = line.command === 'rotate status' && typedValues(line, 'rotation').length > 0
  return isNamedById && outcome !== 'paused'
}

/**
 * Long after the end, only a check knows which password applications have. What is behind comes
 * from the store, and so it's still true.
 */
const adviseLater = (context: Context): NextStep[] => {
  const { summary, line } = context
  if (summary.repair) return []
  if (summary.alternate !== null) {
    if (summary.outcome !== 'completed' || summary.rollback.possible !== true) return []
    const command = new Situation(summary, line).onRotation('rotate rollback')
    return [step(`It switched to ${summary.alternate.to}. To switch back`, command)]
  }
  if (summary.outcome === 'rolled-back') return adviseNotRolledBack(context)
  const copying = copyForEachUser(context, "To copy the store's current password", {
    to: 'file:app-password',
  })
  return context.byNeed.has('old') ? [...adviseLeftBehind(context), copying] : [copying]
}

/** A login can succeed although one HSM of the cluster has another password. */
const adviseUnwritten = ({ summary }: Context): NextStep[] => {
  const unwritten = summary.clusters.filter(({ clusterId }) =>
    summary.hsmUsers.some((row) => row.clusterId === clusterId && row.clusterOnly),
  )
  if (summary.outcome !== 'completed' || unwritten.length === 0) return []
  return [
    step(
      `The write failed in ${formatPlaces(summary, unwritten)}, as it does while applications are logged in.`,
    ),
    step('If logins fail there now and then, stop the applications and repair again.'),
  ]
}

/** Only the applications of clusters that needed the repair can have another password. */
const adviseAfterRepair = (context: Context): NextStep[] => {
  const { summary, line } = context
  const { outcome, clusters, downtime, skipped, problems } = summary
  const affected = exceptCold(clusters, summary.cold).filter(({ clusterId }) =>
    downtime.includes(clusterId),
  )
  if (outcome !== 'completed') {
    const unverified = affected.filter((cluster) => cluster.new < cluster.hsms)
    if (unverified.length === 0) return []
    const text = `Applications in ${formatPlaces(summary, unverified)} may be unable to log in`
    const hasAdvice = outcome === 'paused' || problems.length > 0
    if (hasAdvice) return [step(`${text}.`)]
    return [step(`${text}. To try again`, new Situation(summary, line).repair())]
  }
  const repaired = affected.filter(({ clusterId }) => !isClusterSkipped(skipped, clusterId))
  if (repaired.length === 0) return []
  const text = `Applications in ${formatPlaces(summary, repaired)} need the store's current password`
  if (usesSecretsManager(context)) return [step(`${text} (AWSCURRENT).`)]
  if (summary.alternate !== null) return [copy(context, text, { to: 'file:app-password' })]
  return [copyForEachUser(context, text, { to: 'file:app-password' })]
}

const adviseUnchanged = (context: Context): NextStep[] => {
  if (!context.byNeed.has('old')) return []
  const applications = applicationsThatNeed(context, 'old')
  return [step(`${applications} keep the old password.`)]
}

/** Either password may be wrong on some HSMs of such a cluster, and failed logins lock the user. */
const adviseStopped = (context: Context): NextStep[] => {
  if (!context.byNeed.has('unknown')) return []
  const applications = applicationsThatNeed(context, 'unknown')
  return [step(`${applications} should stay stopped until you resume or roll back.`)]
}

const copyPending = (context: Context): NextStep => {
  const { reason } = context.summary.rollback
  const mayBeCurrent = reason === 'too-late' || reason === 'not-checked'
  const label = mayBeCurrent ? 'AWSPENDING, maybe not AWSCURRENT yet' : 'AWSPENDING, not AWSCURRENT'
  const who = `${applicationsThatNeed(context, 'new')} need the new password`
  const text = usesSecretsManager(context) ? `${who} (${label})` : who
  return copyForEachUser(context, text, { label: 'pending', to: 'file:new-password' })
}

const copyCurrent = (context: Context): NextStep =>
  copyForEachUser(context, whoNeedsNew(context), { to: 'file:app-password' })

/** The password comes from the store, because another host may have repaired it since. */
const adviseLeftBehind = (context: Context): NextStep[] => {
  const cluster = context.byNeed.get('old')?.[0]?.clusterId
  if (context.summary.outcome !== 'completed' || !cluster) return adviseUnchanged(context)
  const places = placesThatNeed(context, 'old')
  const isLost = (id: string) =>
    context.summary.skipped.some(
      ({ clusterId, because }) => clusterId === id && because?.reason === 'lost',
    )
  if (context.byNeed.get('old')?.every(({ clusterId }) => isLost(clusterId)))
    return [step(`Keep applications in ${places} stopped until the failback.`)]
  const text = usesSecretsManager(context)
    ? `Until you repair, applications in ${places} need an earlier password, not AWSCURRENT`
    : `Until you repair, applications in ${places} need an earlier password`
  return [copyForEachUser(context, text, { cluster, to: 'file:cluster-password' })]
}

const adviseAfterChange = (context: Context): NextStep[] => {
  if (!usesSecretsManager(context)) return [copyCurrent(context)]
  const text =
    context.summary.users.length > 1
      ? "For those that don't read Secrets Manager, run for each user"
      : "For those that don't read Secrets Manager"
  return [
    step(`${whoNeedsNew(context)}. AWSCURRENT has it now.`),
    copy(context, text, { to: 'file:app-password' }),
  ]
}

const adviseAfterRollback = (context: Context): NextStep[] => [
  ...adviseNotRolledBack(context),
  ...adviseRolledBack(context),
]

const adviseNotRolledBack = (context: Context): NextStep[] => {
  const { summary, byNeed } = context
  if (byNeed.size === 1 && byNeed.has('old')) return []
  const cluster = exceptCold(summary.behind, summary.cold)[0]?.clusterId
  if (!cluster) return [step(`${whoNeedsNew(context)} until you repair.`)]
  const text = `${whoNeedsNew(context)} until you repair. To copy it`
  return [copy(context, text, { cluster, to: 'file:cluster-password' })]
}

const adviseRolledBack = (context: Context): NextStep[] => {
  const isStored = context.summary.hsmUsers.some(({ state }) => state === 'old')
  if (!isStored || !context.byNeed.has('old')) return adviseUnchanged(context)
  const applications = applicationsThatNeed(context, 'old')
  const text = `${applications} need the old password. If you replaced it, copy it back`
  return [copy(context, text, { to: 'file:old-password' })]
}

/** No application has to stop. They only have to read the secret again. */
const adviseAlternating = (context: Context, alternate: Alternate): NextStep[] => {
  const { direction } = context.summary
  const { from, to, inUse } = alternate
  if (inUse === null) return []
  if (direction === 'back') {
    if (inUse === from) return adviseAfterSwitchBack(context, alternate)
    return [step(`The store names ${to} until the rollback ends.`)]
  }
  if (inUse === from) return [step(`Applications keep using ${from}. They don't have to stop.`)]
  return adviseAfterSwitch(context, alternate)
}

const adviseAfterSwitch = (context: Context, { from, to }: Alternate): NextStep[] => {
  const { summary, line } = context
  const move = usesSecretsManager(context)
    ? step(`AWSCURRENT has ${to} now. Applications move over when they read it.`)
    : copy(context, `Move your applications to ${to}. Copy its password`, {
        to: 'file:app-password',
      })
  const steps = [move, step(`${from} keeps its password until the next rotation.`)]

  const { clusters, skipped, outcome, rollback } = summary
  const behind = clusters.filter(({ clusterId }) => isClusterSkipped(skipped, clusterId))
  if (behind.length > 0) {
    const places = formatPlaces(summary, behind)
    steps.push(step(`Until you repair, applications in ${places} must keep using ${from}.`))
  }
  if (outcome === 'completed' && rollback.possible === true) {
    steps.push(step('To switch back', new Situation(summary, line).onRotation('rotate rollback')))
  }
  return steps
}

const adviseAfterSwitchBack = (context: Context, { from, to }: Alternate): NextStep[] => {
  const move = usesSecretsManager(context)
    ? step(`AWSCURRENT has ${from}.`)
    : copy(context, `Applications need ${from}. If they have moved, copy it back`, {
        to: 'file:app-password',
      })
  const steps = [move]

  const { summary } = context
  const behind = exceptCold(summary.clusters, summary.cold).filter(({ clusterId }) =>
    summary.behind.some((row) => row.clusterId === clusterId),
  )
  if (behind.length > 0) {
    const places = formatPlaces(summary, behind)
    steps.push(
      step(`Until you repair, don't move applications in ${places}: they could lock ${from}.`),
    )
  }
  steps.push(step(`If applications have created keys as ${to}, check that those are shared.`))
  return steps
}

/** A sentence without its period. */
const whoNeedsNew = (context: Context): string => {
  const { byNeed } = context
  if (!byNeed.has('new'))
    return `${applicationsThatNeed(context, 'unknown')} may need the new password`
  const applications = applicationsThatNeed(context, 'new')
  if (!byNeed.has('unknown')) return `${applications} need the new password`
  return `${applications} need the new password; those in ${placesThatNeed(context, 'unknown')} may too`
}

const applicationsThatNeed = (context: Context, need: Need): string =>
  context.byNeed.size === 1 ? 'Applications' : `Applications in ${placesThatNeed(context, need)}`

const placesThatNeed = ({ summary, byNeed }: Context, need: Need): string =>
  formatPlaces(summary, byNeed.get(need) ?? [])

const usesSecretsManager = ({ settings }: Context): boolean =>
  settings.store?.kind === 'secretsmanager'

/** A step whose command copies a password out of the store. */
const copy = ({ summary, line, settings }: Context, text: string, flags: FlagChanges): NextStep =>
  step(text, storeGet(summary, line, settings, flags))

const copyForEachUser = (context: Context, text: string, flags: FlagChanges): NextStep =>
  copy(context, context.summary.users.length > 1 ? `${text}. For each user, run` : text, flags)

/** A skipped HSM doesn't count, because applications use the other HSMs of its cluster. */
const needOf = (summary: Summary, { clusterId }: Cluster): Need => {
  const skipped = skippedIn(summary.skipped, clusterId)
  const rows = summary.hsmUsers.filter(
    (row) => row.clusterId === clusterId && row.state !== 'missing',
  )
  const included = skipped.includes(null)
    ? []
    : rows.filter((row) => row.hsmIds.some((id) => !skipped.includes(id)))
  if (included.length > 0 && summary.outcome === 'completed') return 'new'
  if (included.length > 0 && summary.outcome === 'rolled-back') return 'old'

  const states = (included.length > 0 ? included : rows).map(({ state }) => state)
  const old: PasswordState[] = ['unchanged', 'old']
  if (states.every((state) => old.includes(state))) return 'old'
  return states.every((state) => state !== 'unknown' && !old.includes(state)) ? 'new' : 'unknown'
}

/** Names each cluster by its Region, unless that has other clusters too. */
const formatPlaces = ({ clusters: all }: Summary, clusters: readonly Cluster[]): string => {
  const isWhole = (region: string) =>
    all.every((other) => other.region !== region || clusters.includes(other))
  const names = clusters.map(({ region, clusterId }) => (isWhole(region) ? region : clusterId))
  return cutShort([...new Set(names)], ', ', 3)
}

/** No application logs in as an admin, but people do. */
const adviseAfterAdmin = (summary: Summary, line: CommandLine): NextStep[] => {
  if (summary.repair || line.command !== 'rotate admin') return []
  if (summary.outcome !== 'completed')
    return [step("Applications aren't affected, and other commands work meanwhile.")]
  const command = new Situation(summary, line).adminPassword({ to: 'file:admin-password' })
  return [
    step("Every command now reads the admins' passwords from admin-store."),
    step('If you need it yourself', command),
  ]
}
