import type { FamilyCheck } from '../../src/check/verdict.js'
import { LockstepError } from '../../src/common/errors.js'
import { type HsmUserRef, type UserKey, userOfKey } from '../../src/common/hsm-user.js'
import type { ClusterId, RegionName, RotationId } from '../../src/common/ids.js'
import type { Stage } from '../../src/common/stages.js'
import type { RecoveryResult } from '../../src/dr/result.js'
import { check } from '../../src/family/actions/check.js'
import { type NotDue, rotateIfDue } from '../../src/family/actions/due.js'
import { resume, rollback } from '../../src/family/actions/resume.js'
import { rotate } from '../../src/family/actions/rotate.js'
import type { RunOptions } from '../../src/family/actions/run.js'
import { repair } from '../../src/family/admins/repair-admins.js'
import { endAdminRotation, rotateAdmin } from '../../src/family/admins/rotate-admin.js'
import { scopeOf as scopeOfSettings } from '../../src/family/members.js'
import { withOverrides } from '../../src/family/overrides.js'
import { failback } from '../../src/family/recovery/failback.js'
import { failover } from '../../src/family/recovery/failover.js'
import { parseSettings, type Settings } from '../../src/family/settings.js'
import type { ForUser } from '../../src/family/values.js'
import type { Summary } from '../../src/rotation/history/summary.js'
import type { Scope } from '../../src/rotation/record/scope.js'
import type { Rollout } from '../../src/rotation/record/targets.js'
import type { NewPasswordForm, SecretForm } from '../../src/secrets/secret-form.js'
import type { Hsm } from './fleet.js'
import type { Process } from './process.js'
import { contextOf } from './services.js'
import type { World } from './world.js'

export const FAMILY = 'payments'
export const EVERY_MS = 24 * 3_600_000

const SWITCHES = [
  'no-family',
  'alternate',
  'create-missing',
  'no-rollback',
  'retry',
  'discard-pending',
  'dry-run',
  'yes',
  'due',
  'no-login',
  'admin-login',
]
const VALUES = [
  'without',
  'only',
  'lost',
  ...[
    'skip',
    'reason',
    'rotation',
    'store',
    'new-password',
    'current-password',
    'admin-password',
    'lockout-limit',
  ],
  ...['rollout', 'pause-before', 'bake-time', 'wait-for-drain', 'lock', 'user'],
]

/** The values of each flag, in the order in which they were typed. */
export const flagsOf = (commandLine: string): Map<string, string[]> => {
  const flags = new Map<string, string[]>()
  for (const flag of commandLine.split(' --').slice(1)) {
    const [name = '', ...value] = flag.split(' ')
    const isKnown = (value.length === 0 ? SWITCHES : VALUES).includes(name)
    if (!isKnown) throw new Error(`the world has no flag --${flag}`)
    flags.set(name, [...(flags.get(name) ?? []), value.join(' ')])
  }
  return flags
}

/** The HSMs that `--skip` doesn't name. */
const unskipped = ({ hsms }: World, skips: readonly string[] = []): Hsm[] =>
  hsms.filter(
    ({ id, cluster }) => ![id, cluster.id, cluster.region].some((name) => skips.includes(name)),
  )

/** Whether a command is `check`. */
export const isCheck = (commandLine: string): boolean => commandLine.startsWith('check')

/** Whether a command is `failover` or `failback`. */
export const isRecovery = (commandLine: string): boolean => commandLine.startsWith('fail')

/** Whether a command is a scheduler's. */
export const isJob = (commandLine: string): boolean => commandLine.includes('--due')

/** Whether a command makes a new record: `start` or `repair`. */
export const isStart = (commandLine: string): boolean => /^(start|repair)\b/.test(commandLine)

/** The family's settings. Once a start has had `--alternate`, that is one of them. */
export const familyOf = (world: World): Settings => ({
  name: FAMILY,
  ...clustersOf(world),
  users: world.userKeys.map(userOfKey),
  alternate:
    world.alternates ||
    world.processes.some(({ commandLine }) => commandLine.includes('--alternate')),
  everyMs: EVERY_MS,
  admins: [{ cluster: null, value: { type: 'CO', name: 'admin' } }],
  adminPasswords: [{ cluster: null, value: named(world.adminPassword) }],
  newPasswords: [{ user: null, value: { kind: 'generate' } }],
  store: { kind: 'command', command: 'memory' },
  ...(world.adminStore &&
    parseSettings({ 'second-admin': 'admin2', 'admin-store': 'command:admins' })),
  beforeChange: 'stop',
  afterChange: 'start',
})

export const scopeOf = (world: World): Scope => scopeOfSettings(familyOf(world))

const clustersOf = ({ clusters }: World, without?: string): Settings => {
  const refsOf = (areCold: boolean) =>
    clusters
      .filter(({ isInFamily }) => isInFamily)
      .filter(({ id, mayBeCold }) => id !== without && mayBeCold === areCold)
      .map(({ id, region }) => ({ clusterId: id, region }))
  const [source, ...destinations] = refsOf(false)
  return { ...(source && { source }), destinations, cold: refsOf(true) }
}

const named = (name: string): SecretForm => ({ kind: 'env', name })

/**
 * Runs the library's action for a command, without `rotate` or `dr`. A password is `env:NAME` for the
 * password NAME, or `generate` for `new`, `new2`, …. A time is in seconds. `--without CLUSTER`
 * starts with flags that don't name it, and `--no-family` without settings that do. `--only USER`
 * names one user of the family. `--new-password` and `--current-password` may have `USER=` before
 * the value.
 */
