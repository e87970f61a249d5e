import type { Switches } from '../core/switches.js'
import { deriveId } from '../fleet/ids.js'
import { type AwsCall, AwsError, partitionOf } from './call.js'
import {
  invalidParameterError,
  invalidRequestError,
  SecretVersions,
  secretNotFoundError,
} from './secret-versions.js'
import { Timeline } from './timeline.js'

type Owner = Pick<AwsCall, 'account' | 'region'>

/** One secret in one Region. */
export interface StoredSecret extends Owner {
  readonly name: string
  readonly arn: string
  versions: SecretVersions
  /** What stale reads still return, the oldest first. Times are milliseconds since 1970. */
  outdated: readonly { readonly versions: SecretVersions; readonly replacedAt: number }[]
  /** The secret that this one replicates, or null unless it's a replica. */
  primary: StoredSecret | null
  /** Its replicas, by Region. */
  replicas: Map<string, Replica>
  /** Seconds since 1970. */
  readonly createdAt: number
  /** Seconds since 1970. */
  deletedAt?: number | undefined
  rotationEnabled: boolean
  /** Whether its resource policy denies `PutSecretValue`. */
  deniesPuts?: boolean
}

/** An entry in a primary secret's list of replicas. */
export interface Replica {
  /** The copy, or null if it hasn't been created. It may have been promoted since. */
  secret: StoredSecret | null
  /** Why it couldn't be created. */
  failure?: string
  /**
   * The status as `DescribeSecret` reports it. Only a replica that is `InSync` follows its primary.
   */
  status: 'InProgress' | 'InSync' | 'Failed'
}

/** The secrets of all accounts and Regions, in memory. */
export class Secrets {
  #all: StoredSecret[] = []
  readonly #timeline: Timeline
  /** How long reads are stale. A Region of null means every Region. */
  #readLags: { readonly region: string | null; readonly ms: number }[] = []

  constructor(
    readonly switches: Switches,
    private readonly now = Date.now,
  ) {
    this.#timeline = new Timeline(now)
  }

  /**
   * Saves the current state, and returns a function that restores it. That function removes the
   * secrets that were created since, and restores the versions of the others.
   */
  snapshot(): () => void {
    const saved = new Map(this.#all.map((secret) => [secret, secret.versions]))
    return () => {
      this.#all = [...saved.keys()]
      for (const [secret, versions] of saved) secret.versions = versions
    }
  }

  /** Returns an account's secrets in a Region, including those scheduled for deletion. */
  list({ account, region }: Owner): readonly StoredSecret[] {
    this.#timeline.advance()
    return this.#all.filter((secret) => secret.account === account && secret.region === region)
  }

  /**
   * Creates a secret without a version. A replica has its primary's ARN, except for the Region.
   * @throws {AwsError} if the name is taken
   */
  create(
    { account, region }: Owner,
    name: string,
    primary: StoredSecret | null = null,
  ): StoredSecret {
    const existing = this.#find({ account, region }, name)
    if (existing?.deletedAt)
      throw invalidRequestError(`The secret ${name} is already scheduled for deletion.`)
    if (existing) {
      throw new AwsError(
        'ResourceExistsException',
        `The operation failed because the secret ${name} already exists.`,
      )
    }
    const suffix = (primary?.arn ?? deriveId('secret', account, region, name)).slice(-6)
    const secret = {
      account,
      region,
      name,
      arn: `arn:${partitionOf(region)}:secretsmanager:${region}:${account}:secret:${name}-${suffix}`,
      versions: new SecretVersions(
        this.switches.secretVersionsOverQuota,
        this.switches.replacedVersionKeepsLabels,
      ),
      outdated: [],
      primary,
      replicas: new Map(),
      createdAt: this.now() / 1000,
      rotationEnabled: false,
    }
    this.#all.push(secret)
    return secret
  }

  /**
   * Returns a secret, after bringing its replication up to date.
   * @param id a name, an ARN, or an ARN without its random suffix
   * @throws {AwsError} if there is no such secret
   */
  get(owner: Owner, id: string): StoredSecret {
    const secret = this.#find(owner, id)
    if (!secret) throw secretNotFoundError('secret.')
    this.#syncReplicas(secret.primary ?? secret)
    return secret
  }

  /** Returns the versions that a read sees, which may be outdated. */
  visibleVersions(secret: StoredSecret): SecretVersions {
    return this.#stillVisible(secret)[0]?.versions ?? secret.versions
  }

  /** Changes the versions of a primary, and sends them to its replicas. */
  write(secret: StoredSecret, change: (versions: SecretVersions) => void): void {
    const versions = secret.versions.copy()
    change(versions)
    this.#replace(secret, versions)
    this.#syncReplicas(secret)
  }

  /** Deletes a secret at once, without a recovery window. */
  remove(secret: StoredSecret): void {
    this.#all = this.#all.filter((other) => other !== secret)
  }

  /**
   * Replicates a secret to more Regions, which it lists at once. Assumed: a lost Region gets its
   * replica when it's back.
   */
  replicate(primary: StoredSecret, regions: readonly string[]): void {
    for (const region of regions) {
      if (region === primary.region)
        throw invalidParameterError("A replica can't be in the Region of its primary.")
      if (primary.replicas.has(region))
        throw invalidParameterError(`The secret is already replicated to ${region}.`)
    }
    for (const region of regions) {
      const replica: Replica = { secret: null, status: 'InProgress' }
      primary.replicas.set(region, replica)
      this.#scheduleForReplica(primary, region, 0, () =>
        this.#createReplica(primary, region, replica),
      )
    }
  }

