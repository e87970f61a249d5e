import { deriveId } from '../fleet/ids.js'
import type { Switches } from '../switches.js'
import { type AwsCall, AwsError, partitionOf } from './call.js'
import { Replication } from './replication.js'
import { invalidParameter, invalidRequest, notFound, SecretVersions } from './secret-versions.js'

type Owner = Pick<AwsCall, 'account' | 'region'>

type SecretSwitches = Pick<
  Switches,
  'secretVersionsOverQuota' | 'replicasHaveUnlabeled' | 'quickLabelMoveMs'
>

/** One secret in one Region. */
export interface Secret extends Owner {
  readonly name: string
  readonly arn: string
  versions: SecretVersions
  /** What stale reads still return, the oldest first. Times are milliseconds since 1970. */
  outdated: readonly { readonly versions: SecretVersions; readonly replacedAt: number }[]
  /** Null unless it's a replica. */
  primary: Secret | null
  /** By Region. */
  readonly replicas: Map<string, Replica>
  /** Seconds since 1970. */
  readonly createdAt: number
  /** Seconds since 1970. */
  deletedAt?: number | undefined
  rotationEnabled: boolean
  kmsKeyId?: string | undefined
}

/** A Region that a primary lists. */
export interface Replica {
  /** Null if it couldn't be created. */
  readonly secret: Secret | null
  readonly kmsKeyId: string
  readonly replication: Replication
}

/** The faults that make something take time. */
export type SecretDelay = 'replica-lag' | 'stale-reads'

/** The secrets of all accounts and Regions, in memory. */
export class Secrets {
  #all: Secret[] = []
  /** A Region of null means every Region. */
  #delays: { readonly kind: SecretDelay; readonly region: string | null; readonly ms: number }[] =
    []

  constructor(
    private readonly switches: SecretSwitches,
    private readonly now = Date.now,
  ) {}

  /** @returns a function that restores the current versions and labels, with replicas in sync */
  snapshot(): () => void {
    const saved = this.#all.map((secret) => ({ secret, versions: secret.versions.copy() }))
    return () => {
      for (const { secret, versions } of saved) secret.versions = versions.copy()
      this.restartReplicas(null)
      for (const secret of this.#all) secret.outdated = []
    }
  }

  list({ account, region }: Owner): readonly Secret[] {
    return this.#all.filter((secret) => secret.account === account && secret.region === region)
  }

  /** A replica has the ARN of its primary, except for the Region. */
  create({ account, region }: Owner, name: string, primary: Secret | null = null): Secret {
    const existing = this.#find({ account, region }, name)
    if (existing?.deletedAt)
      throw invalidRequest(`The secret ${name} is already scheduled for deletion.`)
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
      versions: new SecretVersions(this.switches.secretVersionsOverQuota),
      outdated: [],
      primary,
      replicas: new Map(),
      createdAt: this.now() / 1000,
      rotationEnabled: false,
    }
    this.#all.push(secret)
    return secret
  }

  /** @param id a name, an ARN, or an ARN without its random suffix */
  get(owner: Owner, id: string): Secret {
    const secret = this.#find(owner, id)
    if (!secret) throw notFound('secret.')
    this.#deliver(secret.primary ?? secret)
    return secret
  }

  /** The versions that a read returns, which may be outdated. */
  visible(secret: Secret): SecretVersions {
    return this.#stillVisible(secret)[0]?.versions ?? secret.versions
  }

  /** Changes the versions of a primary, and sends them to its replicas. */
  write(secret: Secret, kind: 'put' | 'move', change: (versions: SecretVersions) => void): void {
    const versions = secret.versions.copy()
    change(versions)
    this.#replace(secret, versions, this.now())
    for (const { replication } of secret.replicas.values())
      replication.send({ kind, versions, sentAt: this.now() })
    this.#deliver(secret)
  }

  remove(secret: Secret | null | undefined): void {
    this.#all = this.#all.filter((other) => other !== secret)
  }