export const runCommand = async (
  process: Process,
): Promise<Summary | NotDue | FamilyCheck | RecoveryResult> => {
  const { world, commandLine } = process
  const [command] = commandLine.split(' ')
  const flags = flagsOf(commandLine)
  const overrides = overridesOf(world, flags, isStart(commandLine))
  const { name: _, ...unnamed } = familyOf(world)
  const family = flags.has('no-family') ? unnamed : familyOf(world)
  const context = contextOf(process, withOverrides(family, overrides))
  const options = {
    ...runOptions(world, flags),
    rotationId: flags.get('rotation')?.at(-1) as RotationId | undefined,
    noRollback: flags.has('no-rollback'),
    discardPending: flags.has('discard-pending'),
    currentPasswords: overrides.currentPasswords,
    newPasswords: overrides.newPasswords,
    adminLogin: flags.has('admin-login'),
    adminPasswords: flags.get('admin-password')?.map(adminPasswordOf),
  }
  if (command === 'check') return check(context, { ...options, login: !flags.has('no-login') })
  const lost = (flags.get('lost') ?? []) as RegionName[]
  if (command === 'failback') return failback(context, { ...options, lost })
  if (command === 'failover') return failover(context, { ...options, lost })
  const action = flags.has('due') ? rotateIfDue : ACTIONS[command ?? '']
  if (action === undefined) throw new Error(`the world has no command ${command}`)
  const result = await action(context, options)
  return 'summary' in result ? result.summary : result
}

const ACTIONS: Readonly<Record<string, typeof rotate>> = {
  start: rotate,
  repair,
  resume,
  rollback,
  admin: rotateAdmin,
  'end-admin': async (...call) =>
    (await endAdminRotation(...call)) ?? Promise.reject(new LockstepError({ code: 'NO_ROTATION' })),
}

/** Reads `CLUSTER=env:NAME`. */
const adminPasswordOf = (text: string) => {
  const [clusterId, name = ''] = text.split('=env:')
  return { cluster: { clusterId: clusterId as ClusterId }, value: named(name) }
}

type Flags = ReturnType<typeof flagsOf>

const runOptions = (world: World, flags: Flags): RunOptions => ({
  skip: flags.get('skip'),
  reason: flags.get('reason')?.at(-1),
  pauseBefore: flags.get('pause-before')?.at(-1) as Stage | undefined,
  retry: flags.has('retry'),
  dryRun: flags.has('dry-run'),
  confirmed: world.answer === '--yes',
})

const overridesOf = (world: World, flags: Flags, starts: boolean): Settings => {
  const last = (name: string) => flags.get(name)?.at(-1)
  const users = ((flags.get('only') as UserKey[] | undefined) ?? world.userKeys).map(userOfKey)
  const inUse = users.filter(({ name }) => !world.alternates || world.inUse.includes(name))
  const lost = flags.get('lost') ?? world.lost
  // The operator knows the password of the first HSM that has the user. Running clusters go first.
  const hsms = unskipped(world, flags.get('skip'))
  const running = hsms.filter(
    ({ cluster }) => !lost.includes(cluster.region) && cluster.hsms.every(({ answers }) => answers),
  )
  const typed = ({ name }: HsmUserRef) =>
    [...running, ...hsms].flatMap(({ accounts }) => accounts.get(name) ?? [])[0]?.password
  const currentPasswords = passwordsOf(flags.get('current-password'), inUse, (text, user) =>
    named(text === 'prompt' ? (typed(user) ?? 'old') : text.slice(4)),
  )
  const newPasswords = passwordsOf(flags.get('new-password'), inUse, newPasswordOf).map((form) =>
    world.alternates ? { ...form, user: null } : form,
  )
  const limit = last('lockout-limit')
  return {
    ...parseSettings({
      rollout: last('rollout') as Rollout | undefined,
      'bake-time': last('bake-time'),
      'wait-for-drain': last('wait-for-drain'),
      'create-missing': flags.has('create-missing'),
      lock: flags.has('lock') ? 'dynamodb:us-east-1/locks' : undefined,
    }),
    ...(limit && { lockoutLimit: Number(limit) }),
    ...(starts && {
      ...clustersOf(world, last('without')),
      alternate: world.alternates || flags.has('alternate'),
    }),
    ...(currentPasswords.length > 0 && { currentPasswords }),
    ...(newPasswords.length > 0 && { newPasswords }),
    users,
  }
}

/** One value for each user that the texts have one for. */
const passwordsOf = <Form>(
  texts: readonly string[] | undefined,
  users: readonly HsmUserRef[],
  read: (text: string, user: HsmUserRef) => Form,
): ForUser<Form>[] =>
  users.flatMap((user) => {
    const own = texts?.find((text) => text.startsWith(`CU:${user.name}=`))?.replace(/^[^=]*=/, '')
    const text = own ?? texts?.findLast((other) => !other.includes('='))
    return text === undefined ? [] : [{ user, value: read(text, user) }]
  })

const newPasswordOf = (text: string): NewPasswordForm => {
  if (text.startsWith('env:')) return named(text.slice('env:'.length))
  if (text.startsWith('store:')) return { kind: 'store', versionId: text.slice('store:'.length) }
  return { kind: 'generate' }
}
