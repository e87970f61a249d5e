import { randomUUID } from 'node:crypto'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { AwsCall } from '../aws/call.js'
import type { ReportedCluster } from '../aws/cloudhsm.js'
import { type AwsState, createAwsEndpoint } from '../aws/endpoint.js'
import { AwsFaults } from '../aws/faults.js'
import { CURRENT } from '../aws/secret-versions.js'
import { Secrets } from '../aws/secrets.js'
import { Accounts, type SnsMessage } from '../aws/sts-and-sns.js'
import { SimulatorError } from '../core/errors.js'
import { listen, stopListening } from '../core/network.js'
import { Outages } from '../faults/outages.js'
import type { Fleet, FleetCluster, FleetHsm, FleetSecret } from '../fleet/fleet.js'
import { deriveId } from '../fleet/ids.js'
import type { AddressBlock } from './address-block.js'
import { Backups, type HsmContents, type SimulatedBackup } from './backups.js'
import type { HsmFactory } from './hsm-factory.js'
import { HsmServer } from './hsm-server.js'

/**
 * The handler of a call to CloudHSM that changes a running fleet. The handlers are passed to the
 * constructor, because importing them here would make a cycle.
 */
export type ProvisioningHandler = (simulator: Simulator, call: AwsCall) => Promise<object>

/** A running fleet: its HSMs, and the AWS endpoint that reports them. */
export class Simulator implements AwsState {
  servers: HsmServer[] = []
  readonly accounts: Accounts
  readonly awsFaults = new AwsFaults()
  readonly outages = new Outages()
  readonly secrets: Secrets
  readonly messages: SnsMessage[] = []
  /** The clusters of the fleet file, and those that were restored from a backup. */
  readonly allClusters: FleetCluster[]
  readonly backupStore: Backups
  /** Called after an HSM was added or removed. */
  onHsmsChanged = (): void => undefined
  /** States that differ from a cluster's usual one. */
  readonly clusterStates = new Map<FleetCluster, string>()
  readonly #endpoint: Server = createAwsEndpoint(this)
  readonly #startedAtSeconds = Math.floor(Date.now() / 1000)
  readonly #timers: NodeJS.Timeout[] = []
  /** How many HSMs were created. It includes removed ones, so that an address is never reused. */
  #createdHsms = 0

  constructor(
    readonly fleet: Fleet,
    private readonly block: AddressBlock,
    private readonly factory: HsmFactory,
    private readonly provisioning: Readonly<Record<string, ProvisioningHandler>>,
  ) {
    this.allClusters = [...fleet.clusters]
    this.backupStore = new Backups(fleet)
    this.accounts = new Accounts(fleet.accounts)
    this.secrets = new Secrets(fleet.switches)
    if (fleet.awsDelayMs > 0) {
      this.awsFaults.add({
        kind: 'aws-delay',
        region: null,
        action: null,
        times: null,
        ms: fleet.awsDelayMs,
      })
    }
    for (const cluster of fleet.clusters)
      for (const hsm of cluster.hsms) this.#createServer(cluster, hsm)
    for (const secret of fleet.secrets) this.#createSecret(secret)
  }

