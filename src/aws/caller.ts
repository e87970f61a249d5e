import type { Aws, Place } from './aws.js'

/** Returns the caller's ARN for the record, or `unknown`: a private network may have no route to STS. */
export function findCaller(aws: Aws, place: Place): Promise<string> {
  return aws.callerArn(place).catch(() => 'unknown')
}

/** Returns the account in an ARN, or null if the text has none. */
export function accountOf(arn: string): string | null {
  return arn.split(':')[4] ?? null
}
