import type { AddressInfo } from 'node:net'
import { CreateTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb'
import dynalite from 'dynalite'

/** A DynamoDB on loopback. */
export interface LockTables {
  /** Points lockstep at it. */
  readonly env: Readonly<Record<string, string>>
  readonly client: DynamoDBClient
  /** Creates a table with this key, and returns `REGION/TABLE`. */
  create(key?: string): Promise<string>
}

export interface RunningLockTables extends LockTables {
  stop(): Promise<void>
}

/** For a script, or a test that stops DynamoDB itself. */
export const startLockTables = async (): Promise<RunningLockTables> => {
  const server = dynalite({ createTableMs: 0, deleteTableMs: 0 })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const env = {
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_REGION: 'eu-west-1',
    AWS_ACCESS_KEY_ID: 'TESTKEY',
    AWS_SECRET_ACCESS_KEY: 'TESTKEY',
  }
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
  const client = new DynamoDBClient({
    region: env.AWS_REGION,
    endpoint,
    credentials: { accessKeyId: 'TESTKEY', secretAccessKey: 'TESTKEY' },
  })
  let made = 0
  return {
    env,
    client,
    create: async (key = 'clusterId') => {
      made += 1
      const TableName = `locks-${made}`
      await client.send(
        new CreateTableCommand({
          TableName,
          AttributeDefinitions: [{ AttributeName: key, AttributeType: 'S' }],
          KeySchema: [{ AttributeName: key, KeyType: 'HASH' }],
          BillingMode: 'PAY_PER_REQUEST',
        }),
      )
      return `${env.AWS_REGION}/${TableName}`
    },
    stop: async () => {
      client.destroy()
      server.closeAllConnections()
      await new Promise((resolve) => server.close(resolve))
    },
  }
}
