import type { AwsFailure } from './aws.js'

/** The problems of reading secrets. */
export type SecretsProblem = {
  code: 'SECRETS_MANAGER'
  flag: string
  id: string
  failure: AwsFailure
}

/** The notices of reading secrets. */
export type SecretsNotice = never
