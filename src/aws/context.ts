import { LockstepError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { AwsAccess, AwsResource, Identity } from './access.js'
import type { SignIn } from './sign-in/credentials.js'

/**
 * The source cluster, whose identity and Region apply to every resource that doesn't name its own.
 */
export interface Source {
  readonly endpointUrl?: string | undefined
  identity(resource: AwsResource): Promise<Identity>
  /** Null if the settings have neither a source nor exactly one Region. */
  region(): Promise<string | null>
  /** The family's Regions, as far as they are known without asking AWS. */
  regions(): readonly string[]
}

/**
 * One family's way into AWS. Every client of a secret, a table or a topic is made with one, so none
 * can fall back to another account.
 */
export class AwsContext {
  /** The Regions that a person has declared lost. Nothing waits long for them. */
  readonly lost = new Set<RegionName>()
  /** The Regions in which Secrets Manager hasn't answered this action's last question. */
  readonly silent = new Set<string>()

  constructor(
    readonly signIn: SignIn,
    private readonly source: Source,
  ) {}

  /** Where replicas of secrets may be. */
  get regions(): readonly string[] {
    return this.source.regions()
  }

  /**
   * Finds the identity and Region for a resource. It ignores `AWS_REGION`, which differs between
   * hosts.
   * @throws {LockstepError} `REGION_UNKNOWN`, `IDENTITY_UNKNOWN`
   */
  async accessTo(resource: AwsResource): Promise<AwsAccess & { readonly region: string }> {
    const source = this.source
    const region = resource.region ?? (await source.region())
    if (region === null) throw new LockstepError({ code: 'REGION_UNKNOWN', secretId: resource.id })
    const { profile } = resource
    const identity = profile === null ? await source.identity(resource) : { profile }
    return { ...identity, region, endpointUrl: source.endpointUrl }
  }
}
