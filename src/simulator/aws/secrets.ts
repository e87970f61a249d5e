import { deriveId } from '../fleet/ids.js'
import { type AwsCall, AwsError, partitionOf } from './call.js'
import { invalidParameter, invalidRequest, notFound, SecretVersions } from './secret-versions.js'

type Owner = Pick<AwsCall, 'account' | 'region'>

/** One secret in one Region. */
export interface Secret extends Owner {
  readonly name: string
  readonly arn: string
  /** A replica shares those of its primary, so it never lags. */
  versions: SecretVersions
  /** Null unless it's a replica. */
  primary: Secret | null
  /** By Region; null if the replication has failed. */
  readonly replicas: Map<string, Secret | null>
  /** Seconds since 1970. */
  deletedAt?: number | undefined
  rotationEnabled: boolean
  kmsKeyId?: string | undefined
}

/** The secrets of all accounts and Regions, in memory. */
export class Secrets {
  #all: Secret[] = []

  constructor(private readonly overQuota: 'keep' | 'refuse' = 'keep') {}

  /** @returns a function that restores the current versions and labels */
  snapshot(): () => void {
    const saved = this.#all.map((secret) => ({ secret, versions: secret.versions.copy() }))
    return () => {
      for (const { secret, versions } of saved) secret.versions = versions.copy()
      for (const secret of this.#all) secret.versions = (secret.primary ?? secret).versions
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
    const arn = `arn:${partitionOf(region)}:secretsmanager:${region}:${account}:secret:${name}-${suffix}`
    const versions = primary?.versions ?? new SecretVersions(this.overQuota)
    const secret = {
      account,
      region,
      name,
      arn,
      versions,
      primary,
      replicas: new Map(),
      rotationEnabled: false,
    }
    this.#all.push(secret)
    return secret
  }

  /** @param id a name, an ARN, or an ARN without its random suffix */
  get(owner: Owner, id: string): Secret {
    const secret = this.#find(owner, id)
    if (!secret) throw notFound('secret.')
    return secret
  }

  remove(secret: Secret | null | undefined): void {
    this.#all = this.#all.filter((other) => other !== secret)
  }

  /** It fails if the Region has another secret of that name, unless it may overwrite it. */
  replicate(primary: Secret, region: string, overwrites: boolean): void {
    if (region === primary.region)
      throw invalidParameter("A replica can't be in the Region of its primary.")
    if (primary.replicas.has(region))
      throw invalidParameter(`The secret is already replicated to ${region}.`)
    const owner = { account: primary.account, region }
    if (overwrites) this.remove(this.#find(owner, primary.name))
    primary.replicas.set(
      region,
      this.#find(owner, primary.name) ? null : this.create(owner, primary.name, primary),
    )
  }

  /** From now on, the two secrets drift apart. */
  promote(replica: Secret): void {
    if (replica.primary === null)
      throw invalidRequest("Only a replica can be promoted, in the replica's Region.")
    replica.primary.replicas.delete(replica.region)
    replica.primary = null
    replica.versions = replica.versions.copy()
  }

  #find(owner: Owner, id: string): Secret | undefined {
    return this.list(owner).find(({ arn, name }) => [name, arn, arn.slice(0, -7)].includes(id))
  }
}
