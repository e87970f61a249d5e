import type { Advice } from '../advice.js'

/** Who called AWS, and where. An `AwsAccess` is one. */
export interface AwsCaller {
  readonly profile: string | null
  readonly roleArn?: string
  readonly region?: string | undefined
  readonly endpointUrl?: string | undefined
}

/** A failed call to AWS, as a fact of another problem. */
export interface AwsFailure {
  readonly kind: 'denied' | 'not-enabled' | 'no-credentials' | 'unreachable' | 'failed'
  readonly message: string
  readonly advice: readonly Advice[]
}

/** The problems of access to AWS. */
export type AwsProblem = never

/** The notices of access to AWS. */
export type AwsNotice = never
