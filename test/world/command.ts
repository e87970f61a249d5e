import { NO_LOCATIONS } from '../../src/aws/location.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { RotationId } from '../../src/common/ids.js'
import { HOOKS } from '../../src/common/problems/rotation.js'
import type { Secret } from '../../src/common/secret.js'
import type { Stage } from '../../src/common/stages.js'
import { DEFAULTS } from '../../src/family/settings.js'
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
  const line = new CommandLine(world, commandLine)
  const ports = portsOf(process)
  // With `--due`, a start resumes what is open, and is refused with TAKEN_OVER if the password
  // isn't due.
  const isResumed =
    line.has('due') && (await readDue(world.store, line.schedule, world.time.now())).open !== null
  if (isResumed) return continueRotation(process, 'resume', line, ports)
  if (command === 'start') return summarize(await startRotation(startRequest(world, line), ports))
  if (command === 'resume' || command === 'rollback')
    return continueRotation(process, command, line, ports)
  throw new Error(`the world has no command ${command}`)
}

/** The flags of one command, and the users and passwords that they name. */
class CommandLine {
  readonly users: readonly UserKey[]
  readonly schedule
  readonly #flags: Map<string, string[]>
  #generated: string | undefined

  constructor(
    private readonly world: World,
    text: string,
  ) {
    this.#flags = flagsOf(text)
    this.users = (this.#flags.get('only') as UserKey[] | undefined) ?? world.userKeys
    const clusterIds = world.clusters.map(({ id }) => id)
    this.schedule = { users: this.users, clusterIds, everyMs: EVERY_MS }
  }

  has(name: string): boolean {
    return this.#flags.has(name)
  }

  all(name: string): readonly string[] {
    return this.#flags.get(name) ?? []
  }

  last(name: string): string | undefined {
    return this.all(name).at(-1)
  }

  milliseconds(name: string): number {
    return Number.parseInt(this.last(name) ?? '0', 10) * 1000
  }

  secret(source: string): Secret {
    if (source.startsWith('env:')) return secretOf(source.slice(4))
    this.#generated ??= this.world.generatePassword()
    return secretOf(this.#generated)
  }

  byUser<T>(
    name: string,
    read: (source: string, user: UserKey) => T,
    fallback?: string,
  ): Map<UserKey, T> {
    const values = this.all(name)
    const forAll = values.findLast((value) => !value.includes('=')) ?? fallback
    const result = new Map<UserKey, T>()
    for (const user of this.users) {
      const own = values.find((value) => value.startsWith(`${user}=`))?.slice(user.length + 1)
      const source = own ?? forAll
      if (source) result.set(user, read(source, user))
    }
    return result
  }
}

const runOptions = (world: World, line: CommandLine): RunOptions => ({
  invocation: {
    hooks: HOOKS,
    version: '1.0.0',
    store: world.store.description,
    admins: ['admin'],
    identities: [],
    locations: NO_LOCATIONS,
    reason: line.last('reason') ?? null,
    ticket: null,
  },
  skip: line.all('skip'),
  createMissing: line.has('create-missing'),
  pauseBefore: (line.last('pause-before') ?? null) as Stage | null,
  bakeMs: line.milliseconds('bake-time'),
  drainMs: line.milliseconds('wait-for-drain'),
  lockoutLimit: Number(line.last('lockout-limit') ?? DEFAULTS.lockoutLimit),
  retry: line.has('retry'),
  dryRun: line.has('dry-run'),
})

const startRequest = (world: World, line: CommandLine) => {
  const newPassword = (source: string): NewPassword => {
    if (source.startsWith('store:')) return { versionId: source.slice(6) }
    return source === 'current' ? source : line.secret(source)
  }
  const oldPassword = (source: string, user: UserKey) =>
    source === 'prompt'
      ? secretOf(world.hsms[0]?.accounts.get(user.slice(3))?.password ?? '')
      : line.secret(source)
  const named = world.clusters.filter(({ id }) => id !== line.last('without'))
  const clusters = named.map(({ id, region, listed, hsms }) => {
    const hsmIds = listed ? hsms.map((hsm) => hsm.id) : []
    return { clusterId: id, region, profile: null, account: '111122223333', hsmIds }
  })
  const unlessAccepted = typeof world.answer === 'boolean' ? 'ask' : 'refused'
  return {
    ...runOptions(world, line),
    family: FAMILY,
    clusters,
    familyClusters: line.has('no-family') ? [] : scopeOf(world).clusters,
    users: line.users,
    alternate: line.has('alternate'),
    rollout: (line.last('rollout') ?? 'one-region-at-a-time') as Rollout,
    newPasswords: line.byUser('new-password', newPassword, 'generate'),
    schedule: line.has('due') ? line.schedule : undefined,
    typedPasswords: line.byUser('current-password', oldPassword),
    discardPending: line.has('discard-pending'),
    noRollback: line.has('no-rollback') ? 'accepted' : unlessAccepted,
  } as const
}

const continueRotation = async (
  process: Process,
  command: 'resume' | 'rollback',
  line: CommandLine,
  ports: ReturnType<typeof portsOf>,
): Promise<Summary> => {
  const { world, machine } = process
  const { users } = line
  const [open] = await findRecords(world.store, users)
  const rotationId = (line.last('rotation') ?? world.rotationId) as RotationId
  const scope = scopeOf(world)
  const mayBeSwitch = open === undefined && command === 'rollback' && scope.alternate
  const switched = mayBeSwitch ? await findSwitch(ports.store, { rotationId, users }, scope) : null
  const record = open ?? switched?.record
  if (record !== undefined) requireFit(record, scope, world.time.now())
  await switched?.reopen(ports)
  if (record === undefined) {
    const faultFreePorts = {
      journals: machine.journals,
      store: world.store,
      clock: ports.clock,
      isRunning: async (id: string) => machine.lockHolder?.rotationId === id,
    }
    return (await concludeRotation({ rotationId, users, scope, command }, faultFreePorts)).summary
  }
  const request = {
    ...runOptions(world, line),
    command,
    record,
    scope,
    replacements: line.byUser('new-password', (source) => line.secret(source)),
    newPasswordOf: async () => line.secret('generate'),
    leased: line.has('lock'),
    due: line.has('due'),
  } as const
  return summarize(await resumeRotation(request, ports))
}
