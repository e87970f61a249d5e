import {
  type AttributeValue,
  DeleteItemCommand,
  PutItemCommand,
  ScanCommand,
} from '@aws-sdk/client-dynamodb'
import { startLockTables } from '../helpers/dynamodb.js'

type Item = Record<string, AttributeValue>

/** The table of `--lock`, for a judge that repeats a story and doesn't wait. */
export const openLockTable = async () => {
  const { client, env, create, stop } = await startLockTables()
  const name = await create()
  const TableName = name.split('/')[1]
  const endpoint = env['AWS_ENDPOINT_URL_DYNAMODB'] ?? ''
  const items = async () => (await client.send(new ScanCommand({ TableName }))).Items ?? []
  const held = async () => (await items()).filter(({ holder }) => holder !== undefined)
  const put = (Item: Item) => client.send(new PutItemCommand({ TableName, Item }))

  return {
    flag: `--lock=dynamodb:${name}`,
    env: { AWS_ENDPOINT_URL_DYNAMODB: endpoint },
    address: new URL(endpoint).host,
    stop,

    /** As if the leases had run out, and the next host had already waited for a late heartbeat. */
    async expire(): Promise<void> {
      for (const item of await held()) {
        const holder = { ...JSON.parse(item['holder']?.S ?? ''), heartbeatMs: 0 }
        await put({ ...item, leaseUntil: { N: '0' }, holder: { S: JSON.stringify(holder) } })
      }
    },

    async snapshot(): Promise<() => Promise<void>> {
      const saved = await items()
      return async () => {
        for (const { clusterId } of await items()) {
          await client.send(new DeleteItemCommand({ TableName, Key: { clusterId } as Item }))
        }
        for (const item of saved) await put(item)
      }
    },
  }
}

export type LockTable = Awaited<ReturnType<typeof openLockTable>>
