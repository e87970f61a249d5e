import { secretNameOf } from '../../aws/access.js'
import { type AwsLocations, formatAccount } from '../../aws/location.js'
import { groupBy } from '../../common/group-by.js'
import { formatUsers } from '../../common/hsm-user.js'
import { isAfterPause, STAGES, type Stage } from '../../common/stages.js'
import { counted, cutShort, formatDuration, formatList } from '../../common/text.js'
import type { AdminChange, Preview } from '../../family/host.js'
import type { Settings } from '../../family/settings.js'
import { formatWhere, type Where } from '../../hsm/target.js'
import { coldIn, exceptCold } from '../../rotation/record/cold.js'
import type { Skipped } from '../../rotation/record/pending-record.js'
import type { Defect, Plan } from '../../rotation/record/plan.js'
import type { RollbackVerdict } from '../../rotation/record/rollback-verdict.js'
import type { PlannedTarget } from '../../rotation/record/targets.js'
import { formatNotice } from '../catalog/catalog.js'
import { formatWhyLeft } from '../catalog/rotation/left-alone.js'
import { typedValues } from '../command-line.js'
import type { Output } from '../output.js'
import { columns, paint } from '../terminal/style.js'
import { formatDefects, formatDowntime, formatRepairPassword, formatUnstored } from './repair.js'

interface PlanContext {
  readonly locations: AwsLocations
  /** As `--store` or the open store names it; empty if there is none. */
  readonly store: string
  /** The names of those that will run. */
  readonly hooks?: readonly string[]
  readonly adminChanges?: Preview['admins']
  readonly bakeMs?: number | undefined
  readonly pauseBefore?: Stage | undefined
  readonly verbose?: boolean | undefined
}

const ROLLBACK: Readonly<Record<RollbackVerdict['reason'], string>> = {
  'old-password-known': 'possible until the rotation finishes',
  alternate: 'possible until the next rotation',
  'nothing-written': 'NOT POSSIBLE without the old password (--current-password)',
  'old-password-unknown': 'NOT POSSIBLE without the old password (--current-password)',
  'too-late': 'NOT POSSIBLE',
  ended: 'NOT POSSIBLE',
  'not-checked': 'not checked: that takes a login with the old password',
}

const CLAIMS = {
  accepted: "every cluster accepts another tool's password: it becomes current",
  'partly-accepted': "only some clusters accept another tool's password: it's replaced",
  refused: "no cluster accepts another tool's password: it's replaced",
} as const

/** The plan with its warnings. */
export const renderPreview = (
  { plan, invocation, warnings, admins }: Preview,
  { bakeMs }: Settings,
  { line, verbose }: Pick<Output, 'line' | 'verbose'>,
): string => {
  const pauseBefore = STAGES.find((stage) => typedValues(line, 'pause-before').includes(stage))
  return [
    renderPlan(plan, { ...invocation, adminChanges: admins, bakeMs, pauseBefore, verbose }),
    ...warnings.map((warning) => formatNotice(warning, line)),
  ].join('\n')
}

/** What a rotation will do, to read before you confirm it. */
export const renderPlan = (plan: Plan, context: PlanContext): string => {
  const hsms = plan.groups.flatMap(({ targets }) => targets.flatMap((target) => target.hsms)).length
  const password = plan.repair ? formatRepairPassword(plan) : 'a new password'
  const order = plan.groups.map(({ stage, targets }, index) =>
    [...groupBy(targets, ({ clusterId }) => clusterId)].flatMap(([clusterId, some]) => {
      const endpoints = some.flatMap((target) => target.hsms)
      const details = context.verbose
        ? endpoints.map(({ hsmId, eniIp }) => `     ${hsmId}  ${eniIp}`)
        : []
      return [
        [
          String(index + 1),
          ...(plan.repair ? [] : [stage]),
          some[0].region,
          clusterId,
          counted(endpoints.length, 'HSM'),
          commandOf(plan, some[0]),
        ],
        ...details,
      ]
    }),
  )
  const { pauseBefore = null } = context
  const beforePause = plan.groups.filter(({ stage }) => !isAfterPause(stage, pauseBefore))
  if (pauseBefore !== null) order.splice(beforePause.length, 0, ['-- pause until you resume --'])
  return [
    `${plan.repair ? 'Repair: ' : ''}${whoGets(plan, context)} ${password} on ${counted(hsms, 'HSM')}:`,
    ...columns(order.flat()),
    '',
    ...factLines(exceptionsOf(plan, context)),
    ...renderLocations(context),
    ...(plan.repair && plan.defects.length === 0 ? [] : hookWarning(context)),
    ...pauseWarning(plan, context),
  ].join('\n')
}

