// The calls that docs/test-clusters.md makes to create and delete clusters. The simulator can't stand in
// for them, since its clusters are never uninitialized, and it has no security groups.

/** The parameters of all calls. `aws` has checked that each call has those that it needs. */
interface Input {
  Filters: Record<string, string[]>
  ClusterId: string
  SubnetIds: string[]
  SourceBackupId?: string
  Mode: string
  AvailabilityZone: string
  HsmId: string
  SignedCert: string
  TrustAnchor: string
  BackupId: string
  DestinationRegion: string
  GroupId: string
  SecretId: string
}

interface Cluster {
  region: string
  ClusterId: string
  State: string
  Mode: string
  SecurityGroup: string
  SubnetMapping: Record<string, string>
  Hsms: { HsmId: string; State: string; EniIp: string }[]
  Certificates: { ClusterCsr?: string; ClusterCertificate?: string }
  trustAnchor?: string
  ingress?: object
}

interface Backup {
  region: string
  BackupId: string
  BackupState: string
  CreateTimestamp: number
  ClusterId?: string | undefined
  SourceCluster?: string | undefined
  SourceBackup?: string
  hasAdmin: boolean
}

const FILTERED_FIELDS: Record<string, string> = {
  clusterIds: 'ClusterId',
  backupIds: 'BackupId',
  sourceBackupIds: 'SourceBackup',
  states: 'BackupState',
}

/**
 * An AWS account in memory. What takes time on AWS stays in progress until `passTime`. A call
 * throws if it comes too early, or names something that its Region doesn't have.
 */
export class FakeAccount {
  readonly clusters: Cluster[] = []
  readonly backups: Backup[] = []
  secrets: { region: string; Name: string; PrimaryRegion?: string | undefined }[] = []
  private readonly pending: (() => unknown)[] = []
  private count = 0
  private readonly csr: string

  constructor(csr: string) {
    this.csr = csr
  }

  /** The API's actions, by name. */
  readonly actions: Record<string, (region: string, input: Input) => object> = {
    DescribeClusters: (region, { Filters }) => ({ Clusters: list(this.clusters, region, Filters) }),
    DescribeBackups: (region, { Filters }) => ({
      Backups: list(this.backups, region, Filters).reverse(),
    }),
    CreateCluster: (region, { SubnetIds, SourceBackupId: BackupId, Mode }) => {
      if (BackupId) find(this.backups, { region, BackupId, BackupState: 'READY', hasAdmin: true })
      const cluster = this.addCluster(region, SubnetIds.join(), Mode)
      this.later(cluster, { State: BackupId ? 'ACTIVE' : 'UNINITIALIZED' })
      return { Cluster: cluster }
    },
    CreateHsm: (region, { ClusterId, AvailabilityZone }) => {
      const cluster = this.idleCluster(region, ClusterId)
      if (!cluster.SubnetMapping[AvailabilityZone]) throw new Error('That zone has no subnet')
      if (cluster.Hsms.length > 0 && cluster.State !== 'ACTIVE') throw new Error('Not yet active')
      const hsm = this.addHsm(cluster, 'CREATE_IN_PROGRESS')
      this.later(hsm, { State: 'ACTIVE' })
      if (cluster.State === 'UNINITIALIZED')
        this.later(cluster.Certificates, { ClusterCsr: this.csr })
      // The first backup is from before the activation, and so is the wrong one to copy.
      this.pending.push(() => this.addBackup(cluster))
      return { Hsm: hsm }
    },
    InitializeCluster: (region, { ClusterId, SignedCert, TrustAnchor }) => {
      const cluster = find(this.clusters, { region, ClusterId, State: 'UNINITIALIZED' })
      cluster.Certificates = { ClusterCertificate: SignedCert }
      cluster.trustAnchor = TrustAnchor
      cluster.State = 'INITIALIZE_IN_PROGRESS'
      this.later(cluster, { State: 'INITIALIZED' })
      return { State: cluster.State }
    },
    CopyBackupToRegion: (region, { BackupId, DestinationRegion }) => {
      const source = find(this.backups, { region, BackupId, BackupState: 'READY' })
      this.startBackup({
        region: DestinationRegion,
        SourceBackup: BackupId,
        SourceCluster: source.ClusterId,
        hasAdmin: source.hasAdmin,
      })
      return { DestinationBackup: { SourceBackup: BackupId } }
    },
    DeleteHsm: (region, { ClusterId, HsmId }) => {
      const cluster = this.idleCluster(region, ClusterId)
      find(cluster.Hsms, { HsmId }).State = 'DELETE_IN_PROGRESS'
      this.later(cluster, { Hsms: cluster.Hsms.filter((hsm) => hsm.HsmId !== HsmId) })
      this.pending.push(() => this.addBackup(cluster))
      return { HsmId }
    },
    DeleteCluster: (region, { ClusterId }) => {
      const cluster = this.idleCluster(region, ClusterId)
      if (cluster.Hsms.length > 0) throw new Error('The cluster has HSMs')
      cluster.State = 'DELETE_IN_PROGRESS'
      return { Cluster: cluster }
    },
    DeleteBackup: (region, { BackupId }) => {
      const backup = find(this.backups, { region, BackupId, BackupState: 'READY' })
      backup.BackupState = 'PENDING_DELETION'
      return { Backup: backup }
    },
    AuthorizeSecurityGroupIngress: (region, input) => {
      find(this.clusters, { region, SecurityGroup: input.GroupId }).ingress = input
      return {}
    },
    ListSecrets: (region) => ({ SecretList: list(this.secrets, region) }),
    StopReplicationToReplica: (region, { SecretId }) => {
      const secret = find(this.secrets, { region, Name: SecretId })
      if ((secret.PrimaryRegion ?? region) === region) throw new Error('Not a replica')
      secret.PrimaryRegion = undefined
      return {}
    },
    DeleteSecret: (region, { SecretId }) => {
      const secret = find(this.secrets, { region, Name: SecretId })
      if ((secret.PrimaryRegion ?? region) !== region) throw new Error("Can't delete a replica")
      this.secrets = this.secrets.filter((other) => other !== secret)
      return {}
    },
  }

