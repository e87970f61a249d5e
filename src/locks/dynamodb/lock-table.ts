import {
  type AttributeValue,
  DynamoDBClient,
  GetItemCommand,
  paginateScan,
  UpdateItemCommand,
} from '@aws-sdk/client-dynamodb'
import { type AwsAccess, accessTo, awsCliAdvice, formatFlags } from '../../aws/access.js'
import { clientOptions } from '../../aws/client-options.js'
import { toFailure } from '../../aws/failure.js'
import { type Advice, OperatorError, refusal } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import type { ProcessIdentity } from '../../host/process-identity.js'
import type { LockHolder } from '../cluster-lock.js'
import type { LockForm } from '../lock-form.js'

export interface SharedHolder extends LockHolder, ProcessIdentity {
  /** A process ID has a meaning only within it. Null if the system doesn't say. */
  readonly pidNamespace: string | null
  /** Identifies one attempt to take the lock, in case its response is lost. */
  readonly claim: string
  readonly heartbeatMs: number
}

/** One cluster's item. It stays when the lock is released, so that the fencing token never decreases. */
export interface LockItem {
  readonly clusterId: ClusterId
  /** Null if the lock is free. */
  readonly holder: SharedHolder | null
  /** The fencing token: how often the lock was taken. */
  readonly fence: number
  /** How often the current holder has renewed it. */
  readonly renewals: number
  /** Milliseconds since 1970, by the holder's clock. */
  readonly leaseUntil: number
  /** JSON, or null if no login was ever counted. */
  readonly failedLogins: string | null
}

type Item = Record<string, AttributeValue>

const TIMEOUTS = { connectionTimeout: 3_000, requestTimeout: 5_000 }
const STILL_HELD = 'fence = :fence AND attribute_exists(holder)'

/** The table of `--lock`. Its methods throw `LOCK_TABLE` and `LOCK_UNREACHABLE` (exit 3). */
export class LockTable {
  /** `REGION/TABLE` */
  readonly name: string
  #connection: Promise<{ client: DynamoDBClient; access: AwsAccess }> | undefined

  constructor(
    private readonly form: LockForm,
    private readonly env = process.env,
  ) {
    this.name = form.table
  }

  /** Null if the table has no item for the cluster. */
  async get(clusterId: ClusterId): Promise<LockItem | null> {
    const command = new GetItemCommand({ TableName: this.form.id, Key: keyOf(clusterId), ConsistentRead: true })
    const { Item } = await this.#call((client) => client.send(command))
    return Item === undefined ? null : itemOf(Item)
  }

  /** Every cluster that was ever locked. */
  all(): Promise<readonly LockItem[]> {
    return this.#call(async (client) => {
      const items: LockItem[] = []
      const pages = paginateScan({ client }, { TableName: this.form.id, ConsistentRead: true })
      for await (const { Items = [] } of pages) items.push(...Items.map(itemOf))
      return items
    })
  }

  /**
   * Takes the lock if it's free, or still as `seen`.
   * @returns the fencing token, or null if another process was first
   */
  async take(clusterId: ClusterId, holder: SharedHolder, leaseUntil: number, seen: LockItem | null) {
    const item = await this.#update(clusterId, {
      set: 'SET holder = :holder, leaseUntil = :until, renewals = :zero, fence = if_not_exists(fence, :zero) + :one',
      condition: seen === null ? 'attribute_not_exists(holder)' : 'fence = :fence AND renewals = :renewals',
      values: {
        ':holder': { S: JSON.stringify(holder) },
        ':until': number(leaseUntil),
        ':zero': number(0),
        ':one': number(1),
        ...(seen !== null && { ':fence': number(seen.fence), ':renewals': number(seen.renewals) }),
      },
    })
    return item === null ? null : itemOf(item).fence
  }

  /** Returns false if the lock has another fencing token by now. */
  async renew(clusterId: ClusterId, fence: number, leaseUntil: number): Promise<boolean> {
    const set = 'SET leaseUntil = :until, renewals = renewals + :one'
    const values = { ':until': number(leaseUntil), ':one': number(1), ':fence': number(fence) }
    return (await this.#update(clusterId, { set, condition: STILL_HELD, values })) !== null
  }

  /** Returns false if the lock has another fencing token by now. */
  async free(clusterId: ClusterId, fence: number): Promise<boolean> {
    const values = { ':fence': number(fence) }
    return (await this.#update(clusterId, { set: 'REMOVE holder, leaseUntil', condition: STILL_HELD, values })) !== null
  }

  /** Works without the cluster's lock. Returns false if the text isn't `seen` anymore. */
  async setFailedLogins(clusterId: ClusterId, text: string, seen: string | null): Promise<boolean> {
    const item = await this.#update(clusterId, {
      set: 'SET failedLogins = :text',
      condition: seen === null ? 'attribute_not_exists(failedLogins)' : 'failedLogins = :seen',
      values: { ':text': { S: text }, ...(seen !== null && { ':seen': { S: seen } }) },
    })
    return item !== null
  }

  /** The flags with which a command that has no family reaches this table. */
  async flags(): Promise<string> {
    const { profile, roleArn, endpointUrl } = (await this.#connect()).access
    const lock = `dynamodb:${this.form.text}`
    return formatFlags({ lock, profile, 'role-arn': roleArn, 'endpoint-url': endpointUrl })
  }

  /** Returns null if the condition isn't met. */
  #update(clusterId: ClusterId, update: { set: string; condition: string; values: Item }): Promise<Item | null> {
    const command = new UpdateItemCommand({
      TableName: this.form.id,
      Key: keyOf(clusterId),
      UpdateExpression: update.set,
      ConditionExpression: update.condition,
      ExpressionAttributeValues: update.values,
      ReturnValues: 'ALL_NEW',
    })
    return this.#call(async (client) => {
      try {
        return (await client.send(command)).Attributes ?? {}
      } catch (error) {
        if ((error as Error).name === 'ConditionalCheckFailedException') return null
        throw error
      }
    })
  }

  #connect() {
    this.#connection ??= accessTo(this.form).then(async (access) => {
      const options = await clientOptions('dynamodb', access, { maxAttempts: 3, timeouts: TIMEOUTS, env: this.env })
      return { client: new DynamoDBClient(options), access }
    })
    return this.#connection
  }

  async #call<T>(send: (client: DynamoDBClient) => Promise<T>): Promise<T> {
    const { client, access } = await this.#connect()
    return send(client).catch((error: Error) => {
      throw error instanceof OperatorError ? error : tableError(error, this.name, access)
    })
  }
}

