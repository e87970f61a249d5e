import { randomBytes } from 'node:crypto'
import { dirname } from 'node:path'
import { type Aws, type AwsScope, scopeKey } from '../../aws/aws.js'
import { describeClusters } from '../../aws/cloudhsm.js'
import { openAws } from '../../aws/open-aws.js'
import { AwsSecret } from '../../aws/secret.js'
import { getOrCreate } from '../../core/collections.js'
import { LockstepError } from '../../core/errors/errors.js'
import type { ClusterId, RegionName } from '../../core/ids.js'
import { type Clock, systemClock } from '../../core/io/clock.js'
import { type GuardedIo, withInterruptGuard } from '../../core/io/interrupt-guard.js'
import type { Io } from '../../core/io/io.js'
import { type Cluster, formatCluster } from '../../core/model/cluster.js'
import { type HsmUserRef, sameUser } from '../../core/model/hsm-user.js'
import type { UtilityName } from '../../core/model/utility.js'
import { runShell, type ShellOptions, type ShellResult } from '../../core/os/shell.js'
import type { CommandName, FamilyCommandName, FlagsOf } from '../../core/steps/command.js'
import { LockstepCommand } from '../../core/steps/command.js'
import type { GlobalFlags } from '../../core/steps/global-flags.js'
import { NO_GLOBAL_FLAGS, toEnvVariables } from '../../core/steps/global-flags.js'
import type { Secret } from '../../core/text/secret.js'
import type { HsmClient } from '../../hsm/api/hsm-client.js'
import type { Transcript } from '../../hsm/api/transcript.js'
import { SignatureCollector } from '../../hsm/approvals/collector.js'
import { withApprovals } from '../../hsm/approvals/session.js'
import { chooseUtility } from '../../hsm/client-config/installation.js'
import { openClient } from '../../hsm/open-client.js'
import {
  type AdminPasswordFlag,
  type PasswordSource,
  type PasswordSpec,
  type ReadPasswordOptions,
  readPassword,
} from '../settings/password-source.js'
import {
  type ClusterSettings,
  type FamilySettings,
  scopeOf,
  settingsOfAdmins,
  withSignIn,
} from '../settings/settings.js'
import { KeyMemoryStore } from '../state/key-memory-store.js'
import { AdminLoginCache, AdminPasswords } from './admin-passwords.js'
import { FamilyHooks } from './hooks.js'
import { FamilyStates } from './states.js'

/** A family's connections to the outside world, which tests replace. */
interface FamilyServices {
  readonly aws: Aws
  readonly clock: Clock
  readonly randomId: () => string
  readonly openClient: typeof openClient
  readonly runShell: typeof runShell
}

/** The flags that the commands of one incident must share to end up in the same record. */
interface IncidentFlags {
  readonly reason?: string | undefined
  readonly out?: string | undefined
  readonly all?: boolean | undefined
}

/**
 * The commands that add to an incident's record. If a step suggests one of them, it repeats this
 * run's `IncidentFlags`.
 */
const RECORDING_COMMANDS: readonly CommandName[] = ['dr failover', 'dr failback']

/** Options that apply to one run only, and so aren't in lockstep.yaml. */
export interface OpenFamilyOptions extends Partial<GlobalFlags> {
  /** Whether lockstep.yaml has several families, and the command works on all of them. */
  readonly isWholeFile?: boolean
  /** The flags of a command that keeps an incident's record. Suggested commands repeat them. */
  readonly incidentFlags?: IncidentFlags | undefined
  readonly adminPasswords?: readonly AdminPasswordFlag[] | undefined
  readonly transcript?: Transcript | undefined
  /** The admins' passwords and logins, which all families of one command share. */
  readonly adminLoginCache?: AdminLoginCache
  readonly services?: Partial<FamilyServices> | undefined
}

/**
 * Connects a family's settings to AWS, its state, the utility and its hooks, for one run.
 * @throws {LockstepError} `USAGE` if `--admin-password` names a cluster that isn't in the family
 */
export function openFamily(
  settings: FamilySettings,
  io: Io,
  options: OpenFamilyOptions = {},
): FamilyContext {
  const clusterIds: string[] = settings.members.map(({ clusterId }) => clusterId)
  for (const { clusterId } of options.adminPasswords ?? []) {
    if (clusterId === null || clusterIds.includes(clusterId)) continue
    throw new LockstepError(
      'USAGE',
      `${clusterId} isn't a cluster of ${settings.name}`,
      `In --admin-password, name one of these: ${clusterIds.join(', ')}`,
    )
  }
  return new FamilyContext(withSignIn(settings, options), withInterruptGuard(io), {
    adminLoginCache: new AdminLoginCache(),
    ...options,
  })
}

