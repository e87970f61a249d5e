import {
  type AttributeValue,
  DynamoDBClient,
  GetItemCommand,
  paginateScan,
  UpdateItemCommand,
} from '@aws-sdk/client-dynamodb'
import { NoAccess } from '../../aws/failure.js'
import { AwsHttpHandler } from '../../aws/http/handler.js'
import { credentialsFor } from '../../aws/sign-in/credentials.js'
import { OperatorError, refusal } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import type { ProcessIdentity } from '../../host/process-identity.js'
import type { LockHolder } from '../cluster-lock.js'

/** Who holds a lock, as the table shows it. */
export interface SharedHolder extends LockHolder, ProcessIdentity {
  /** Process numbers mean something within one of these alone; null where the system does not tell. */
  readonly pidNamespace: string | null
  /** Tells one taking of the lock from another, also where the answer to it was lost. */
  readonly claim: string
  /** How often the holder shows that it lives, in milliseconds. */
  readonly heartbeatMs: number
}

/** One item: a cluster. It stays when the lock is released, so that the fencing token never goes back. */
export interface LockItem {
  readonly clusterId: ClusterId
  /** Null where the lock is free. */
  readonly holder: SharedHolder | null
  /** Fencing token: counts who took the lock. */
  readonly fence: number
  /** Counts how often the present holder has renewed it. */
  readonly renewals: number
  /** By the holder's clock, milliseconds since 1970. */
  readonly leaseUntil: number
  /** JSON, or null if no login was ever counted. */
  readonly failedLogins: string | null
}

/** What a taker saw and wants to be still true. */
type Seen = Pick<LockItem, 'fence' | 'renewals'>

/** The table behind `--lock dynamodb:TABLE`; nothing here knows what a lease is for. */
export class LockTable {
  readonly #client: DynamoDBClient
  readonly #table: string

