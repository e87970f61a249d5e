import { AwsContext, type Source } from '../../src/aws/context.js'
import { SignIn } from '../../src/aws/sign-in/credentials.js'
import type { SecretSources } from '../../src/secrets/secret-source.js'

/**
 * AWS with the credentials of the environment. Resources need an ARN, unless `source` has a Region.
 */
export const awsContext = (source: Partial<Source> = {}): AwsContext =>
  new AwsContext(new SignIn(), {
    identity: async () => ({ profile: null }),
    region: async () => null,
    regions: () => [],
    ...source,
  })

/** The sources of secrets of a run without a person. */
export const secretSources = (changes: Partial<SecretSources> = {}): SecretSources => ({
  aws: awsContext(),
  env: process.env,
  notify: () => undefined,
  ...changes,
})