/**
 * A family's settings together with the services that one run needs. Create it with `openFamily`,
 * which does no I/O. The methods throw `LockstepError`.
 */
export class FamilyContext {
  readonly aws: Aws
  readonly clock: Clock
  /** Returns eight random hexadecimal digits, for a generation's ID. */
  readonly randomId: () => string
  /**
   * The family as `rotate admin` sees it: the same clusters, with the two admins as `users` and
   * `admin-state` as `state`. Null if the family has no `admin-state`.
   */
  readonly adminContext: FamilyContext | null
  readonly adminPasswords: AdminPasswords
  readonly states: FamilyStates
  readonly keyMemories: KeyMemoryStore
  readonly hooks: FamilyHooks
  readonly #clients = new Map<UtilityName, Promise<HsmClient>>()
  readonly #signatures: SignatureCollector

  constructor(
    readonly settings: FamilySettings,
    readonly io: GuardedIo,
    private readonly options: OpenFamilyOptions & { adminLoginCache: AdminLoginCache },
    /** The clusters that AWS last listed, by `scopeKey`, including those outside the family. */
    private readonly listings = new Map<string, readonly Cluster[]>(),
  ) {
    this.aws = options.services?.aws ?? openAws(io)
    this.clock = options.services?.clock ?? systemClock
    this.randomId = options.services?.randomId ?? (() => randomBytes(4).toString('hex'))
    const { name, members } = settings
    const { adminPasswords: flags = [], adminLoginCache } = options
    const readers = { ...this.#readers, init: this.command('init') }
    this.adminPasswords = new AdminPasswords(name, members, flags, readers, adminLoginCache)
    this.states = new FamilyStates(this, this.#readers)
    this.keyMemories = new KeyMemoryStore(this)
    this.hooks = new FamilyHooks(this)
    this.#signatures = new SignatureCollector(
      settings.signers,
      this.clock,
      io,
      this.runCommand.bind(this),
    )
    this.adminContext = this.#openAdmins()
  }

  /**
   * Runs work that a signal must not cut short. For this family, the signal takes effect afterward.
   * The command's other families see it at once, except in their calls to AWS.
   */
  uninterrupted<T>(work: () => Promise<T>): Promise<T> {
    return this.io.interruptGuard.during(() => this.aws.uninterrupted(work))
  }

  /** Opens the file's other families that log in on this cluster as the same admin. */
  openFamiliesSharingAdmin({
    clusterId,
    admin,
  }: Pick<ClusterSettings, 'clusterId' | 'admin'>): FamilyContext[] {
    const { neighbors = [] } = this.settings
    return neighbors
      .filter(({ members }) =>
        members.some((member) => member.clusterId === clusterId && sameUser(member.admin, admin)),
      )
      .map((settings) => this.#openRelated(withSignIn(settings, this.options)))
  }

  /** Returns the AWS identity for a Region's state and secrets. */
  scopeOf(region: RegionName): AwsScope {
    return scopeOf(this.settings, region)
  }

  /** Returns one of the family's secrets, unread. If it's missing, the error suggests `init`. */
  secretNamed(name: string, scope: AwsScope): AwsSecret {
    return new AwsSecret(this.aws, scope, name, this.command('init'))
  }

  /**
   * Fetches the family's clusters in a Region from AWS, in the order of `members`. Every call asks
   * AWS again, unless the command has enabled the `ListingCache`.
   * @throws {LockstepError} `CLUSTER_NOT_FOUND`, also for a deleted cluster
   */
  async listClusters(region: RegionName): Promise<readonly Cluster[]> {
    const members = this.settings.members.filter((member) => member.region === region)
    const scopes = new Map(members.map((member) => [scopeKey(member), member]))
    for (const [key, scope] of scopes) {
      this.listings.set(key, await describeClusters(this.aws, scope))
    }
    return members.map((member) => {
      const clusters = this.listings.get(scopeKey(member))
      const cluster = clusters?.find(({ clusterId }) => clusterId === member.clusterId)
      if (cluster !== undefined) return cluster
      throw new LockstepError('CLUSTER_NOT_FOUND', `AWS doesn't list ${formatCluster(member)}`, {
        instruction: 'Check the AWS account, and the cluster in lockstep.yaml:',
        command: new LockstepCommand('clusters list', { region, profile: member.profile }),
      })
    })
  }

  /** Lists a Region's clusters as `listClusters` does, but never takes them from the cache. */
  listClustersAfresh(region: RegionName): Promise<readonly Cluster[]> {
    for (const member of this.settings.members.filter((member) => member.region === region))
      this.aws.listingCache.forget('clusters', scopeKey(member))
    return this.listClusters(region)
  }

  /** Returns every cluster that `listClusters` last saw, including those outside the family. */
  seenClusters(): readonly Cluster[] {
    return [...this.listings.values()].flat()
  }

  /** Returns the family's own clusters among those that `listClusters` last saw. */
  seenMembers(): readonly Cluster[] {
    const ids = this.settings.members.map(({ clusterId }) => clusterId)
    return this.seenClusters().filter(({ clusterId }) => ids.includes(clusterId))
  }

  /**
   * Opens a client for the utility that fits these clusters. If the utility isn't installed, the
   * error comes only when the first session starts.
   */
  async openClient(clusters: readonly Cluster[]): Promise<HsmClient> {
    const utility = chooseUtility(this.settings, clusters)
    // Reuse the client, since a new client would run the utility again to detect its version and
    // options.
    return getOrCreate(this.#clients, utility, () => this.#openClient(utility))
  }

  async #openClient(utility: UtilityName): Promise<HsmClient> {
    const { name, members, utilityPath, clientConfig, responseTimeoutMs } = this.settings
    const open = this.options.services?.openClient ?? openClient
    const client = await open({
      utility,
      io: this.io,
      listedClusters: () => this.seenClusters(),
      family: members.map(({ clusterId }) => clusterId),
      familyInFile: { name, members },
      utilityPath,
      clientConfig,
      responseTimeoutMs,
      transcript: this.options.transcript,
    })
    return withApprovals(client, this.#signatures)
  }

  /**
   * Reads a password, and checks that an HSM could have it. A secret that is given by name is
   * looked up in `region`.
   */
  readPassword(source: PasswordSource, spec: PasswordSpec, region: RegionName): Promise<Secret> {
    return readPassword(source, { ...spec, ...this.#readers, scope: this.scopeOf(region) })
  }

  /** Runs a command of lockstep.yaml in that file's folder, without `CLOUDHSM_PIN`. */
  runCommand(command: string, options: ShellOptions): Promise<ShellResult> {
    const { name, file } = this.settings
    const variables: NodeJS.ProcessEnv = {
      ...options.variables,
      ...toEnvVariables({ ...NO_GLOBAL_FLAGS, ...this.options, file }),
      LOCKSTEP_FAMILY: name,
      CLOUDHSM_PIN: undefined,
    }
    const run = this.options.services?.runShell ?? runShell
    return run(command, { ...options, variables, cwd: dirname(file) })
  }

  /**
   * Builds a command for this family, such as `lockstep check payments --retry`. A failover or
   * failback gets this run's `--reason` and `--out`, so that it adds to the same record. For a
   * failover, use `failoverCommand`, since `--all` isn't always safe there.
   */
  command<Name extends FamilyCommandName>(
    name: Name,
    flags?: FlagsOf<Name>,
  ): LockstepCommand<Name> {
    const { reason, out } = (RECORDING_COMMANDS.includes(name) && this.options.incidentFlags) || {}
    const allFlags = {
      all: this.suggestsAll(name),
      ...flags,
      ...(reason && { reason }),
      ...(out && { out }),
    }
    return new LockstepCommand(
      name,
      allFlags as FlagsOf<Name>,
      allFlags.all ? [] : [this.settings.name],
    )
  }

  /**
   * Tells whether a suggested command has `--all` instead of the family's name. A caller of
   * `command` can override that with `all: false`.
   */
  suggestsAll(name: FamilyCommandName): boolean {
    const { incidentFlags, isWholeFile = false } = this.options
    // A Region is lost for every family, so the commands of an outage are usually for all of them.
    if (RECORDING_COMMANDS.includes(name)) return incidentFlags?.all || isWholeFile
    return name === 'rotate resume' && incidentFlags?.all === true
  }

  /** The services that reading a password needs. */
  get #readers(): Pick<ReadPasswordOptions, 'io' | 'aws' | 'runShell'> {
    return { io: this.io, aws: this.aws, runShell: this.options.services?.runShell }
  }

  #openAdmins(): FamilyContext | null {
    if (this.settings.stateName === 'admin-state') return this
    const settings = settingsOfAdmins(this.settings)
    return settings && this.#openRelated(settings)
  }

  /** Opens other settings with this family's options, AWS sign-in and lists of clusters. */
  #openRelated(settings: FamilySettings): FamilyContext {
    const services = { ...this.options.services, aws: this.aws }
    return new FamilyContext(settings, this.io, { ...this.options, services }, this.listings)
  }
}

/** Returns the admin who acts on a cluster unless `--admin` names another. */
export function adminOf(family: FamilyContext | null, clusterId: ClusterId): HsmUserRef {
  const member = family?.settings.members.find((cluster) => cluster.clusterId === clusterId)
  return member?.admin ?? { type: 'CO', name: 'admin' }
}
