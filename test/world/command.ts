import { NO_LOCATIONS } from '../../src/aws/location.js'
import { optionNamed } from '../../src/cli/options/table.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { RotationId } from '../../src/common/ids.js'
import { HOOKS } from '../../src/common/problems/rotation.js'
import type { Stage } from '../../src/common/stages.js'
import { concludeRotation } from '../../src/rotation/conclude.js'
import { readDue } from '../../src/rotation/due.js'
import type { RunOptions } from '../../src/rotation/engine/ports.js'
import { type Summary, summarize } from '../../src/rotation/history/summary.js'
import type { NewPassword } from '../../src/rotation/passwords/passwords.js'
import { findRecords } from '../../src/rotation/record/record-store.js'
import { requireFit, type Scope } from '../../src/rotation/record/scope.js'
import type { Rollout } from '../../src/rotation/record/targets.js'
import { resumeRotation } from '../../src/rotation/resume.js'
import { startRotation } from '../../src/rotation/start.js'
import { findSwitch } from '../../src/rotation/switch-back.js'
import { secretOf } from './passwords.js'
import { portsOf } from './ports.js'
import type { Process } from './process.js'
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
]
const VALUES = [
  'without',
  'only',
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

/** The family's settings. Once a start has had `--alternate`, that is one of them. */
export const scopeOf = ({ userKeys, clusters, processes }: World): Scope => ({
  family: FAMILY,
  users: userKeys,
  clusters: clusters.map(({ id, region }) => ({ clusterId: id, region })),
  alternate: processes.some(({ commandLine }) => commandLine.includes('--alternate')),
})

/**
 * Does for `start`, `resume` and `rollback` what the command line does around the engine. A
 * password is `env:NAME` for the password NAME, or `generate` for `new`, `new2`, …. A time is in
 * seconds. `--without CLUSTER` starts with flags that don't name it, and `--no-family` without
 * settings that do. `--only USER` names one user of the family. `--new-password` and
 * `--current-password` may have `USER=` before the value.
 */
export const runCommand = async (process: Process): Promise<Summary> => {
  const { world, commandLine } = process
  const [command] = commandLine.split(' ')
  const flags = flagsOf(commandLine)
  const flag = (name: string) => flags.get(name)?.at(-1)
  const milliseconds = (name: string) => Number.parseInt(flag(name) ?? '0', 10) * 1000
  const ports = portsOf(process)
  const users = (flags.get('only') as UserKey[] | undefined) ?? world.userKeys

  let generated: string | undefined
  const secret = (source: string) => {
    if (source.startsWith('env:')) return secretOf(source.slice(4))
    generated ??= world.generatePassword()
    return secretOf(generated)
  }
  const byUser = <T>(
    name: string,
    read: (source: string, user: UserKey) => T,
    fallback?: string,
  ) => {
    const values = flags.get(name) ?? []
    const sourceOf = (user: UserKey) =>
      values.find((value) => value.startsWith(`${user}=`))?.slice(user.length + 1) ??
      values.findLast((value) => !value.includes('=')) ??
      fallback
    return new Map(
      users.flatMap((user) =>
        sourceOf(user) ? [[user, read(sourceOf(user) ?? '', user)] as const] : [],
      ),
    )
  }
  const newPassword = (source: string): NewPassword => {
    if (source.startsWith('store:')) return { versionId: source.slice(6) }
    return source === 'current' ? source : secret(source)
  }
  const oldPassword = (source: string, user: UserKey) =>
    source === 'prompt'
      ? secretOf(world.hsms[0]?.accounts.get(user.slice(3))?.password ?? '')
      : secret(source)

  const options: RunOptions = {
    invocation: {
      hooks: HOOKS,
      version: '1.0.0',
      store: world.store.description,
      admins: ['admin'],
      identities: [],
      locations: NO_LOCATIONS,
      reason: flag('reason') ?? null,
      ticket: null,
    },
    skip: flags.get('skip') ?? [],
    createMissing: flags.has('create-missing'),
    pauseBefore: (flag('pause-before') ?? null) as Stage | null,
    bakeMs: milliseconds('bake-time'),
    drainMs: milliseconds('wait-for-drain'),
    lockoutLimit: Number(flag('lockout-limit') ?? optionNamed('lockout-limit')?.default),
    retry: flags.has('retry'),
    dryRun: flags.has('dry-run'),
  }

  // With `--due`, a start resumes what is open, and is refused with TAKEN_OVER if the password
  // isn't due.
  const schedule = { users, clusterIds: world.clusters.map(({ id }) => id), everyMs: EVERY_MS }
  const isResumed =
    flags.has('due') && (await readDue(world.store, schedule, world.time.now())).open !== null
  if (command === 'start' && !isResumed) {
    const named = world.clusters.filter(({ id }) => id !== flag('without'))
    const clusters = named.map(({ id, region, listed, hsms }) => {
      const hsmIds = listed ? hsms.map((hsm) => hsm.id) : []
      return { clusterId: id, region, profile: null, account: '111122223333', hsmIds }
    })
    const canAsk = typeof world.answer === 'boolean'
    const request = {
      ...options,
      family: FAMILY,
      clusters,
      familyClusters: flags.has('no-family') ? [] : scopeOf(world).clusters,
      users,
      alternate: flags.has('alternate'),
      rollout: (flag('rollout') ?? 'one-region-at-a-time') as Rollout,
      newPasswords: byUser('new-password', newPassword, 'generate'),
      schedule: flags.has('due') ? schedule : undefined,
      typedPasswords: byUser('current-password', oldPassword),
      discardPending: flags.has('discard-pending'),
      noRollback: flags.has('no-rollback') ? 'accepted' : canAsk ? 'ask' : 'refused',
    } as const
    return summarize(await startRotation(request, ports))
  }

  const continuing = isResumed ? 'resume' : command
  if (continuing !== 'resume' && continuing !== 'rollback')
    throw new Error(`the world has no command ${command}`)
  const [open] = await findRecords(world.store, users)
  const rotationId = (flag('rotation') ?? world.rotationId) as RotationId
  const scope = scopeOf(world)
  const mayBeSwitch = open === undefined && command === 'rollback' && scope.alternate
  const switched = mayBeSwitch ? await findSwitch(ports.store, { rotationId, users }, scope) : null
  const record = open ?? switched?.record
  if (record !== undefined) requireFit(record, scope, world.time.now())
  await switched?.reopen(ports)
  if (record === undefined) {
    const isRunning = async (id: string) => process.machine.lockHolder?.rotationId === id
    const faultFreePorts = {
      journals: process.machine.journals,
      store: world.store,
      clock: ports.clock,
      isRunning,
    }
    return (
      await concludeRotation({ rotationId, users, scope, command: continuing }, faultFreePorts)
    ).summary
  }
  const request = {
    ...options,
    command: continuing,
    record,
    scope,
    replacements: byUser('new-password', secret),
    newPasswordOf: async () => secret('generate'),
    leased: flags.has('lock'),
    due: flags.has('due'),
  } as const
  return summarize(await resumeRotation(request, ports))
}
