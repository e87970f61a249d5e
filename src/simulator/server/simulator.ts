import { randomUUID } from 'node:crypto'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { ReportedCluster } from '../aws/cloudhsm.js'
import { type AwsState, createAwsEndpoint } from '../aws/endpoint.js'
import { AwsFaults } from '../aws/faults.js'
import { CURRENT } from '../aws/secret-versions.js'
import { Secrets } from '../aws/secrets.js'
import { Accounts, type SnsMessage } from '../aws/sts-and-sns.js'
import { SimulatorError } from '../errors.js'
import { Outages } from '../faults/outages.js'
import type { Fleet, FleetBackup, FleetCluster, FleetHsm, FleetSecret } from '../fleet/fleet.js'
import { deriveId } from '../fleet/ids.js'
import { listen, stopListening } from '../network.js'
import type { AddressBlock } from './address-block.js'
import type { HsmFactory } from './hsm-factory.js'
import { HsmServer } from './hsm-server.js'

/** A running fleet: its HSMs, and the AWS endpoint that reports them. */
export class Simulator implements AwsState {
  readonly servers: HsmServer[] = []
  readonly accounts: Accounts
  readonly awsFaults = new AwsFaults()
  readonly outages = new Outages()
  readonly secrets: Secrets
  readonly messages: SnsMessage[] = []
  /** States that faults have set. */
  readonly clusterStates = new Map<FleetCluster, string>()
  readonly #endpoint: Server = createAwsEndpoint(this)
  readonly #startedAtSeconds = Math.floor(Date.now() / 1000)
  #createdBackups: readonly FleetBackup[] = []
  /** Includes removed HSMs, so that an address is never reused. */
  #createdHsms = 0

  constructor(
    readonly fleet: Fleet,
    private readonly block: AddressBlock,
    private readonly factory: HsmFactory,
  ) {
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

  /** @throws the system's error if an address is in use */
  async start(): Promise<void> {
    await Promise.all([
      listen(this.#endpoint, this.block.host, 0),
      ...this.servers.map((server) => server.start()),
    ])
  }

  async stop(): Promise<void> {
    this.#endpoint.closeAllConnections()
    await Promise.all([
      stopListening(this.#endpoint),
      ...this.servers.map((server) => server.stop()),
    ])
  }

  get posesAsAws(): boolean {
    return this.fleet.switches.posesAsAws
  }

  get endpointUrl(): string {
    return `http://${this.block.host}:${(this.#endpoint.address() as AddressInfo).port}`
  }

  serversOf(cluster: FleetCluster): readonly HsmServer[] {
    return this.servers.filter((server) => server.cluster === cluster)
  }

  clusters(): readonly ReportedCluster[] {
    return this.fleet.clusters.map((cluster) => ({
      ...cluster,
      state: this.clusterStates.get(cluster) ?? cluster.state,
      hsmTypeRollbackExpiration:
        cluster.hsmTypeRollbackHours === null
          ? null
          : this.#startedAtSeconds + cluster.hsmTypeRollbackHours * 3600,
      hsms: this.serversOf(cluster).map(({ reportedId, ipv4, ipv6, hsm, state }) => {
        return { hsmId: reportedId, ipv4, ipv6, hsmType: hsm.hsmType, state }
      }),
    }))
  }

  backups(): readonly FleetBackup[] {
    return [...this.fleet.backups, ...this.#createdBackups]
  }

  /**
   * The new HSM gets the keys of the cluster's first HSM, and its users (`sibling`) or those of the
   * fleet file.
   */
  async addHsm(
    cluster: FleetCluster,
    users: 'sibling' | 'original',
    state = 'ACTIVE',
  ): Promise<HsmServer> {
    const [sibling] = this.serversOf(cluster)
    const [template] = cluster.hsms
    if (!sibling || !template) {
      throw new SimulatorError(
        'CLUSTER_EMPTY',
        `${cluster.clusterId} has no HSM to copy users from`,
      )
    }
    const hsmId = deriveId('hsm', cluster.clusterId, 'added', this.#createdHsms)
    const server = this.#createServer(cluster, { ...template, hsmId, eniIp: null, state })
    if (users === 'sibling') server.hsm.replaceUsers(sibling.hsm.users)
    server.hsm.keys = new Map(sibling.hsm.keys)
    await server.start()
    return server
  }

  createBackup(cluster: FleetCluster, secondsFromNow: number, copyToRegion?: string): void {
    const { clusterId, region, account, hsmType, mode } = cluster
    const createdAt = Date.now() / 1000 + secondsFromNow
    const backupId = deriveId('backup', clusterId, 'made', this.#createdBackups.length)
    const backup = {
      backupId,
      region,
      account,
      sharedWith: [],
      clusterId,
      hsmType,
      mode,
      createdAt,
      copy: null,
    }
    this.#createdBackups = [...this.#createdBackups, backup]
    if (copyToRegion === undefined) return
    const copy = { region, backupId, copiedAt: createdAt }
    const copyId = deriveId('backup', backupId, copyToRegion)
    this.#createdBackups = [
      ...this.#createdBackups,
      { ...backup, backupId: copyId, region: copyToRegion, copy },
    ]
  }

  deleteCreatedBackups({ clusterId }: FleetCluster): void {
    this.#createdBackups = this.#createdBackups.filter((backup) => backup.clusterId !== clusterId)
  }

  /** @returns a function that restores all users, keys and secrets to their current state */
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

  #createSecret({ name, value, kmsKeyId, replicas, ...owner }: FleetSecret): void {
    const secret = this.secrets.create(owner, name)
    secret.kmsKeyId = kmsKeyId
    if (value !== undefined) {
      const { createdAt } = secret
      secret.versions.put({ versionId: randomUUID(), value: { SecretString: value }, createdAt }, [
        CURRENT,
      ])
    }
    this.secrets.replicate(secret, replicas, false)
  }

  #createServer(cluster: FleetCluster, hsm: FleetHsm): HsmServer {
    const address = hsm.eniIp ?? this.block.address(this.#createdHsms)
    if (address === null)
      throw new SimulatorError('BLOCK_FULL', 'no address is left for another HSM')
    this.#createdHsms += 1
    const peers = () =>
      this.serversOf(cluster).flatMap((peer) => (peer.isRunning ? [peer.address] : []))
    const options = {
      hsmId: hsm.hsmId,
      state: hsm.state,
      address,
      latencyMs: this.fleet.latencyMs,
      peers,
      outages: this.outages,
    }
    const server = new HsmServer(cluster, this.factory.create(cluster, hsm), options)
    this.servers.push(server)
    return server
  }
}
