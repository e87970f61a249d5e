import type { AddressInfo } from 'node:net'
import { CreateTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb'
import { afterAll, beforeAll } from '@jest/globals'
import dynalite from 'dynalite'
import { LockTable } from '../../src/locks/dynamodb/lock-table.js'
import { parseLockForm } from '../../src/locks/lock-form.js'

/** @param table `REGION/TABLE` */
export const openTable = (table: string, env: NodeJS.ProcessEnv): LockTable =>
  new LockTable(parseLockForm(`dynamodb:${table}`), env)

/** A DynamoDB on loopback for one test file. */
export interface LockTables {
  /** Points lockstep at it. */
  readonly env: Readonly<Record<string, string>>
  /** Creates a table with this key, and returns `REGION/TABLE`. */
  create(key?: string): Promise<string>
}

/** Runs for all tests of a file, and sets `process.env` for that time. */
export const lockTables = (): LockTables => {
  const saved = { ...process.env }
  let running: Awaited<ReturnType<typeof startLockTables>>
  beforeAll(async () => {
    running = await startLockTables()
    // The SDK's default credential chain reads only `process.env`.
    Object.assign(process.env, running.env)
  })
  afterAll(async () => {
    process.env = saved
    await running.stop()
  })
  return {
    get env() {
      return running.env
    },
    create: (key) => running.create(key),
  }
}

/** For a test that stops DynamoDB itself. */
export const startLockTables = async (): Promise<LockTables & { stop(): Promise<void> }> => {
  const server = dynalite({ createTableMs: 0, deleteTableMs: 0 })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const env = {
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_REGION: 'eu-west-1',
    AWS_ACCESS_KEY_ID: 'TESTKEY',
    AWS_SECRET_ACCESS_KEY: 'TESTKEY',
  }
  const client = new DynamoDBClient({
    region: env.AWS_REGION,
    endpoint,
    credentials: { accessKeyId: 'TESTKEY', secretAccessKey: 'TESTKEY' },
  })
  let made = 0
  return {
    env,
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