/**
 * Makes every call that a lock needs. It changes nothing, because fencing tokens start at 1.
 * @throws {OperatorError} `LOCK_TABLE`, `LOCK_UNREACHABLE` (exit 3)
 */
export const checkLockTable = async (form: LockForm, clusterIds: readonly ClusterId[]): Promise<void> => {
  const table = new LockTable(form)
  const clusterId = clusterIds[0] ?? ('cluster-aaaaaaaaaaa' as ClusterId)
  await Promise.all([table.get(clusterId), table.all(), table.free(clusterId, -1)])
}

const tableError = (error: Error, table: string, access: AwsAccess): OperatorError => {
  if (error.name === 'ResourceNotFoundException') {
    return refusal('LOCK_TABLE', `the lock table ${table} doesn't exist`, [
      'If other hosts use a lock table, check its Region and account.',
      createTable('Otherwise, create it', table.slice(table.indexOf('/') + 1), access),
    ])
  }
  if (error.name === 'ValidationException' && /key/i.test(error.message)) {
    return refusal('LOCK_TABLE', `the key of the lock table ${table} isn't the string "clusterId"`, [
      createTable('Create another table', 'lockstep-locks', access),
    ])
  }
  const { kind, message, advice } = toFailure(error)
  return refusal('LOCK_UNREACHABLE', `can't use the lock table ${table}\n${message}`, [
    ...advice,
    kind === 'denied'
      ? 'Allow dynamodb:GetItem, UpdateItem and Scan on the table.'
      : {
          text: "If its Region is down, make sure that no other host is rotating, and don't use it",
          flags: { lock: '' },
        },
  ])
}

const SCHEMA = [
  '--attribute-definitions AttributeName=clusterId,AttributeType=S',
  '--key-schema AttributeName=clusterId,KeyType=HASH',
  '--billing-mode PAY_PER_REQUEST',
].join(' ')

const createTable = (text: string, name: string, access: AwsAccess): Advice =>
  awsCliAdvice(text, `dynamodb create-table --table-name ${name} ${SCHEMA}`, access)

const keyOf = (clusterId: ClusterId): Item => ({ clusterId: { S: clusterId } })

const number = (value: number): AttributeValue => ({ N: String(value) })

const itemOf = (item: Item): LockItem => ({
  clusterId: (item['clusterId']?.S ?? '') as ClusterId,
  holder: item['holder']?.S === undefined ? null : (JSON.parse(item['holder'].S) as SharedHolder),
  fence: Number(item['fence']?.N ?? 0),
  renewals: Number(item['renewals']?.N ?? 0),
  leaseUntil: Number(item['leaseUntil']?.N ?? 0),
  failedLogins: item['failedLogins']?.S ?? null,
})
