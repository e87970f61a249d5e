import { getOrCreate } from '../../src/core/collections.js'
import type { RunEvent } from '../../src/core/io/io.js'
import { formatUser } from '../../src/core/model/hsm-user.js'
import type { Credential } from '../../src/core/model/password.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import {
  CHECK_SYNTAX,
  LOOK_UP_COMMAND,
  type ShellOptions,
  type ShellResult,
} from '../../src/core/os/shell.js'
import { sha256Hex } from '../../src/core/sha256.js'
import type { UntrustedText } from '../../src/core/text/printable.js'
import { Secret } from '../../src/core/text/secret.js'
import { type FamilyContext, openFamily } from '../../src/family/context/family.js'
import type { PasswordSource } from '../../src/family/settings/password-source.js'
import type { FamilySettings } from '../../src/family/settings/settings.js'
import type { RegionState } from '../../src/family/state/document.js'
import type { HsmClient, UtilitySession } from '../../src/hsm/api/hsm-client.js'
import type { ChangeResult, PlanSummary } from '../../src/rotation/model/change.js'
import { Applications } from './applications.js'
import { Calls } from './calls.js'
import { type ChangeName, type ChangeOptions, change } from './changes.js'
import { Cloud } from './cloud.js'
import { Hsms } from './hsms.js'
import {
  ADMIN_PASSWORD,
  ADMIN_SECRET,
  ADMIN_STATE,
  FIRST_PASSWORD,
  fleetOf,
  type Layout,
  STATE,
  settingsOf,
} from './layout.js'
import { Process } from './process.js'
import { MemorySession } from './session.js'
import { runSigner } from './signers.js'
import { VirtualTime } from './virtual-time.js'

/** The world's default for `response-timeout`. No command takes effect later than that. */
export const RESPONSE_TIMEOUT_MS = 60_000

/** The longest time by which a read from AWS may lag, as the promises assume. */
export const MAX_READ_LAG_MS = 5_000

/** What a run does with its family. */
type Command<Result> = (family: FamilyContext) => Promise<Result>

/** How a run is started. `skewMs` is how far its host's clock is ahead. */
type RunOptions = Parameters<typeof openFamily>[2] & { readonly skewMs?: number }

/**
 * A family's HSMs, secrets and applications in memory, on which lockstep's real functions run. Time
 * jumps ahead whenever all wait, so a command must not use real files or processes.
 *
 * @example
 * const world = new World({ utility: 'cmu', hooks: true })
 * world.calls.at({ name: 'replicate', region: EU }, 'kill-after')
 * await world.startChange('rotate').stopped()
 * await world.change('repair', { takeOver: true })
 * expect(world.acceptsPublished(EU)).toBe(true)
 */
export class World {
  readonly calls = new Calls()
  readonly hsms: Hsms
  readonly cloud: Cloud
  readonly applications: Applications
  /** What lockstep.yaml says. A test replaces it to simulate an edit of that file. */
  settings: FamilySettings
  readonly processes: Process[] = []
  /** The plans that `confirm` has been shown. */
  readonly plans: PlanSummary[] = []
  /** The hooks that have run to their end, such as `before-change us-east-1`. */
  readonly hooks: string[] = []
  /** The commands that this host lacks. A hook's command has that hook's name. */
  readonly missingCommands = new Set<string>()
  /** What a person types at the next prompts. If it's empty, there is no terminal. */
  readonly typed: Secret[] = []
  /** Returns how long a signer takes to answer. A test may replace it. */
  signingMs = (_name: string): number => 0
  /** What the commands of `sourceOf` print. */
  readonly #passwordsByCommand = new Map<string, Secret>()
  /** A cache of the states by their JSON text, since the checker reads each many times. */
  readonly #parsedStates = new Map<string, Stored<RegionState> | null>()
  #idCount = 0