  /** It fails if the Region has another secret of that name, unless it may overwrite it. */
  replicate(primary: Secret, region: string, kmsKeyId: string, overwrites: boolean): void {
    if (region === primary.region)
      throw invalidParameter("A replica can't be in the Region of its primary.")
    if (primary.replicas.has(region))
      throw invalidParameter(`The secret is already replicated to ${region}.`)
    const owner = { account: primary.account, region }
    if (overwrites) this.remove(this.#find(owner, primary.name))
    const replication = new Replication(this.switches.quickLabelMoveMs)
    if (this.#find(owner, primary.name)) {
      replication.stop('Failed')
      primary.replicas.set(region, { secret: null, kmsKeyId, replication })
      return
    }
    const secret = this.create(owner, primary.name, primary)
    secret.kmsKeyId = kmsKeyId
    primary.replicas.set(region, { secret, kmsKeyId, replication })
    replication.send({ kind: 'put', versions: primary.versions, sentAt: this.now() })
    this.#deliver(primary)
  }

  /** From now on, the two secrets drift apart. */
  promote(replica: Secret): void {
    if (replica.primary === null)
      throw invalidRequest("Only a replica can be promoted, in the replica's Region.")
    replica.primary.replicas.delete(replica.region)
    replica.primary = null
  }

  /** Turns a delay on, or off with 0 ms. A Region of null means every Region. */
  setDelay(kind: SecretDelay, region: string | null, ms: number): void {
    for (const secret of this.#all) this.#deliver(secret)
    const others = this.#delays.filter(
      (delay) => delay.kind !== kind || (region !== null && delay.region !== region),
    )
    this.#delays = [{ kind, region, ms }, ...others]
  }

  /**
   * The replicas that exist there keep what they have, and get nothing more.
   * @returns how many there are
   */
  stopReplicas(region: string | null, status: string): number {
    for (const secret of this.#all) this.#deliver(secret)
    const replicas = this.#replicasIn(region)
    for (const { replication } of replicas) replication.stop(status)
    return replicas.length
  }

  /** The replicas there catch up at once. */
  restartReplicas(region: string | null): void {
    for (const { secret, replication } of this.#replicasIn(region)) {
      if (!secret?.primary) continue
      replication.restart()
      this.#arrive(secret, secret.primary.versions, this.now())
    }
  }

  #replicasIn(region: string | null): readonly Replica[] {
    return this.#all
      .flatMap(({ replicas }) => [...replicas.values()])
      .filter(({ secret }) => secret !== null && (region ?? secret.region) === secret.region)
  }

  #deliver(primary: Secret): void {
    for (const [region, { secret, replication }] of primary.replicas) {
      if (secret === null) continue
      const lagMs = this.#delayMs('replica-lag', region)
      for (const { versions, sentAt } of replication.take(this.now() - lagMs))
        this.#arrive(secret, versions, sentAt + lagMs)
    }
  }

  #arrive(replica: Secret, versions: SecretVersions, at: number): void {
    this.#replace(replica, this.switches.replicasHaveUnlabeled ? versions : versions.labeled(), at)
  }

  #replace(secret: Secret, versions: SecretVersions, replacedAt: number): void {
    secret.outdated = [...secret.outdated, { versions: secret.versions, replacedAt }]
    secret.outdated = this.#stillVisible(secret)
    secret.versions = versions
  }

  #stillVisible({ outdated, region }: Secret): Secret['outdated'] {
    const since = this.now() - this.#delayMs('stale-reads', region)
    return outdated.filter(({ replacedAt }) => replacedAt > since)
  }

  #delayMs(kind: SecretDelay, region: string): number {
    const matching = this.#delays.filter((delay) => delay.kind === kind)
    return matching.find((delay) => (delay.region ?? region) === region)?.ms ?? 0
  }

  #find(owner: Owner, id: string): Secret | undefined {
    return this.list(owner).find(({ arn, name }) => [name, arn, arn.slice(0, -7)].includes(id))
  }
}