/** Only with `finalize` does the operator expect that every HSM changes before the pause. */
const pauseWarning = (
  { groups }: Plan,
  { pauseBefore = 'finalize' }: PlanContext,
): readonly string[] => {
  const last = groups.at(-1)?.stage ?? 'finalize'
  if (pauseBefore === 'finalize' || isAfterPause(last, pauseBefore)) return []
  return [
    `Warning: there is no ${pauseBefore} step, so every HSM above changes before the pause.`,
    `To pause earlier, use --pause-before ${last}.`,
  ]
}

/** AWS's command that a rotation tries first on a target. */
const commandOf = (plan: Plan, target: PlannedTarget): string => {
  const { utility, users, missing } = plan
  if (usesSyncUser(plan, target)) {
    const userId = users.length === 1 ? (users[0]?.userId ?? null) : null
    // The session has only the two HSMs, and the destination is the second.
    return userId === null ? 'syncUser' : `syncUser ${userId} 1`
  }
  const creates = missing.some(({ where }) => isAt(where, target))
  if (utility === 'cmu') return creates ? 'createUser' : 'changePswd'
  if (creates) return 'user create'
  return users.every(({ mfa }) => mfa) ? 'user change-mfa' : 'user change-password'
}

const isAt = ({ clusterId, hsmIds }: Where, { id }: PlannedTarget): boolean =>
  clusterId === id || hsmIds.some((hsmId) => hsmId === id)

/** These defects come with failed logins, which only `changePswd` is known to clear. */
const FAILED_LOGINS: readonly Defect['reason'][] = [
  'refused',
  'refused-earlier',
  'locked',
  'nearly-locked',
]

const usesSyncUser = ({ defects }: Plan, target: PlannedTarget): boolean =>
  target.origin !== undefined &&
  !defects.some(({ where, reason }) => isAt(where, target) && FAILED_LOGINS.includes(reason))

const SYNC_USER = [
  'from a verified HSM (server 0) to the next (server 1);',
  "changePswd if the user has failed logins, or that doesn't work",
]

/** A rehearsal runs the real hooks, which may stop real applications. */
export const hookWarning = ({ locations, hooks = [] }: PlanContext): readonly string[] => {
  if (hooks.length === 0 || !locations.clusters.some(({ isSimulator }) => isSimulator)) return []
  return [
    `Warning: the HSMs are simulated, but ${formatList(hooks.map((hook) => `--${hook}`))} will really run.`,
  ]
}

const whoGets = ({ alternate, users, repair }: Plan, { adminChanges }: PlanContext): string => {
  const names = (adminChanges && !repair ? adminChanges : users).map(({ user }) => user)
  if (alternate === true) return "The user that isn't in use gets"
  return alternate
    ? `${alternate.to} gets`
    : `${formatUsers(names)} ${names.length === 1 ? 'gets' : 'get'}`
}

const downtimeOf = (plan: Plan, { hooks = [] }: PlanContext): Facts => {
  const { alternate, repair, missing } = plan
  if (repair) {
    return {
      Keys: missing.length > 0 ? ['not copied: a user that is created may lack its keys'] : [],
      Downtime: formatDowntime(plan, hooks.includes('before-change')),
    }
  }
  if (!alternate) return { Downtime: ['applications must log out first, or the rotation pauses'] }
  const [from, to] =
    alternate === true ? ['the user in use', 'the other'] : [alternate.from, alternate.to]
  return {
    Switch: [`from ${from} to ${to}, if both can use the same keys`],
    Downtime: ['none: applications stay logged in'],
  }
}

/** Lines by label. A label without lines isn't shown. */
type Facts = Record<string, readonly string[]>

const factLines = (facts: Facts): readonly string[] =>
  Object.entries(facts).flatMap(([label, lines]) =>
    lines.map((line, index) => `${(index === 0 ? label : '').padEnd(9)}  ${line}`),
  )

/** Where the clusters, the store and the lock table are. */
export const renderLocations = (context: PlanContext): readonly string[] =>
  factLines(placesOf(context))

