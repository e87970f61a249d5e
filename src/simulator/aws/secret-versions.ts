import { AwsError } from './call.js'

/** The label of the version that readers get by default. */
export const CURRENT = 'AWSCURRENT'
const PREVIOUS = 'AWSPREVIOUS'

// Source: AWS Secrets Manager User Guide, "Quotas".
const MAX_VERSIONS = 100
/** The most staging labels that all versions of a secret can have together. */
export const MAX_LABELS = 20
const KEPT_SECONDS = 24 * 60 * 60

/** The value of a secret's version: text, or binary data in base64. */
export type SimulatedSecretValue =
  | { readonly SecretString: string }
  | { readonly SecretBinary: string }

interface Version {
  readonly versionId: string
  readonly value: SimulatedSecretValue
  /** Seconds since 1970. */
  readonly createdAt: number
}

/** The versions of one secret, and their staging labels. */
export class SecretVersions {
  #versions = new Map<string, Version>()
  /** The version ID of each label. */
  #labels = new Map<string, string>()

  /**
   * @param overQuota what happens to a version for which no old one can be deleted
   * @param keepsLabels whether a version that loses AWSCURRENT keeps its other labels
   */
  constructor(
    private readonly overQuota: 'keep' | 'refuse',
    private readonly keepsLabels = true,
  ) {}

  /** All versions, the oldest first. */
  get all(): readonly Version[] {
    return [...this.#versions.values()]
  }

  /** The labels by version ID. Versions without a label are deprecated and aren't listed. */
  get labelsByVersion(): Readonly<Record<string, readonly string[]>> {
    const result: Record<string, string[]> = {}
    for (const [label, versionId] of this.#labels)
      result[versionId] = [...(result[versionId] ?? []), label]
    return result
  }

  /** Returns the ID of the version that has a label, if any. */
  versionWithLabel(label: string): string | undefined {
    return this.#labels.get(label)
  }

  /** Returns a copy whose versions and labels can be changed independently. */
  copy(): SecretVersions {
    const copy = new SecretVersions(this.overQuota, this.keepsLabels)
    copy.#versions = new Map(this.#versions)
    copy.#labels = new Map(this.#labels)
    return copy
  }

  /**
   * Adds a version, and moves the labels to it. Repeating a version with the same value does
   * nothing. The first version always gets AWSCURRENT.
   * Source: AWS Secrets Manager API, `PutSecretValue`.
   * @param overwrites whether to replace a version with the same ID instead of comparing with it
   * @throws {AwsError} if the ID has another value, or a quota refuses the version
   */
  put(version: Version, labels: readonly string[], overwrites = false): void {
    const { versionId, value } = version
    const existing = this.#versions.get(versionId)
    if (existing && !overwrites) {
      if (JSON.stringify(existing.value) === JSON.stringify(value)) return
      const message = `A resource with the ID you requested already exists: version ${versionId} has another value.`
      throw new AwsError('ResourceExistsException', message)
    }
    const current = this.#labels.get(CURRENT)
    this.#requireRoomFor(labels)
    if (existing === undefined) this.#makeRoom(version.createdAt)
    this.#attach(current === undefined ? [...labels, CURRENT] : labels, versionId)
    this.#versions.set(versionId, version)
  }

  /**
   * Returns the version with an ID or a label, by default AWSCURRENT.
   * @throws {AwsError} if there is none, or if the ID and the label name different versions
   */
  get(versionId: string | null, label: string | null): Version {
    const labeledId = this.#labels.get(label ?? CURRENT)
    const version = this.#versions.get(versionId ?? labeledId ?? '')
    const wanted =
      versionId === null ? `staging label: ${label ?? CURRENT}` : `VersionId: ${versionId}`
    if (!version) throw secretNotFoundError(`secret value for ${wanted}`)
    if (label !== null && labeledId !== version.versionId)
      throw invalidRequestError(`${wanted} doesn't have ${label}.`)
    return version
  }

  /**
   * Moves or removes a label. The caller must name the version that has it. AWSCURRENT can't be
   * removed.
   * Source: AWS Secrets Manager API, `UpdateSecretVersionStage`.
   */
  move(label: string, from: string | null, to: string | null): void {
    const labeledId = this.#labels.get(label)
    for (const id of [from, to])
      if (id !== null && !this.#versions.has(id)) throw secretNotFoundError(`version ${id}.`)
    if (from !== null && from !== labeledId) {
      const message = `Staging label ${label} is not attached to version ${from}, which RemoveFromVersionId names.`
      throw invalidParameterError(message)
    }
    if (to === null) {
      if (from === null)
        throw invalidParameterError('Neither RemoveFromVersionId nor MoveToVersionId is given.')
      if (label === CURRENT) {
        throw invalidParameterError(
          `Staging label ${CURRENT} can be moved to another version, not removed.`,
        )
      }
      this.#labels.delete(label)
      return
    }
    if (labeledId && labeledId !== to && from === null) {
      const message = `RemoveFromVersionId can't be empty: staging label ${label} is attached to version ${labeledId}.`
      throw invalidParameterError(message)
    }
    this.#requireRoomFor([label])
    this.#attach([label], to)
  }

  #requireRoomFor(labels: readonly string[]): void {
    if (new Set([...this.#labels.keys(), ...labels]).size > MAX_LABELS)
      throw new AwsError('LimitExceededException', `A secret has at most ${MAX_LABELS} labels.`)
  }

  #attach(labels: readonly string[], versionId: string): void {
    for (const label of labels) {
      const previousId = this.#labels.get(label)
      if (label === CURRENT && previousId && previousId !== versionId)
        this.#makePrevious(previousId)
      this.#labels.set(label, versionId)
    }
  }

  #makePrevious(versionId: string): void {
    const lostLabels = this.keepsLabels ? [] : (this.labelsByVersion[versionId] ?? [])
    for (const label of lostLabels) this.#labels.delete(label)
    this.#labels.set(PREVIOUS, versionId)
  }

  /**
   * Deletes old versions until a new one fits the quota. AWS deletes only versions that have no
   * label and are older than a day.
   */
  #makeRoom(now: number): void {
    const { labelsByVersion } = this
    for (const { versionId, createdAt } of this.all) {
      if (this.#versions.size < MAX_VERSIONS) return
      if (!labelsByVersion[versionId] && now - createdAt >= KEPT_SECONDS)
        this.#versions.delete(versionId)
    }
    if (this.#versions.size >= MAX_VERSIONS && this.overQuota === 'refuse')
      throw new AwsError('LimitExceededException', `A secret has at most ${MAX_VERSIONS} versions.`)
  }
}

/** Returns Secrets Manager's error for a wrong field. */
export function invalidParameterError(message: string): AwsError {
  return new AwsError('InvalidParameterException', message)
}

/** Returns Secrets Manager's error for a call that doesn't fit the secret's state. */
export function invalidRequestError(message: string): AwsError {
  return new AwsError('InvalidRequestException', message)
}

/** Returns Secrets Manager's error for a missing secret or version. */
export function secretNotFoundError(what: string): AwsError {
  return new AwsError(
    'ResourceNotFoundException',
    `Secrets Manager can't find the specified ${what}`,
  )
}
