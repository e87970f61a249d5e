import type { AwsCaller } from '../common/problems/aws.js'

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
  /** The endpoint that the settings name instead of AWS's. */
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

export const accountOf = (arn: string | null | undefined): string | null =>
  arn?.split(':')[4] || null

/** The ARN of a secret's replica differs from its own only in the Region. */
export const arnIn = (region: string, arn: string): string =>
  arn.split(':').with(3, region).join(':')

/** Names a secret's copy in another Region as the secret itself is named: by name or by ARN. */
export const idIn = (region: string, id: string): string =>
  id.startsWith('arn:') ? arnIn(region, id) : id

/** A secret's name. If `id` is a whole ARN, it ends with the six characters that AWS has added. */
export const secretNameOf = (id: string): string => id.replace(/^arn:.*:secret:/, '')

/** The identity and the endpoint of something that has more, such as a client. */
export const accessOf = ({ profile, roleArn, externalId, endpointUrl }: AwsAccess): AwsAccess => ({
  profile,
  endpointUrl,
  ...(roleArn && { roleArn }),
  ...(externalId && { externalId }),
})

/** What a problem keeps of an access. */
export const callerIn = ({ profile, roleArn, region, endpointUrl }: AwsAccess): AwsCaller => ({
  profile,
  region,
  endpointUrl,
  ...(roleArn !== undefined && { roleArn }),
})

export const isRoleArn = (text: string): boolean =>
  /^arn:aws[a-z-]*:iam::\d{12}:role\/\S+$/.test(text)

/** Returns the ARN of the role of this name, in the account of another role. */
export const roleBeside = (roleArn: string, name: string): string =>
  `${roleArn.slice(0, roleArn.indexOf('/'))}/${name}`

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