  constructor(table: string, env: NodeJS.ProcessEnv) {
    const region = table.startsWith('arn:') ? table.split(':')[3] : env['AWS_REGION'] || env['AWS_DEFAULT_REGION']
    const endpoint = env['AWS_ENDPOINT_URL_DYNAMODB'] || env['AWS_ENDPOINT_URL'] || undefined
    this.#table = table
    this.#client = new DynamoDBClient({
      ...(region && { region }),
      ...(endpoint !== undefined && { endpoint }),
      credentials: credentialsFor({ profile: null }, { region, endpointUrl: env['AWS_ENDPOINT_URL'] || undefined }),
      maxAttempts: 3,
      requestHandler: new AwsHttpHandler(null, env, { connectionTimeout: 3_000, requestTimeout: 5_000 }),
    })
  }

  get name(): string {
    return this.#table
  }

  /** Null if the table has no item for the cluster. */
  async get(clusterId: ClusterId): Promise<LockItem | null> {
    const item = await this.#item(clusterId)
    return item === undefined ? null : itemOf(item)
  }

  /**
   * Takes the lock where it is free, or where it is still exactly as `seen`.
   * @returns the fencing token, or null if another process was first
   */
  async take(
    clusterId: ClusterId,
    holder: SharedHolder,
    leaseUntil: number,
    seen: Seen | null,
  ): Promise<number | null> {
    const answer = await this.#update(clusterId, {
      set: 'SET holder = :holder, leaseUntil = :until, renewals = :zero, fence = if_not_exists(fence, :zero) + :one',
      where: seen === null ? 'attribute_not_exists(holder)' : 'fence = :fence AND renewals = :renewals',
      values: {
        ':holder': { S: JSON.stringify(holder) },
        ':until': number(leaseUntil),
        ':zero': number(0),
        ':one': number(1),
        ...(seen !== null && { ':fence': number(seen.fence), ':renewals': number(seen.renewals) }),
      },
    })
    return answer === null ? null : itemOf(answer).fence
  }

  /** @returns false when the lock is not the one with this fencing token any more */
  async renew(clusterId: ClusterId, fence: number, leaseUntil: number): Promise<boolean> {
    const answer = await this.#update(clusterId, {
      set: 'SET leaseUntil = :until, renewals = renewals + :one',
      where: 'fence = :fence AND attribute_exists(holder)',
      values: {
        ':until': number(leaseUntil),
        ':one': number(1),
        ':fence': number(fence),
      },
    })
    return answer !== null
  }

  /** @returns false when the lock is not the one with this fencing token any more */
  async free(clusterId: ClusterId, fence: number): Promise<boolean> {
    const answer = await this.#update(clusterId, {
      set: 'REMOVE holder, leaseUntil',
      where: 'fence = :fence AND attribute_exists(holder)',
      values: { ':fence': number(fence) },
    })
    return answer !== null
  }

  /**
   * Works with or without the cluster's lock.
   * @returns false if the text isn't `seen` any more
   */
  async setFailedLogins(clusterId: ClusterId, text: string, seen: string | null): Promise<boolean> {
    const answer = await this.#update(clusterId, {
      set: 'SET failedLogins = :text',
      where: seen === null ? 'attribute_not_exists(failedLogins)' : 'failedLogins = :seen',
      values: { ':text': { S: text }, ...(seen !== null && { ':seen': { S: seen } }) },
    })
    return answer !== null
  }

  /** Every cluster that was ever locked. */
  async all(): Promise<readonly LockItem[]> {
    const found: LockItem[] = []
    try {
      const pages = paginateScan({ client: this.#client }, { TableName: this.#table, ConsistentRead: true })
      for await (const { Items = [] } of pages) {
        found.push(...Items.map(itemOf))
      }
    } catch (error) {
      this.#fail(error)
    }
    return found
  }

  async #item(key: ClusterId): Promise<Record<string, AttributeValue> | undefined> {
    const { Item } = await this.#client
      .send(new GetItemCommand({ TableName: this.#table, Key: keyOf(key), ConsistentRead: true }))
      .catch((error) => this.#fail(error))
    return Item
  }

  async #update(
    key: ClusterId,
    update: { set: string; where: string; values: Record<string, AttributeValue> },
  ): Promise<Record<string, AttributeValue> | null> {
    try {
      const { Attributes } = await this.#client.send(
        new UpdateItemCommand({
          TableName: this.#table,
          Key: keyOf(key),
          UpdateExpression: update.set,
          ConditionExpression: update.where,
          ExpressionAttributeValues: update.values,
          ReturnValues: 'ALL_NEW',
        }),
      )
      return Attributes ?? {}
    } catch (error) {
      if ((error as Error).name === 'ConditionalCheckFailedException') return null
      return this.#fail(error)
    }
  }

  #fail(error: unknown): never {
    if (error instanceof OperatorError) throw error
    if (error instanceof NoAccess) {
      throw refusal('LOCK_UNREACHABLE', `can't use the lock table ${this.#table}: ${error.message}`, [
        ...error.advice,
        WITHOUT,
      ])
    }
    const { name, message } = error as Error
    if (name === 'ResourceNotFoundException') {
      throw refusal('LOCK_TABLE', `the lock table ${this.#table} doesn't exist`, [makeTable(this.#table)])
    }
    if (name === 'ValidationException' && /key/i.test(message)) {
      throw refusal('LOCK_TABLE', `the key of the lock table ${this.#table} must be the string "clusterId"`, [
        makeTable('lockstep-locks'),
      ])
    }
    throw refusal('LOCK_UNREACHABLE', `can't use the lock table ${this.#table}: ${name}: ${message}`, [
      'Allow dynamodb:GetItem, UpdateItem and Scan on the table.',
      "If the table isn't in AWS_REGION, give --lock its ARN.",
      WITHOUT,
    ])
  }
}

const WITHOUT = "If its Region is down, add --lock '' and make sure that no other host works on these clusters."

const makeTable = (table: string): string =>
  `aws dynamodb create-table --table-name ${table} --attribute-definitions AttributeName=clusterId,AttributeType=S --key-schema AttributeName=clusterId,KeyType=HASH --billing-mode PAY_PER_REQUEST   create the table`

const keyOf = (key: ClusterId): Record<string, AttributeValue> => ({ clusterId: { S: key } })

const number = (value: number): AttributeValue => ({ N: String(value) })

const itemOf = (item: Record<string, AttributeValue>): LockItem => ({
  clusterId: (item['clusterId']?.S ?? '') as ClusterId,
  holder: item['holder']?.S === undefined ? null : (JSON.parse(item['holder'].S) as SharedHolder),
  fence: Number(item['fence']?.N ?? 0),
  renewals: Number(item['renewals']?.N ?? 0),
  leaseUntil: Number(item['leaseUntil']?.N ?? 0),
  failedLogins: item['failedLogins']?.S ?? null,
})

/** Fencing tokens start at 1. */
const UNUSED_FENCE = -1

/**
 * Makes every call that a lock needs. It changes nothing, because the lock that it releases can't exist.
 * @throws {OperatorError} `LOCK_TABLE`, `LOCK_UNREACHABLE` (exit 3)
 */
export const checkLockTable = async (table: LockTable, clusterIds: readonly ClusterId[]): Promise<void> => {
  const clusterId = clusterIds[0] ?? ('cluster-aaaaaaaaaaa' as ClusterId)
  await Promise.all([table.get(clusterId), table.all(), table.free(clusterId, UNUSED_FENCE)])
}
