import { randomUUID } from 'node:crypto'
import {
  type AttributeValue,
  DynamoDBClient,
  GetItemCommand,
  UpdateItemCommand,
} from '@aws-sdk/client-dynamodb'
import { type AwsAccess, callerIn } from '../../aws/access.js'
import { clientOptions } from '../../aws/client-options.js'
import type { AwsContext } from '../../aws/context.js'
import { failureOf, toFailure } from '../../aws/failure.js'
import { within } from '../../aws/timeout.js'
import { LockstepError } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import type { AwsCaller } from '../../common/problems/aws.js'
import { refusalOf } from '../../common/problems/aws-failure.js'
import type { LockTableProblem, TableItems } from '../../common/problems/locks.js'
import type { LockForm } from '../lock-form.js'
import {
  type DamagedItem,
  type LockItem,
  parseItem,
  type RawItem,
  type SharedHolder,
} from './lock-item.js'

interface Update {
  readonly set: string
  readonly condition: string
  readonly values: RawItem | undefined
}

const TIMEOUTS = { connectionTimeout: 3_000, requestTimeout: 5_000 }
const STILL_HELD = 'fence = :fence AND attribute_exists(holder)'

/** The table of `lock`. Its methods throw `LOCK_TABLE` and `LOCK_UNREACHABLE`. */
export class LockTable {
  /** `REGION/TABLE` */
  readonly name: string
  #connection: Promise<{ client: DynamoDBClient; access: AwsAccess }> | undefined

  constructor(
    private readonly aws: AwsContext,
    private readonly form: LockForm,
    private readonly env = process.env,
  ) {
    this.name = form.table
  }

  /**
   * Null if the table has no item for the cluster.
   * @throws {LockstepError} `LOCK_DAMAGED`
   */
  async get(clusterId: ClusterId): Promise<LockItem | null> {
    const item = await this.inspect(clusterId)
    return item && this.#requireIntact(item)
  }

  /** Whether its Region works. A denial is an answer. */
  async answersWithin(ms: number, clusterId: ClusterId): Promise<boolean> {
    const error = await within(ms, () => this.inspect(clusterId)).then(
      () => null,
      (error) => error,
    )
    if (!(error instanceof LockstepError)) return error === null
    const { problem } = error
    return (
      problem.code !== 'LOCK_UNREACHABLE' ||
      !['unreachable', 'failed', 'throttled', 'rejected'].includes(problem.failure.kind)
    )
  }