  /**
   * Opens the ports of the AWS endpoint and of the HSMs.
   * @throws the system's error if an address is in use
   */
  async start(): Promise<void> {
    await Promise.all([
      listen(this.#endpoint, this.block.host, 0),
      ...this.servers.map((server) => server.start()),
    ])
  }

  /** Closes all ports and connections, and cancels any provisioning that is under way. */
  async stop(): Promise<void> {
    for (const timer of this.#timers) clearTimeout(timer)
    this.#endpoint.closeAllConnections()
    await Promise.all([
      stopListening(this.#endpoint),
      ...this.servers.map((server) => server.stop()),
    ])
  }

  /** Whether the endpoint hides that it's the simulator. */
  get posesAsAws(): boolean {
    return this.fleet.switches.posesAsAws
  }

  /** The URL of the AWS endpoint, which is known only after `start`. */
  get endpointUrl(): string {
    return `http://${this.block.host}:${(this.#endpoint.address() as AddressInfo).port}`
  }

  /** Returns a cluster's HSMs in any state, the oldest first. */
  serversOf(cluster: FleetCluster): readonly HsmServer[] {
    return this.servers.filter((server) => server.cluster === cluster)
  }

  /** Returns all clusters as AWS reports them now. */
  clusters(): readonly ReportedCluster[] {
    return this.allClusters.map((cluster) => this.report(cluster))
  }

  /** Returns one cluster as AWS reports it now. */
  report(cluster: FleetCluster): ReportedCluster {
    const hsms = this.serversOf(cluster).map((server) => server.report())
    const isStarting =
      cluster.state === 'ACTIVE' &&
      hsms.length > 0 &&
      hsms.every(({ state }) => state === 'CREATE_IN_PROGRESS')
    const usualState = isStarting ? this.fleet.switches.startingClusterState : cluster.state
    return {
      ...cluster,
      state: this.clusterStates.get(cluster) ?? usualState,
      hsmTypeRollbackExpiration:
        cluster.hsmTypeRollbackHours === null
          ? null
          : this.#startedAtSeconds + cluster.hsmTypeRollbackHours * 3600,
      hsms,
    }
  }

  /** Returns the backups of all accounts and Regions. */
  backups(): readonly SimulatedBackup[] {
    return this.backupStore.all
  }

  /** Returns the handler of a call to CloudHSM that changes the fleet, if the action is one. */
  findProvisioning(action: string) {
    const operation = this.provisioning[action]
    return operation && ((_state: AwsState, call: AwsCall) => operation(this, call))
  }

  /** Schedules `finish` to run after `provisionMs`. If that is 0, it has run when this resolves. */
  async provision(finish: () => unknown): Promise<void> {
    const { provisionMs } = this.fleet.switches
    if (provisionMs === 0) await finish()
    else this.#timers.push(setTimeout(finish, provisionMs).unref())
  }

  /**
   * Adds an HSM in the state `CREATE_IN_PROGRESS`. It accepts no connections, so it misses every
   * change until it's activated.
   */
  addHsm(cluster: FleetCluster, contents: HsmContents, zone?: string): HsmServer {
    const { clusterId, users, hsms } = cluster
    const { hsmType } = hsms[0] ?? cluster
    const hsmId = deriveId('hsm', clusterId, 'added', this.#createdHsms)
    const hsm = { hsmId, hsmType, users, eniIp: null, state: 'CREATE_IN_PROGRESS' }
    const server = this.#createServer(cluster, hsm, zone)
    if (contents !== null) {
      server.hsm.replaceUsers(contents.users)
      server.hsm.keys = new Map(contents.keys)
    }
    this.onHsmsChanged()
    return server
  }

  /** Removes an HSM from its cluster, and closes its ports. */
  async removeHsm(server: HsmServer): Promise<void> {
    this.servers = this.servers.filter((other) => other !== server)
    this.onHsmsChanged()
    await server.stop()
  }

  /** Returns a function that restores all users, keys and secrets to their current state. */
  snapshot(): () => void {
    const hsms = this.servers.map(({ hsm }) => ({
      hsm,
      users: hsm.users.map((user) => ({ ...user })),
      keys: [...hsm.keys],
    }))
    const restoreSecrets = this.secrets.snapshot()
    return () => {
      for (const { hsm, users } of hsms) hsm.replaceUsers(users)
      for (const { hsm, keys } of hsms) hsm.keys = new Map(keys)
      restoreSecrets()
    }
  }

  #createSecret({ name, value, replicas, ...owner }: FleetSecret): void {
    const secret = this.secrets.create(owner, name)
    if (value !== undefined) {
      const { createdAt } = secret
      secret.versions.put({ versionId: randomUUID(), value: { SecretString: value }, createdAt }, [
        CURRENT,
      ])
    }
    this.secrets.replicate(
      secret,
      replicas.map(({ region }) => region),
    )
  }

  #nextZone(cluster: FleetCluster): string {
    return cluster.zones[this.serversOf(cluster).length % cluster.zones.length] ?? ''
  }

  #createServer(cluster: FleetCluster, hsm: FleetHsm, zone = this.#nextZone(cluster)): HsmServer {
    const address = hsm.eniIp ?? this.block.address(this.#createdHsms)
    if (address === null)
      throw new SimulatorError('BLOCK_FULL', 'no address is left for another HSM')
    this.#createdHsms += 1
    const options = {
      hsmId: hsm.hsmId,
      state: hsm.state,
      zone,
      address,
      latencyMs: this.fleet.latencyMs,
      peers: () =>
        this.serversOf(cluster).flatMap((peer) => (peer.isRunning ? [peer.address] : [])),
      outages: this.outages,
    }
    const server = new HsmServer(cluster, this.factory.create(cluster, hsm), options)
    this.servers.push(server)
    return server
  }
}
