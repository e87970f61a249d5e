import {
  type AttributeValue,
  DynamoDBClient,
  GetItemCommand,
  UpdateItemCommand,
} from '@aws-sdk/client-dynamodb'
import { type AwsAccess, awsCliAdvice, formatFlags } from '../../aws/access.js'
import { clientOptions } from '../../aws/client-options.js'
import type { AwsContext } from '../../aws/context.js'
import { toFailure } from '../../aws/failure.js'
import { type Advice, EXIT, OperatorError, refusal } from '../../common/errors.js'
import type { ClusterId, RotationId } from '../../common/ids.js'
import { formatList } from '../../common/text.js'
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

/** The table of `--lock`. Its methods throw `LOCK_TABLE` and `LOCK_UNREACHABLE` (exit 3). */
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
   * @throws {OperatorError} `LOCK_DAMAGED` (exit 5)
   */
  async get(clusterId: ClusterId): Promise<LockItem | null> {
    const item = await this.inspect(clusterId)
    return item && this.#requireIntact(item)
  }

  /** Like `get`, but it returns a damaged item too. */
  async inspect(clusterId: ClusterId): Promise<LockItem | DamagedItem | null> {
    const command = new GetItemCommand({
      TableName: this.form.id,
      Key: keyOf(clusterId),
      ConsistentRead: true,
    })
    const { Item } = await this.#call((client) => client.send(command))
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

  /** Works without the cluster's lock. Returns false if the text isn't `seen` anymore. */
  async setFailedLogins(clusterId: ClusterId, text: string, seen: string | null): Promise<boolean> {
    const item = await this.#update(clusterId, {
      set: 'SET failedLogins = :text',
      condition: seen === null ? 'attribute_not_exists(failedLogins)' : 'failedLogins = :seen',
      values: { ':text': { S: text }, ...(seen !== null && { ':seen': { S: seen } }) },
    })
    return item !== null
  }

  /** The command that removes these clusters' locks. It needs no family. */
  async unlockCommand(
    clusterIds: readonly ClusterId[],
    rotationId: RotationId | null,
  ): Promise<string> {
    const { profile, roleArn, endpointUrl } = (await this.#connect()).access
    const clusters = clusterIds.map(
      (clusterId, index) => `--${index === 0 ? 'source' : 'destination'} ${clusterId}`,
    )
    const lock = `dynamodb:${this.form.text}`
    const flags = formatFlags({
      rotation: rotationId,
      lock,
      profile,
      'role-arn': roleArn,
      'endpoint-url': endpointUrl,
    })
    return ['lockstep rotate force-unlock', flags, ...clusters].join(' ')
  }

  /** The error for an item that lockstep can't have written. It repeats nothing of the item. */
  async damagedError(
    { clusterId, damaged }: DamagedItem,
    clusterIds = [clusterId],
  ): Promise<OperatorError> {
    return new OperatorError(
      'LOCK_DAMAGED',
      `the item of ${clusterId} in ${this.name} is damaged`,
      {
        exitCode: EXIT.locked,
        next: [
          `lockstep can't have written its ${formatList(damaged)}. Find out who can write the lock table.`,
          {
            text: 'To remove that, and the lock',
            command: await this.unlockCommand(clusterIds, null),
          },
        ],
      },
    )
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
      throw error instanceof OperatorError ? error : tableError(error, this.name, access)
    })
  }
}

/**
 * Makes every call that a lock needs. It changes nothing, because fencing tokens start at 1.
 * @returns false if no cluster is named, and a policy allows only the items of certain clusters
 * @throws {OperatorError} `LOCK_TABLE`, `LOCK_UNREACHABLE` (exit 3); `LOCK_DAMAGED` (exit 5)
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

const tableError = (error: Error, table: string, access: AwsAccess): OperatorError => {
  if (error.name === 'ResourceNotFoundException') {
    return refusal('LOCK_TABLE', `the lock table ${table} doesn't exist`, [
      'If other hosts use a lock table, check its Region and account.',
      createTable('Otherwise, create it', table.slice(table.indexOf('/') + 1), access),
    ])
  }
  if (error.name === 'ValidationException' && /key/i.test(error.message)) {
    return refusal(
      'LOCK_TABLE',
      `the key of the lock table ${table} isn't the string "clusterId"`,
      [createTable('Create another table', 'lockstep-locks', access)],
    )
  }
  const { kind, message, advice } = toFailure(error)
  const fix: Advice =
    kind === 'denied'
      ? 'Allow dynamodb:GetItem and UpdateItem on the table, for the items of these clusters.'
      : {
          text: "If its Region is down, make sure that no other host is rotating, and don't use it",
          flags: { lock: '' },
        }
  return refusal(
    'LOCK_UNREACHABLE',
    `can't use the lock table ${table}\n${message}`,
    [...advice, fix],
    error,
  )
}

const SCHEMA = [
  '--attribute-definitions AttributeName=clusterId,AttributeType=S',
  '--key-schema AttributeName=clusterId,KeyType=HASH',
  '--billing-mode PAY_PER_REQUEST',
].join(' ')

const createTable = (text: string, name: string, access: AwsAccess): Advice =>
  awsCliAdvice(text, `dynamodb create-table --table-name ${name} ${SCHEMA}`, access)

const keyOf = (clusterId: ClusterId): RawItem => ({ clusterId: { S: clusterId } })

const number = (value: number): AttributeValue => ({ N: String(value) })