  /**
   * Creates the HSMs and secrets of a layout, and starts its applications if it has hooks.
   * @param time the clock, which two worlds must share if one command works on both
   */
  constructor(
    private readonly layout: Layout = {},
    readonly time = new VirtualTime(),
  ) {
    this.settings = settingsOf(layout)
    this.hsms = new Hsms(fleetOf(layout))
    const { regions } = this.settings
    const enabled = new Set([...regions, ...this.hsms.all.map(({ region }) => region)])
    this.cloud = new Cloud(this.time, this.hsms, [...enabled])
    this.applications = new Applications(this.hsms)
    this.#createSecrets(layout)
    if (layout.hooks)
      for (const region of regions) this.applications.start(region, this.#firstCredentials)
  }

  /** Starts a command on some host, without waiting for it. It runs whenever time passes. */
  start<Result>(command: Command<Result>, options: RunOptions = {}): Process<Result> {
    const pid = this.processes.length + 1
    const process = new Process<Result>(pid, this.time, this.calls, options.skewMs ?? 0, this.typed)
    this.processes.push(process)
    const family = openFamily(this.settings, process, {
      ...options,
      services: {
        aws: this.cloud.open(process),
        clock: process,
        randomId: () => this.#nextId(),
        openClient: async ({ utility }) => this.#openClient(process, utility),
        runShell: (line, shellOptions) => this.#runShell(process, line, shellOptions),
      },
    })
    void process.follow(command(family))
    return process
  }

  /** Runs a command to its end, and returns or throws what it does. */
  run<Result>(command: Command<Result>, options?: RunOptions): Promise<Result> {
    return this.start(command, options).result()
  }

  /** Starts `runChange`, and says yes to its plan. */
  startChange(name: ChangeName, request: Partial<ChangeOptions> = {}) {
    return this.start((family) => change(family, name, { confirm: this.confirm, ...request }))
  }

  /** Runs `runChange` to its end. */
  change(name: ChangeName, request?: Partial<ChangeOptions>): Promise<ChangeResult> {
    return this.startChange(name, request).result()
  }

  /** Records plans, and says yes. */
  readonly confirm = async (plans: readonly PlanSummary[]): Promise<boolean> => {
    this.plans.push(...plans)
    return true
  }

  /** What the last run has reported. */
  get events(): readonly RunEvent[] {
    return this.processes.at(-1)?.events ?? []
  }

  /** Returns a source for a flag such as `--current-password`. */
  sourceOf(password: Secret): PasswordSource {
    const value = `print-password-${this.#passwordsByCommand.size}`
    this.#passwordsByCommand.set(value, password)
    return { kind: 'command', value }
  }

  /**
   * Returns what a Region's state, or its `ADMIN_STATE`, really has, with its passwords as plain
   * text.
   */
  state(region: string, name = STATE): Stored<RegionState> | null {
    const text = this.cloud.read(region, name) ?? 'null'
    return getOrCreate(this.#parsedStates, text, () => JSON.parse(text))
  }

  /** Returns the name of a user's secret. */
  secretOf(user = this.settings.users[0].name): string {
    return this.settings.secret?.replace('{user}', user) ?? ''
  }

  /** Returns what a Region has in the secrets that lockstep.yaml names, or else in its state. */
  published(region: string): Credential[] {
    return this.#readCredentials(region, (user) => this.secretOf(user))
  }

  /**
   * Returns what a Region's applications would get now. That is what the Region has published,
   * unless they still read a former secret.
   */
  readByApplications(region: string): Credential[] {
    const { formerSecrets } = this.applications
    return this.#readCredentials(region, (user) => formerSecrets.get(user) ?? this.secretOf(user))
  }

  #readCredentials(region: string, secretOf: (user: string) => string): Credential[] {
    if (this.settings.secret === undefined)
      return this.credentialsOf(region, this.state(region)?.lastPublished)
    return this.#firstCredentials.flatMap(({ user }) => {
      const text = this.cloud.read(region, secretOf(user.name))
      const { username, password } = JSON.parse(text ?? '{}')
      return password ? { user: { ...user, name: username }, password: new Secret(password) } : []
    })
  }

  /** Returns the credentials of a generation, as a Region's state has them. */
  credentialsOf(region: string, generation: string | null | undefined): Credential[] {
    const passwords = this.state(region)?.generations.find(({ id }) => id === generation)?.passwords
    return this.settings.users.flatMap((user) => {
      const password = passwords?.[formatUser(user)]
      return password === undefined ? [] : { user, password: new Secret(password) }
    })
  }

  /** Tells whether a Region has published something, and all its HSMs accept that. */
  acceptsPublished(region: string): boolean {
    const published = this.published(region)
    return (
      published.length > 0 &&
      published.every(({ user, password }) => this.hsms.accept(user.name, password, region))
    )
  }

  /** Tells whether a Region's applications are running, with passwords that all its HSMs accept. */
  applicationsWork(region: string): boolean {
    const credentials = this.applications.running.get(region)
    return (
      credentials?.every(({ user, password }) => this.hsms.accept(user.name, password, region)) ??
      false
    )
  }

  /** Puts a password into a Region's secret, as another tool would. */
  overwriteSecret(region: string, password: Secret, user = this.settings.users[0].name): void {
    const text = JSON.stringify({ username: user, password: password.reveal() })
    this.cloud.write(region, this.secretOf(user), text)
  }

  /** Cuts a Region off, with its APIs, its HSMs and its replication, or brings it back. */
  setLost(region: string, isLost = true): void {
    if (isLost) this.cloud.unreachable.add(region)
    else this.cloud.unreachable.delete(region)
    this.cloud.secrets.setLost(region, isLost)
    this.hsms.setReachable(region, !isLost)
  }

  /**
   * Returns a separate world with the present time, HSMs and values of secrets. It has no runs, and
   * its AWS has no faults. The layout's secrets must not be replicated.
   */
  copy(): World {
    const secrets = this.settings.secret === undefined ? 'none' : 'empty'
    const layout = { ...this.layout, settings: this.settings, secrets } as const
    const copy = new World(layout, new VirtualTime(this.time.now()))
    copy.hsms.copyFrom(this.hsms)
    copy.#idCount = this.#idCount
    const { regions, users, secret } = this.settings
    const names = new Set([
      STATE,
      ADMIN_SECRET,
      ...(this.layout.secondAdmin ? [ADMIN_STATE] : []),
      ...(secret ? users.map(({ name }) => this.secretOf(name)) : []),
    ])
    for (const region of regions) {
      for (const name of names) {
        const text = this.cloud.read(region, name)
        if (text !== null) copy.cloud.write(region, name, text)
      }
    }
    return copy
  }

  /**
   * Returns the digits of a generation's ID. IDs break ties between decisions, so every world gives the
   * same ones. They're hashed, so that the later of two isn't always the greater.
   */
  #nextId(): string {
    this.#idCount += 1
    return sha256Hex(String(this.#idCount)).slice(0, 8)
  }

  /** The credentials that applications begin with, one for each secret. */
  get #firstCredentials(): Credential[] {
    const { users, alternate } = this.settings
    return (alternate ? [users[0]] : users).map((user) => ({ user, password: FIRST_PASSWORD }))
  }

  #createSecrets({ secrets: kind = 'regional', secondAdmin }: Layout): void {
    const { regions } = this.settings
    for (const region of regions) {
      this.cloud.send(region, 'CreateSecret', { Name: STATE })
      if (secondAdmin) this.cloud.send(region, 'CreateSecret', { Name: ADMIN_STATE })
      this.cloud.send(region, 'CreateSecret', { Name: ADMIN_SECRET })
      this.cloud.write(region, ADMIN_SECRET, ADMIN_PASSWORD.reveal())
    }
    if (kind === 'none') return
    const primaries = kind === 'replicated' ? regions.slice(0, 1) : regions
    const AddReplicaRegions = regions.slice(primaries.length).map((Region) => ({ Region }))
    for (const region of primaries) {
      for (const { user, password } of this.#firstCredentials) {
        this.cloud.send(region, 'CreateSecret', {
          Name: this.secretOf(user.name),
          AddReplicaRegions,
        })
        if (kind !== 'empty') this.overwriteSecret(region, password, user.name)
      }
    }
  }

  #openClient(process: Process, utility: UtilityName): HsmClient<UtilitySession> {
    return {
      utility,
      responseTimeoutMs: this.settings.responseTimeoutMs ?? RESPONSE_TIMEOUT_MS,
      readVersion: async () => (utility === 'cmu' ? null : this.hsms.fleet.switches.cliVersion),
      open: (targets, signal) =>
        new MemorySession(utility, this.hsms, process, targets, signal).connect(),
    }
  }

  /** Simulates a shell command, which is a signer, a password source or a hook. */
  async #runShell(process: Process, name: string, options: ShellOptions): Promise<ShellResult> {
    if (name === CHECK_SYNTAX) return { error: null, output: Buffer.alloc(0) }
    if (name === LOOK_UP_COMMAND) {
      const isMissing = this.missingCommands.has(String(options.input).trim())
      return { error: null, output: Buffer.from(isMissing ? 'missing\n' : '') }
    }
    if (this.missingCommands.has(name))
      return { error: 'exited with code 127', output: Buffer.alloc(0) }
    const signer = /^sign (\w+)$/.exec(name)?.[1]
    if (signer) return runSigner(process, signer, this.signingMs(signer), options)
    const password = this.#passwordsByCommand.get(name)
    if (password !== undefined) return { error: null, output: Buffer.from(password.reveal()) }
    const { LOCKSTEP_REGION: region = '', LOCKSTEP_GENERATION } = options.variables ?? {}
    const wasInterrupted = process.signal.aborted
    const succeeded = await process.call({ name, region }, (call) => {
      if (call.fault === 'deny') return false
      const isKilled =
        options.signal?.aborted || (!wasInterrupted && process.signal.reason === 'SIGINT')
      if (isKilled || call.fault === 'partial') {
        // Halfway through either hook, applications are stopped.
        if (this.settings.hooks['before-change']) this.applications.stop(region)
        call.outcome = isKilled ? 'killed' : 'failed'
        return false
      }
      call.outcome = 'done'
      this.hooks.push(`${name} ${region}`)
      this.#runHook(name, region, LOCKSTEP_GENERATION)
      return true
    })
    return { error: succeeded ? null : 'exited with code 1', output: Buffer.alloc(0) }
  }

  /**
   * Stops or starts a Region's applications. Without a secret, `after-change` gets its passwords as
   * `password get` would give them.
   */
  #runHook(name: string, region: string, generation: string | undefined): void {
    const { killedSessionMs } = this.hsms.fleet.switches
    if (name === 'before-change' && killedSessionMs > 0)
      this.time.after(killedSessionMs, this.applications.kill(region))
    else if (name === 'before-change') this.applications.stop(region)
    else if (this.settings.secret) this.applications.start(region, this.readByApplications(region))
    else this.applications.start(region, this.credentialsOf(region, generation))
  }
}

/** Returns a world after its first rotation, without that rotation's calls and hooks. */
export async function rotatedWorld(layout?: Layout): Promise<World> {
  const world = new World(layout)
  await world.change('rotate')
  world.calls.all.length = 0
  world.hooks.length = 0
  return world
}

/** The type of a value after a round trip through JSON, in which passwords are plain strings. */
type Stored<T> = T extends Secret | UntrustedText | string
  ? string
  : { [Key in keyof T]: Stored<T[Key]> }