const exceptionsOf = (plan: Plan, context: PlanContext): Facts => {
  const { bakeMs = 0, verbose } = context
  const list = (some: readonly { where: Where }[]) =>
    cutShort(some.map(({ where }) => formatWhere(where)))
  const users = plan.users.map(({ user }) => user)
  const signatures = [
    ...[...groupBy(plan.quorums, ({ needed }) => needed)].map(
      ([needed, some]) => `${needed} admins sign each change on ${list(some)}`,
    ),
    ...plan.users.filter(({ mfa }) => mfa).map(({ user }) => `${user} signs its logins (MFA)`),
  ]
  if (signatures.length > 0 && !plan.repair && !context.adminChanges)
    signatures.push('A rollback needs the same signatures again.')
  const cold = coldIn(plan.skipped)
  const replicates = plan.groups.some(({ targets }) =>
    targets.some((target) => usesSyncUser(plan, target)),
  )
  return {
    Secret: (plan.claims ?? []).map((verdict) => CLAIMS[verdict]),
    Password: formatUnstored(plan),
    Found: plan.repair ? formatDefects(plan) : [],
    Admins: (context.adminChanges ?? []).map((change, index) =>
      formatAdminChange(change, index, plan),
    ),
    syncUser: replicates ? SYNC_USER : [],
    Users:
      users.length > 2 || plan.alternate === true
        ? [cutShort(users, ', ', verbose ? users.length : 20)]
        : [],
    Creates: [...groupBy(plan.missing, ({ user }) => user)].map(
      ([user, some]) => `${user} on ${list(some)}`,
    ),
    Cold: cold.map((clusterId) => `${clusterId} has no HSMs. Repair it when you start it.`),
    Skipped: exceptCold(plan.skipped, cold).map(formatSkipped),
    Approvals: signatures,
    'Bake time':
      bakeMs > 0 && !plan.repair ? [`${formatDuration(bakeMs)} between the numbered steps`] : [],
    Utility: verbose ? [`${plan.utility} ${plan.utilityVersion ?? ''}`.trim()] : [],
    ...downtimeOf(plan, context),
    Rollback: [formatRollback(plan)],
    ...(context.adminChanges && !plan.repair && OF_ADMIN_ROTATION),
  }
}

const OF_ADMIN_ROTATION: Facts = {
  'Bake time': [],
  Downtime: ['none, and no hook runs; people must log out as these admins'],
  Rollback: ['none: if it stops, one admin still works, and you run it again'],
}

const formatAdminChange = ({ user, by, clusterIds }: AdminChange, index: number, plan: Plan) => {
  const change = `${index === 0 ? 'first' : 'then'} ${by} sets ${user}`
  return plan.repair ? `${change} on ${cutShort(clusterIds)}` : change
}

const formatSkipped = ({ clusterId, hsmId, because }: Skipped): string =>
  because ? `${clusterId}: ${formatWhyLeft(because)}` : `${hsmId ?? clusterId} keeps its password`

const formatRollback = ({ repair, rollback }: Plan): string => {
  if (repair) return 'none: other passwords that HSMs have are overwritten'
  const text = ROLLBACK[rollback.reason]
  return rollback.possible === false ? paint('failed', text) : text
}

const placesOf = ({ locations, store }: PlanContext): Facts => {
  const accounts = [...groupBy(locations.clusters, formatAccount)]
  const { store: secret, lock } = locations
  const file = /^file:(.*)/s.exec(store)?.[1]
  // The next line has the Region and the account, with which an ARN is wider than the screen.
  const name = store.replace(/(?<=^secretsmanager:).*/, secretNameOf)
  // Without a store there is no family, whose settings might have a lock.
  const withoutLock =
    store === '' ? [] : ['this host only: another host could rotate at the same time']
  return {
    Account: accounts.map(([account, clusters]) =>
      accounts.length === 1
        ? account
        : `${account}: ${cutShort(clusters.map(({ clusterId }) => clusterId))}`,
    ),
    Passwords:
      file === undefined
        ? [name, secret ? `in ${secret.region}, account ${formatAccount(secret)}` : ''].filter(
            Boolean,
          )
        : [`only on this host, back it up: ${file}`],
    Lock: lock === null ? withoutLock : [`dynamodb:${lock.table}, account ${formatAccount(lock)}`],
  }
}