  /** Like `get`, but it returns a damaged item too. */
  async inspect(clusterId: ClusterId): Promise<LockItem | DamagedItem | null> {
    const command = new GetItemCommand({
      TableName: this.form.id,
      Key: keyOf(clusterId),
      ConsistentRead: true,
    })
    // If the secret is silent there too, the Region is likely down, and retries only delay that news.
    const { Item } = await this.#call((client) =>
      this.aws.silent.has(this.form.region)
        ? within(TIMEOUTS.requestTimeout, (abortSignal) => client.send(command, { abortSignal }))
        : client.send(command),
    )
    return Item === undefined ? null : parseItem(clusterId, Item)
  }

  /**
   * Frees the lock, and removes what is damaged. Returns false if the lock has another holder by
   * now.
   */
  async repair({ clusterId, damaged, raw: { holder } }: DamagedItem): Promise<boolean> {
    const item = await this.#update(clusterId, {
      set: `REMOVE ${[...new Set(['holder', 'leaseUntil', ...damaged])].join(', ')}`,
      condition: holder === undefined ? 'attribute_not_exists(holder)' : 'holder = :holder',
      values: holder && { ':holder': holder },
    })
    return item !== null
  }

  /**
   * Takes the lock if it's free, or still as `seen`.
   * @returns the fencing token, or null if another process was first
   */
  async take(
    clusterId: ClusterId,
    holder: SharedHolder,
    leaseUntil: number,
    seen: LockItem | null,
  ) {
    const item = await this.#update(clusterId, {
      set: 'SET holder = :holder, leaseUntil = :until, renewals = :zero, fence = if_not_exists(fence, :zero) + :one',
      condition:
        seen === null ? 'attribute_not_exists(holder)' : 'fence = :fence AND renewals = :renewals',
      values: {
        ':holder': { S: JSON.stringify(holder) },
        ':until': number(leaseUntil),
        ':zero': number(0),
        ':one': number(1),
        ...(seen !== null && { ':fence': number(seen.fence), ':renewals': number(seen.renewals) }),
      },
    })
    return item === null ? null : (await this.#requireIntact(parseItem(clusterId, item))).fence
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
    return (
      (await this.#update(clusterId, {
        set: 'REMOVE holder, leaseUntil',
        condition: STILL_HELD,
        values,
      })) !== null
    )
  }

  /**
   * Gives a check its lease, if no other check has one, and no run has taken or renewed the lock
   * since `seen`. Returns false otherwise.
   */
  async takeForCheck(clusterId: ClusterId, id: string, seen: LockItem | null): Promise<boolean> {
    const left = seen?.holder && {
      ':fence': number(seen.fence),
      ':renewals': number(seen.renewals),
    }
    const noRun = left ? 'fence = :fence AND renewals = :renewals' : 'attribute_not_exists(holder)'
    const item = await this.#update(clusterId, {
      set: 'SET checkId = :id',
      // The request is sent again if its response is lost.
      condition: `(attribute_not_exists(checkId) OR checkId = :id) AND ${noRun}`,
      values: { ':id': { S: id }, ...left },
    })
    return item !== null
  }

  /** Returns false if the check has lost its lease. */
  async renewCheck(clusterId: ClusterId, id: string): Promise<boolean> {
    const item = await this.#update(clusterId, {
      set: 'SET checkRenewal = :renewal',
      condition: 'checkId = :id',
      values: { ':id': { S: id }, ':renewal': { S: randomUUID() } },
    })
    return item !== null
  }

  /** Removes a check's lease, unless another check has it by now. */
  async freeCheck(clusterId: ClusterId, id: AttributeValue): Promise<void> {
    const set = 'REMOVE checkId, checkRenewal'
    await this.#update(clusterId, { set, condition: 'checkId = :id', values: { ':id': id } })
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

  /** What a command needs to remove these clusters' locks. */
  async itemsOf(clusterIds: readonly ClusterId[]): Promise<TableItems> {
    return { setting: this.form.text, access: callerIn((await this.#connect()).access), clusterIds }
  }

  /** The error for an item that lockstep can't have written. It repeats nothing of the item. */
  async damagedError(
    { clusterId, damaged }: DamagedItem,
    clusterIds = [clusterId],
  ): Promise<LockstepError> {
    const items = await this.itemsOf(clusterIds)
    return new LockstepError({
      code: 'LOCK_DAMAGED',
      clusterId,
      table: this.name,
      attributes: damaged,
      items,
    })
  }

  async #requireIntact(item: LockItem | DamagedItem): Promise<LockItem> {
    if ('damaged' in item) throw await this.damagedError(item)
    return item
  }

  /** Returns null if the condition isn't met. */
  #update(clusterId: ClusterId, update: Update): Promise<RawItem | null> {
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
    this.#connection ??= this.aws.accessTo(this.form).then(async (access) => {
      const options = await clientOptions(this.aws.signIn, 'dynamodb', access, {
        maxAttempts: 3,
        timeouts: TIMEOUTS,
        env: this.env,
      })
      return { client: new DynamoDBClient(options), access }
    })
    return this.#connection
  }

  async #call<T>(send: (client: DynamoDBClient) => Promise<T>): Promise<T> {
    const { client, access } = await this.#connect()
    return send(client).catch((error: Error) => {
      if (error instanceof LockstepError) throw error
      throw new LockstepError(problemOf(error, this.name, callerIn(access)), { cause: error })
    })
  }
}

/**
 * Makes every call that a lock needs. It changes nothing, because fencing tokens start at 1.
 * @returns false if no cluster is named, and a policy allows only the items of certain clusters
 * @throws {LockstepError} `LOCK_TABLE`, `LOCK_UNREACHABLE`; `LOCK_DAMAGED`
 */
export const checkLockTable = async (
  aws: AwsContext,
  form: LockForm,
  clusterIds: readonly ClusterId[],
): Promise<boolean> => {
  const table = new LockTable(aws, form)
  const tried = clusterIds.length > 0 ? clusterIds : ['cluster-aaaaaaaaaaa' as ClusterId]
  try {
    await Promise.all(
      tried.flatMap((clusterId) => [table.get(clusterId), table.free(clusterId, -1)]),
    )
    return true
  } catch (error) {
    const { cause } = error as Error
    if (clusterIds.length === 0 && cause instanceof Error && toFailure(cause).kind === 'denied')
      return false
    throw error
  }
}

const problemOf = (error: Error, table: string, access: AwsCaller): LockTableProblem => {
  if (error.name === 'ResourceNotFoundException')
    return { code: 'LOCK_TABLE', reason: 'missing', table, access }
  const failure = failureOf(error)
  // DynamoDB reports a disabled KMS key with this error too.
  if (error.name === 'ValidationException' && !refusalOf(failure) && /key/i.test(error.message))
    return { code: 'LOCK_TABLE', reason: 'wrong-key', table, access }
  return { code: 'LOCK_UNREACHABLE', table, failure, access }
}

const keyOf = (clusterId: ClusterId): RawItem => ({ clusterId: { S: clusterId } })

const number = (value: number): AttributeValue => ({ N: String(value) })
