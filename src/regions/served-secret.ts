import { randomUUID } from 'node:crypto'
import { AwsSecret, type SecretDescription, type SecretVersion } from '../aws/secret.js'
import { allSettled } from '../common/all-settled.js'
import { LockstepError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Login } from '../common/password.js'
import { formatList } from '../common/text.js'
import type { FamilySettings, OpenFamily } from '../family/family.js'
import { adminSecretsOf } from './admins/admin-secret.js'
import { APPLICATION_FORMAT, type SecretFormat } from './secret-text.js'
import { includesLogin, type Slot, slotsOf } from './slots.js'

/** The secrets that were read in one Region. */
interface RegionSecrets {
  readonly name: RegionName
  readonly secrets: readonly ServedSecret[]
}

/**
 * Reads the secrets of a Region's applications. A family without `secret` has none.
 * @throws {LockstepError} `SECRET_UNUSABLE`, or one of the `AWS_` codes
 */
export function readSecrets(family: OpenFamily, region: RegionName): Promise<ServedSecret[]> {
  return allSettled(
    secretsOf(family, region).map(async ({ secret, slot, format }) => {
      const served = new ServedSecret(secret, slot, await secret.describe(), format)
      await served.refresh()
      return served
    }),
  )
}

/** Names the secrets that a Region's passwords are published to, without reading them. */
export function secretsOf(
  family: OpenFamily,
  region: RegionName,
): { secret: AwsSecret; slot: Slot; format?: SecretFormat }[] {
  const { settings, aws } = family
  if (settings.ofAdmins)
    return adminSecretsOf(family, region).map((found) => ({ ...found, slot: [settings.users[0]] }))
  const pattern = settings.secret
  if (pattern === undefined) return []
  return slotsOf(settings).map((slot) => {
    const name = pattern.replaceAll('{user}', slot[0].name)
    return { secret: new AwsSecret(aws, family.placeOf(region), name), slot }
  })
}

/** A secret that applications read, as this run has last seen it. The methods throw `LockstepError`. */
export class ServedSecret {
  /** What the secret serves, or null while it's empty. */
  login: Login | null = null
  #version: SecretVersion | null = null

  constructor(
    readonly secret: AwsSecret,
    readonly slot: Slot,
    readonly description: SecretDescription,
    private readonly format = APPLICATION_FORMAT,
  ) {}

  /** Whether a value such as `pin` has another password than `login`, as after an edit by hand. */
  get isInconsistent(): boolean {
    if (this.#version === null || this.login === null) return false
    const { text } = this.#version
    return !this.format.update(text, this.login, this.login).text.equals(text)
  }

  /** Tells whether it has one of these logins, in all its values. */
  servesOneOf(logins: readonly Login[]): boolean {
    return this.login !== null && includesLogin(logins, this.login) && !this.isInconsistent
  }

  /** Reads it again. */
  async refresh(): Promise<void> {
    const version = await this.secret.read()
    this.login = version && this.format.parse(version.text, this.slot, this.secret.label)
    this.#version = version
  }

  /**
   * Writes a new version with this login, and keeps the rest of the text.
   * @returns the keys whose values merely contain the old password, and were left as they are
   */
  async put(login: Login): Promise<readonly string[]> {
    const { text, leftovers } = this.format.update(this.#version?.text ?? null, this.login, login)
    await this.secret.put({ id: randomUUID(), text })
    return leftovers
  }

  /**
   * Checks that it may be written, and that a write would reach no other Region of the family.
   * @param known has the Regions that could be read
   */
  async requirePublishable(
    settings: FamilySettings,
    known: readonly RegionSecrets[],
  ): Promise<void> {
    this.secret.requireNoAwsRotation(this.description)
    this.requireNotShared(settings, known)
    await this.secret.requireWritable(this.#version)
  }

  /**
   * Regions that share a secret can't change their passwords one after the other.
   * @throws {LockstepError} `SECRET_UNUSABLE` if it's a replica, or has one in a Region of the family
   */
  requireNotShared({ regions }: FamilySettings, known: readonly RegionSecrets[]): void {
    const { secret } = this
    const { primaryRegion, replicas } = this.description
    // A primary may go on listing a replica that has become a secret of its own, so that Region decides.
    const independent = known.filter(({ secrets }) =>
      secrets.some(
        (other) => other.secret.name === secret.name && !other.description.primaryRegion,
      ),
    )
    const sharing = regions
      .filter((name) => replicas.some(({ region }) => region === name))
      .filter((name) => !independent.some((region) => region.name === name))
    if (primaryRegion === null && sharing.length === 0) return

    const fact = primaryRegion
      ? `is a replica of the one in ${primaryRegion}`
      : `is replicated to ${formatList(sharing)}`
    const toPromote = primaryRegion ? [secret.place.region] : sharing
    throw new LockstepError(
      'SECRET_UNUSABLE',
      `${secret.label} ${fact}\nRegions change their passwords one after the other, so each needs a secret of its own.`,
      {
        hints: [
          'To make a replica independent, which keeps its ARN and its value:',
          ...toPromote.map((region) => secret.commandLine('stop-replication-to-replica', region)),
        ],
      },
    )
  }

  /** Says which Regions outside the family get this secret's new passwords too, or returns null. */
  describeOutsideReplicas({ regions }: FamilySettings): string | null {
    const outside = this.description.replicas
      .map(({ region }) => region)
      .filter((region) => !regions.includes(region as RegionName))
    if (outside.length === 0) return null
    return `AWS copies ${this.secret.label} to ${formatList(outside)}, so applications there get each new password too`
  }
}
