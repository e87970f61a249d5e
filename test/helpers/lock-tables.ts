import { afterAll, beforeAll } from '@jest/globals'
import { LockTable } from '../../src/locks/dynamodb/lock-table.js'
import { parseLockForm } from '../../src/locks/lock-form.js'
import { awsContext } from './aws-context.js'
import { type LockTables, startLockTables } from './dynamodb.js'

/** @param table `REGION/TABLE` */
export const openTable = (table: string, env: NodeJS.ProcessEnv): LockTable =>
  new LockTable(awsContext(), parseLockForm(`dynamodb:${table}`), env)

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
    get client() {
      return running.client
    },
    create: (key) => running.create(key),
  }
}
