import { randomUUID } from 'node:crypto'
import { AwsSecret, type SecretDescription, type SecretVersion } from '../aws/secret.js'
import { allSettled } from '../common/all-settled.js'
import { LockstepError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Login } from '../common/password.js'
import type { OpenFamily } from '../family/family.js'
import { adminSecretsOf } from './admins/admin-secret.js'
import { APPLICATION_FORMAT, type SecretFormat } from './secret-text.js'
import { includesLogin, type Slot, slotsOf } from './slots.js'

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
   * Checks that it may be written, and that a write would reach no Region whose HSMs keep their password.
   * @param included the Regions that are changed
   * @param skipped the family's other Regions
   */
  async requirePublishable(included: readonly string[], skipped: readonly string[]): Promise<void> {
    const { secret } = this
    const { primaryRegion, replicas } = this.description
    secret.requireNoAwsRotation(this.description)
    if (primaryRegion !== null && !included.includes(primaryRegion))
      throw this.#replicatedError(primaryRegion, secret.place.region)
    const left = replicas.find(({ region }) => skipped.includes(region))
    if (left) throw this.#replicatedError(left.region, left.region)
    const failed = replicas.find(
      ({ region, status }) => status === 'Failed' && included.includes(region),
    )
    if (failed) {
      throw new LockstepError(
        'SECRET_UNUSABLE',
        `AWS can't replicate ${secret.name} to ${failed.region}`,
        { hints: ["For AWS's reason:", secret.commandLine('describe-secret')] },
      )
    }
    if (primaryRegion === null) await secret.requireWritable(this.#version)
  }

  #replicatedError(leftOut: string, replicaRegion: string): LockstepError {
    const { secret } = this
    return new LockstepError(
      'SECRET_UNUSABLE',
      `${secret.label} is shared with ${leftOut}\nThat Region isn't part of this change, so it has to keep its password.`,
      {
        hints: [
          'Make the replica a secret of its own:',
          secret.commandLine('stop-replication-to-replica', replicaRegion),
        ],
      },
    )
  }
}
