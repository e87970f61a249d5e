import { expect, test } from '@jest/globals'
import { failureOf } from '../../src/aws/failure.js'
import { wordsFor } from '../../src/cli/catalog/catalog.js'
import type { Problem } from '../../src/common/problems/problem.js'
import { problemSchema } from '../../src/common/problems/rotation.js'
import { withoutText } from '../../src/common/recorded-problems.js'

const KEY = 'arn:aws:kms:eu-west-1:111122223333:key/1234'
const DENIED = 'AccessDeniedException'
const secret = { id: 'hsm', name: 'hsm', access: { profile: 'prod', region: 'us-east-1' } }

/** The role's name is long, and has words of other causes. */
const denial = (ending: string, action = 'secretsmanager:GetSecretValue') =>
  `User: role/${'kms-Throttling-'.repeat(50)} is not authorized to perform: ${action} ${ending}`

const problemOf = (name: string, message: string, httpStatusCode = 400): Problem => {
  const failure = failureOf({ name, message, $metadata: { httpStatusCode } })
  return { code: 'STORE_UNREADABLE', reason: 'no-access', secret, failure }
}
const adviceOn = (problem: Problem) => JSON.stringify(wordsFor(problem).slice(1))

const CAUSES: readonly { advice: string; error: Parameters<typeof problemOf> }[] = [
  { advice: 'key policy', error: [DENIED, 'Access to KMS is not allowed'] },
  { advice: 'key policy', error: [DENIED, denial('', 'kms:Decrypt')] },
  { advice: 'key policy', error: ['KMSAccessDeniedException', ''] },
  { advice: 'enable-key', error: ['ValidationException', 'KMS key disabled error'] },
  { advice: 'cancel-key-deletion', error: ['DecryptionFailure', `${KEY} is pending deletion.`] },
  { advice: "can't find the KMS", error: ['DecryptionFailure', `Key '${KEY}' does not exist`] },
  { advice: 'describe-key', error: ['EncryptionFailure', ''] },
  { advice: 'A Deny', error: [DENIED, denial('with an explicit deny')] },
  {
    advice: 'resource control',
    error: [DENIED, denial('with an explicit deny in a resource control policy')],
  },
  {
    advice: 'service control',
    error: [DENIED, denial('because no service control policy allows', 'kms:Decrypt')],
  },
  { advice: 'boundary', error: [DENIED, denial('because no permissions boundary allows')] },
  { advice: 'session policy', error: [DENIED, denial('because no session policy allows')] },
  { advice: 'VPC endpoint', error: [DENIED, denial('because no VPC endpoint policy allows')] },
  { advice: "resource's own", error: [DENIED, denial('because no resource-based policy allows')] },
  { advice: 'throttling', error: ['ServiceUnavailable', 'Rate exceeded', 503] },
  { advice: 'throttling', error: ['SyntaxError', 'Unexpected token', 429] },
  { advice: 'throttling', error: ['ProvisionedThroughputExceededException', ''] },
  { advice: 'throttling', error: ['DecryptionFailure', 'Error Code: ThrottlingException'] },
  { advice: 'Renew', error: ['ExpiredTokenException', ''] },
  { advice: 'restore-secret', error: ['InvalidRequestException', 'It was marked for deletion.'] },
]

test.each(CAUSES)('advice says $advice for $error.0, also from a record', ({ advice, error }) => {
  const problem = problemOf(...error)
  expect(adviceOn(problem)).toContain(advice)
  expect(adviceOn(problem)).not.toMatch(/fail over|ListSecretVersionIds/)
  expect(adviceOn(problemSchema.parse(withoutText(problem)))).toContain(advice)
})

test('a denial without a cause may come from a condition on the label', () => {
  expect(adviceOn(problemOf(DENIED, 'No.'))).toMatch(/Allow .*Condition.*VersionStage/)
})

test("a key's command has its own Region, and nothing else of AWS's message", () => {
  const advice = adviceOn(problemOf('DecryptionFailure', `${KEY};reboot is disabled.`))
  expect(advice).toContain(`"aws kms enable-key --key-id ${KEY} --region eu-west-1 --profile prod"`)
})