  /**
   * Finishes what is in progress.
   * @throws if nothing is, since the caller would wait forever
   */
  passTime(): void {
    if (this.pending.length === 0) throw new Error('There is nothing to wait for')
    for (const finish of this.pending.splice(0)) finish()
  }

  /** Activates the initialized cluster, if the client has its HSM's address and its CA. */
  activate(address: string, trustAnchor: string): void {
    const cluster = find(this.clusters, { State: 'INITIALIZED', trustAnchor })
    find(cluster.Hsms, { EniIp: address })
    if (!cluster.ingress) throw new Error('The security group keeps the host out')
    this.later(cluster, { State: 'ACTIVE' })
  }

  /** Adds a cluster without HSMs. */
  addCluster(region: string, subnet: string, mode: string): Cluster {
    const cluster = {
      region,
      ClusterId: this.newId('cluster'),
      State: 'CREATE_IN_PROGRESS',
      Mode: mode,
      SecurityGroup: this.newId('sg'),
      SubnetMapping: { [`${region}c`]: subnet },
      Hsms: [],
      Certificates: {},
    }
    this.clusters.push(cluster)
    return cluster
  }

  /** Adds an HSM in that state. */
  addHsm(cluster: Cluster, state: string): Cluster['Hsms'][number] {
    const hsm = { HsmId: this.newId('hsm'), State: state, EniIp: `10.0.1.${this.count}` }
    cluster.Hsms.push(hsm)
    return hsm
  }

  /** Starts a backup of a cluster. */
  addBackup({ region, ClusterId, State }: Cluster): void {
    this.startBackup({ region, ClusterId, hasAdmin: State === 'ACTIVE' })
  }

  private startBackup(fields: Omit<Backup, 'BackupId' | 'BackupState' | 'CreateTimestamp'>): void {
    const backup = {
      ...fields,
      BackupId: this.newId('backup'),
      BackupState: 'CREATE_IN_PROGRESS',
      CreateTimestamp: this.count,
    }
    this.backups.push(backup)
    this.later(backup, { BackupState: 'READY' })
  }

  private idleCluster(region: string, ClusterId: string): Cluster {
    const cluster = find(this.clusters, { region, ClusterId })
    if ([cluster, ...cluster.Hsms].some(({ State }) => State.endsWith('IN_PROGRESS')))
      throw new Error('The cluster is busy')
    return cluster
  }

  private later<T extends object>(resource: T, change: Partial<T>): void {
    this.pending.push(() => Object.assign(resource, change))
  }

  private newId(kind: string): string {
    this.count += 1
    return `${kind}-${String(this.count).padStart(11, 'a')}`
  }
}

function list<T extends { region: string }>(
  resources: T[],
  region: string,
  filters: Input['Filters'] = {},
): T[] {
  let found = resources.filter((resource) => resource.region === region)
  for (const [name, values] of Object.entries(filters)) {
    const field = FILTERED_FIELDS[name]
    if (!field) throw new Error(`There is no filter ${name}`)
    found = found.filter((resource) => values.includes(String(Reflect.get(resource, field))))
  }
  return found
}

function find<T extends object>(resources: T[], wanted: Partial<T>): T {
  const found = resources.find((resource) =>
    Object.entries(wanted).every(([field, value]) => Reflect.get(resource, field) === value),
  )
  if (!found) throw new Error(`Found nothing like ${JSON.stringify(wanted)}`)
  return found
}
