import type { UtilityProcess } from '../../utility/process.js'
import { type CliCredentials, ClusterConnection } from './cluster-connection.js'
import type { CommandSyntax, OptionValues } from './command-line.js'
import type { ConfiguredCluster, SimulatedCliSettings } from './config.js'
import { CommandFailedError, fatalError } from './errors.js'
import type { Prompts } from './prompts.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS } from './texts.js'

/** A command of CloudHSM CLI. */
export interface CliCommand extends CommandSyntax {
  /** Runs the command, and returns the `data` of the JSON. */
  readonly run: (program: SimulatedCli, values: OptionValues) => Promise<unknown>
}

/** One run of CloudHSM CLI: its config and its open connections. */
export class SimulatedCli {
  hasQuit = false
  /** How often `cluster hsm-info` has answered. */
  hsmInfoAnswers = 0
  /** The `--cluster-id` of interactive mode. */
  defaultClusterId: string | undefined
  /** In single command mode, the logins in the environment variables. */
  logins: {
    readonly source?: CliCredentials | undefined
    readonly destination?: CliCredentials | undefined
  } = {}
  readonly #connections = new Map<ConfiguredCluster, ClusterConnection>()

  constructor(
    readonly proc: UtilityProcess,
    readonly settings: SimulatedCliSettings,
    private readonly clusters: readonly ConfiguredCluster[],
    readonly prompts: Prompts,
  ) {}

  /**
   * Returns the connection to a cluster, which is opened at its first use. Without an ID, it takes
   * the default cluster or the only one.
   * @throws {PlainOutput} if the cluster is ambiguous, unknown or unreachable
   */
  async connect(id = this.defaultClusterId): Promise<ClusterConnection> {
    if (id === undefined && this.clusters.length > 1) throw fatalError(CLI_TEXTS.severalClusters)
    const cluster = this.clusters.find(({ clusterId }) => id === undefined || clusterId === id)
    if (!cluster) throw fatalError(ASSUMED_CLI_TEXTS.unknownCluster(id ?? ''))
    const connection =
      this.#connections.get(cluster) ??
      (await ClusterConnection.open(this.proc, cluster, this.settings))
    this.#connections.set(cluster, connection)
    return connection
  }

  /** Connects for a command that needs no login. Assumed: it still uses `CLOUDHSM_PIN`. */
  async connectToRead(id: string | undefined): Promise<ClusterConnection> {
    const cluster = await this.connect(id)
    if (this.logins.source) await cluster.logIn(this.logins.source)
    return cluster
  }

  /**
   * Connects for a command that needs a login. In single command mode, it also logs in.
   * @throws {CommandFailedError} if no user is logged in
   */
  async connectLoggedIn(
    id: string | undefined,
    side: keyof SimulatedCli['logins'] = 'source',
  ): Promise<ClusterConnection> {
    const cluster = await this.connect(id)
    const login = this.logins[side]
    if (login) await cluster.logIn(login)
    if (!cluster.user) throw new CommandFailedError(ASSUMED_CLI_TEXTS.loginNeeded)
    return cluster
  }

  /** The prompt of interactive mode. It shows the logins if the config has several clusters. */
  get prompt(): string {
    const showsAll = this.settings.cliTwoLoginsPrompt === 'both'
    const logins = [...this.#connections]
      .filter(
        ([{ clusterId }, { user }]) => user && (showsAll || clusterId === this.defaultClusterId),
      )
      .map(([{ clusterId }, { user }]) => `${user?.username}@${clusterId}`)
    return logins.length > 0 && this.clusters.length > 1
      ? CLI_TEXTS.loggedInPrompt(logins.join(', '))
      : CLI_TEXTS.prompt
  }

  /** Closes the connections to all clusters. */
  close(): void {
    for (const connection of this.#connections.values()) connection.close()
  }
}
