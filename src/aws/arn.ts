import type { RegionName } from '../core/ids.js'

/** The parts of `arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE` that lockstep needs. */
interface Arn {
  readonly partition: string
  /** The resource's Region. Empty for a global service, such as IAM. */
  readonly region: RegionName
  readonly account: string
  readonly resource: string
}

/** Parses an ARN. It returns null for any other text, such as the name of a secret. */
export function parseArn(text = ''): Arn | null {
  const [prefix, partition = '', , region, account = '', ...resource] = text.split(':')
  if (prefix !== 'arn') return null
  return { partition, region: region as RegionName, account, resource: resource.join(':') }
}

/** Returns the account in an ARN, or null if the text has none. */
export function accountOf(text: string | undefined): string | null {
  return parseArn(text)?.account || null
}

/**
 * Tells whether a caller has assumed this role. Only the account and the role's name are compared,
 * because a session's ARN lacks the role's path.
 */
export function isSessionOf(roleArn: string, callerArn: string): boolean {
  return callerArn.includes(
    `:sts::${accountOf(roleArn)}:assumed-role/${roleArn.split('/').at(-1)}/`,
  )
}