  /**
   * Deletes the replicas in these Regions at once, although AWS takes 40 to 90 s. Assumed: that
   * includes a promoted copy that is still listed, and a Region that isn't listed is refused.
   */
  removeRegions(primary: StoredSecret, regions: readonly string[]): void {
    const unlisted = regions.find((region) => !primary.replicas.has(region))
    if (unlisted !== undefined)
      throw invalidParameterError(`The secret isn't replicated to ${unlisted}.`)
    for (const region of regions) {
      const copy = primary.replicas.get(region)?.secret
      primary.replicas.delete(region)
      if (copy) this.#timeline.after(0, [region], () => this.remove(copy))
    }
  }

  /**
   * Turns a replica into a standalone secret, which no longer follows its primary. The old primary
   * stops listing it only later, or never.
   */
  promote(secret: StoredSecret): void {
    const { primary, region } = secret
    if (primary === null)
      throw invalidParameterError("Only a replica can be promoted, in the replica's Region.")
    secret.primary = null
    const replica = primary.replicas.get(region)
    if (replica?.secret !== secret) return
    // Assumed: a primary that is lost during the promotion lists the replica for good.
    if (this.#timeline.isAnyLost([primary.region])) return
    const { promotedListedMs } = this.switches
    this.#scheduleForReplica(primary, region, promotedListedMs, () =>
      primary.replicas.delete(region),
    )
  }

  /**
   * Marks a Region as lost, or as back. Nothing is replicated from or to a lost Region. It catches
   * up when it's back.
   */
  setLost(region: string, isLost: boolean): void {
    this.#timeline.advance()
    for (const secret of this.#all) this.#syncReplicas(secret)
    this.#timeline.setLost(region, isLost)
  }

  /** Makes reads return what a secret had this long ago. A Region of null means every Region. */
  setReadLag(region: string | null, ms: number): void {
    const others = region === null ? [] : this.#readLags.filter((lag) => lag.region !== region)
    this.#readLags = [{ region, ms }, ...others]
  }

  /**
   * Sets the status of the replicas in a Region, or in all. Failed ones keep what they have.
   * @returns the number of those replicas
   */
  setReplicaStatus(region: string | null, status: 'InSync' | 'Failed'): number {
    this.#timeline.advance()
    for (const secret of this.#all) this.#syncReplicas(secret)
    const replicas = this.#all
      .flatMap((secret) => [...secret.replicas.values()])
      .filter(({ secret }) => secret !== null && (region ?? secret.region) === secret.region)
    for (const replica of replicas) replica.status = status
    return replicas.length
  }

  #createReplica(primary: StoredSecret, region: string, replica: Replica): void {
    const owner = { account: primary.account, region }
    if (this.#find(owner, primary.name)) {
      replica.failure = `A secret with this name already exists in ${region}.`
      replica.status = 'Failed'
      return
    }
    replica.secret = this.create(owner, primary.name, primary)
    replica.status = 'InSync'
    this.#syncReplicas(primary)
  }

  /** Runs a step later, unless the Region is removed from the primary's list first. */
  #scheduleForReplica(primary: StoredSecret, region: string, ms: number, step: () => void): void {
    const replica = primary.replicas.get(region)
    this.#timeline.after(ms, [primary.region, region], () => {
      if (primary.replicas.get(region) === replica) step()
    })
  }

  /** Brings a primary's replicas up to date, except those that are failed, promoted or cut off. */
  #syncReplicas(primary: StoredSecret): void {
    for (const [region, { secret, status }] of primary.replicas) {
      if (secret?.primary !== primary || status !== 'InSync') continue
      if (this.#timeline.isAnyLost([primary.region, region])) continue
      if (secret.versions !== primary.versions) this.#replace(secret, primary.versions)
    }
  }

  #replace(secret: StoredSecret, versions: SecretVersions): void {
    secret.outdated = [...secret.outdated, { versions: secret.versions, replacedAt: this.now() }]
    secret.outdated = this.#stillVisible(secret)
    secret.versions = versions
  }

  #stillVisible({ outdated, region }: StoredSecret): StoredSecret['outdated'] {
    const lagMs = this.#readLags.find((lag) => (lag.region ?? region) === region)?.ms ?? 0
    return outdated.filter(({ replacedAt }) => replacedAt > this.now() - lagMs)
  }

  #find(owner: Owner, id: string): StoredSecret | undefined {
    return this.list(owner).find(({ arn, name }) => [name, arn, arn.slice(0, -7)].includes(id))
  }
}
