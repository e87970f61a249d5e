import { DescribeSecretCommand } from '@aws-sdk/client-secrets-manager'
import { afterAll, expect, jest, test } from '@jest/globals'
import { connectToSecret } from '../../src/aws/secrets-manager.js'
import { awsContext } from '../helpers/aws-context.js'
import { startSecretsServer } from '../helpers/secrets-server.js'

const server = await startSecretsServer()
Object.assign(process.env, server.env)
afterAll(() => server.stop())

// The SDK pauses for a random part of its backoff.
jest.spyOn(Math, 'random').mockReturnValue(0)

test.each([
  ['ThrottlingException', 6],
  ['LimitExceededException', 3],
  ['AccessDeniedException', 1],
])('a call that always gets a %s is sent %i times', async (__type, expected) => {
  let requests = 0
  server.intercept = async () => {
    requests += 1
    return { __type }
  }
  const arn = 'arn:aws:secretsmanager:eu-west-1:111122223333:secret:app'
  const { id, client } = await connectToSecret(awsContext(), arn)
  const answer = client.send(new DescribeSecretCommand({ SecretId: id }))
  await expect(answer).rejects.toMatchObject({ name: __type })
  expect(requests).toBe(expected)
})
