import { deriveId } from '../fleet/ids.js'
import { type AwsCall, AwsError, partitionOf } from './call.js'

export const CURRENT = 'AWSCURRENT'
const PREVIOUS = 'AWSPREVIOUS'

export const invalidParameter = (message: string): AwsError => new AwsError('InvalidParameterException', message)
const notFound = (what: string): AwsError =>
  new AwsError('ResourceNotFoundException', `Secrets Manager can't find the specified ${what}`)

interface Version {
  readonly versionId: string
  readonly value: string
  /** Seconds since 1970. */
  readonly createdAt: number
}

/** One secret, with its versions and their staging labels. */
export class Secret {
  #versions = new Map<string, Version>()
  /** The version ID of each label. */
  #labels = new Map<string, string>()

  constructor(
    readonly name: string,
    readonly arn: string,
  ) {}

  /** Versions without a label are deprecated and aren't listed. */
  get labelsByVersion(): Readonly<Record<string, readonly string[]>> {
    const result: Record<string, string[]> = {}
    for (const [label, versionId] of this.#labels) result[versionId] = [...(result[versionId] ?? []), label]
    return result
  }

  /** @returns a function that restores the current versions and labels */
  snapshot(): () => void {
    const [versions, labels] = [[...this.#versions], [...this.#labels]]
    return () => {
      this.#versions = new Map(versions)
      this.#labels = new Map(labels)
    }
  }

  /**
   * Repeating a version with the same value does nothing. The first version always gets AWSCURRENT.
   * Source: AWS Secrets Manager API, `PutSecretValue`.
   */
  put(versionId: string, value: string, labels: readonly string[]): void {
    const existing = this.#versions.get(versionId)
    if (existing?.value === value) return
    if (existing) {
      const message = `A resource with the ID you requested already exists: version ${versionId} has another value.`
      throw new AwsError('ResourceExistsException', message)
    }
    const isFirst = this.#versions.size === 0
    this.#versions.set(versionId, { versionId, value, createdAt: Date.now() / 1000 })
    for (const label of isFirst ? [...labels, CURRENT] : labels) this.#attach(label, versionId)
  }

  /** If both the ID and the label are given, they must name the same version. */
  get(versionId: string | null, label: string | null): Version {
    const labeled = this.#labels.get(label ?? CURRENT)
    const version = this.#versions.get(versionId ?? labeled ?? '')
    if (version && (label === null || labeled === version.versionId)) return version
    const wanted = versionId === null ? `staging label: ${label ?? CURRENT}` : `VersionId: ${versionId}`
    throw notFound(`secret value for ${wanted}`)
  }

  /**
   * Moves or removes a label. The caller must name the version that has it. AWSCURRENT can't be removed.
   * Source: AWS Secrets Manager API, `UpdateSecretVersionStage`.
   */
  move(label: string, from: string | null, to: string | null): void {
    const labeled = this.#labels.get(label)
    for (const id of [from, to]) if (id !== null && !this.#versions.has(id)) throw notFound(`version ${id}.`)
    if (from !== null && from !== labeled) {
      const message = `Staging label ${label} is not attached to version ${from}, which RemoveFromVersionId names.`
      throw invalidParameter(message)
    }
    if (to === null) {
      if (label === CURRENT) {
        throw invalidParameter(`Staging label ${CURRENT} can be moved to another version, not removed.`)
      }
      if (from === null) throw invalidParameter('Neither RemoveFromVersionId nor MoveToVersionId is given.')
      this.#labels.delete(label)
      return
    }
    if (labeled && labeled !== to && from === null) {
      const message = `RemoveFromVersionId can't be empty: staging label ${label} is attached to version ${labeled}.`
      throw invalidParameter(message)
    }
    this.#attach(label, to)
  }

  #attach(label: string, versionId: string): void {
    const before = this.#labels.get(label)
    if (label === CURRENT && before && before !== versionId) this.#labels.set(PREVIOUS, before)
    this.#labels.set(label, versionId)
  }
}

type Owner = Pick<AwsCall, 'account' | 'region'>

const arnPrefix = ({ account, region }: Owner): string =>
  `arn:${partitionOf(region)}:secretsmanager:${region}:${account}:secret:`

/** The secrets of all accounts and Regions, in memory. */
export class Secrets {
  readonly all: Secret[] = []

  create(owner: Owner, name: string): Secret {
    if (this.#find(owner, name)) {
      throw new AwsError('ResourceExistsException', `The operation failed because the secret ${name} already exists.`)
    }
    const suffix = deriveId('secret', owner.account, owner.region, name).slice(-6)
    const secret = new Secret(name, `${arnPrefix(owner)}${name}-${suffix}`)
    this.all.push(secret)
    return secret
  }

  /** @param id a name, an ARN, or an ARN without its random suffix */
  get(owner: Owner, id: string): Secret {
    const secret = this.#find(owner, id)
    if (!secret) throw notFound('secret.')
    return secret
  }

  #find(owner: Owner, id: string): Secret | undefined {
    return this.all.find(
      ({ arn, name }) => arn.startsWith(arnPrefix(owner)) && [name, arn, arn.slice(0, -7)].includes(id),
    )
  }
}
