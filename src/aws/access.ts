import { AsyncLocalStorage } from 'node:async_hooks'
import { type Advice, usageError } from '../common/errors.js'
import { shellWord } from '../common/text.js'

/** The identity that signs requests. */
export interface Identity {
  /** Null: the environment decides, as for the AWS CLI without `--profile`. */
  readonly profile: string | null
  readonly roleArn?: string
  readonly externalId?: string
}

/** An identity, and where it sends requests. */
export interface AwsAccess extends Identity {
  /** Absent only if any Region can answer, as with STS. */
  readonly region?: string | undefined
  /** `--endpoint-url` */
  readonly endpointUrl?: string | undefined
}

/** A secret, table or topic. Its name may leave the rest open. */
export interface AwsResource {
  /** A name or an ARN. */
  readonly id: string
  readonly region: string | null
  readonly account: string | null
  readonly profile: string | null
}

/**
 * The source cluster, whose identity and Region apply to every resource that doesn't name its own.
 */
export interface Source {
  readonly endpointUrl?: string | undefined
  identity(resource: AwsResource): Promise<Identity>
  /** Null if neither the source nor a single `--region` is known. */
  region(): Promise<string | null>
}

export const accountOf = (arn: string | null | undefined): string | null =>
  arn?.split(':')[4] || null

/** The ARN of a secret's replica differs from its own only in the Region. */
export const arnIn = (region: string, arn: string): string =>
  arn.split(':').with(3, region).join(':')

export const formatIdentity = ({ profile, roleArn }: Identity): string =>
  roleArn ?? (profile === null ? 'your default credentials' : `profile ${profile}`)

export const isRoleArn = (text: string): boolean =>
  /^arn:aws[a-z-]*:iam::\d{12}:role\/\S+$/.test(text)

/**
 * Reads a name or an ARN. It may end in `?profile=NAME`, since AWS allows no `?` in these names.
 */
export const parseResource = (text: string): AwsResource => {
  const [id = '', profile] = text.split('?profile=')
  const arn = id.startsWith('arn:') ? id : null
  return {
    id,
    region: arn?.split(':')[3] || null,
    account: accountOf(arn),
    profile: profile || null,
  }
}

/**
 * One for the process, like the AWS CLI's global flags, so that no client can fall back to another
 * account.
 */
let loadSource = async (): Promise<Source> => ({
  identity: async () => ({ profile: null }),
  region: async () => null,
})

/** Each command calls this when it has parsed its flags. `load` runs only if a resource is used. */
export const setSource = (load: () => Promise<Source>): void => {
  loadSource = load
}

const ownSource = new AsyncLocalStorage<Source>()

/** For a command that reads several families at once, each in its own account. */
export const withSource = <T>(source: Source, work: () => Promise<T>): Promise<T> =>
  ownSource.run(source, work)

/**
 * The identity and Region for a resource. It ignores `AWS_REGION`, which differs between hosts.
 * @throws {OperatorError} `REGION_UNKNOWN`, `IDENTITY_UNKNOWN` (exit 2)
 */
export const accessTo = async (
  resource: AwsResource,
): Promise<AwsAccess & { readonly region: string }> => {
  const source = ownSource.getStore() ?? (await loadSource())
  const region = resource.region ?? (await source.region())
  if (region === null) {
    throw usageError('REGION_UNKNOWN', `can't tell which Region has the secret ${resource.id}`, [
      "Use the secret's ARN, name the family, or add one --region.",
      "lockstep doesn't use AWS_REGION for this, because it differs between hosts.",
    ])
  }
  const identity =
    resource.profile === null ? await source.identity(resource) : { profile: resource.profile }
  return { ...identity, region, endpointUrl: source.endpointUrl }
}

/**
 * Advice to run the AWS CLI in the same Region and account. It has no flag for a role, so the text
 * names it.
 */
export const awsCliAdvice = (
  text: string,
  command: string,
  { region, profile, roleArn }: AwsAccess,
): Advice => ({
  text:
    roleArn === undefined ? text : `${text}, with credentials for account ${accountOf(roleArn)}`,
  command:
    `aws ${command} ${formatFlags({ region, profile: roleArn === undefined ? profile : null })}`.trimEnd(),
})

/** Omits flags without a value. */
export const formatFlags = (flags: Record<string, string | null | undefined>): string =>
  Object.entries(flags)
    .flatMap(([name, value]) => (value ? `--${name} ${shellWord(value)}` : []))
    .join(' ')
