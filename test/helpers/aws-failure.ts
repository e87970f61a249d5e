import { awsErrorOf, failureOf } from '../../src/aws/failure.js'
import { wordsOfFailure } from '../../src/cli/catalog/aws-failures.js'
import type { AwsFailure } from '../../src/common/problems/aws-failure.js'

/** A failure with these words of AWS or the network. */
export const awsFailure = (
  kind: AwsFailure['kind'],
  message: string,
  name: string | null = null,
): AwsFailure => ({
  kind,
  cause: { reason: 'error', error: awsErrorOf({ name: name ?? 'Error', message }) },
})

/** What a call to AWS threw, as the catalog words it. */
export const wordedFailure = (error: unknown) => {
  const failure = failureOf(error)
  const [message, ...advice] = wordsOfFailure(failure)
  return { kind: failure.kind, message, advice }
}
