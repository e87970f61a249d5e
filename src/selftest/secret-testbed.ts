import { randomUUID } from 'node:crypto'
import {
  CreateSecretCommand,
  DeleteSecretCommand,
  PutResourcePolicyCommand,
  RemoveRegionsFromReplicationCommand,
  type SecretsManagerClient,
  StopReplicationToReplicaCommand,
} from '@aws-sdk/client-secrets-manager'
import type { Aws, AwsScope } from '../aws/aws.js'
import { awsError } from '../aws/errors.js'
import { AwsSecret, READ_LAG_MS } from '../aws/secret.js'
import { catchExpected, hasCode, LockstepError, throwIfInterrupted } from '../core/errors/errors.js'
import { systemClock } from '../core/io/clock.js'
import type { Io } from '../core/io/io.js'
import { waitFor } from '../core/io/wait.js'
import { formatList } from '../core/text/format.js'
import type { Secret } from '../core/text/secret.js'
import { SkipTestError, type Testbed } from './assumption.js'

/** The prefix of the names of all test secrets. */
export const SECRET_PREFIX = 'lockstep-selftest/'

/** The wait until a new replica or policy has effect. AWS doesn't say how long that takes. */
const PROPAGATION_MS = 60_000
/** The wait until a secret no longer lists a former replica. Others have measured 40 to 90 s. */
const REPLICA_REMOVAL_MS = 120_000

const DENY_PUTS = JSON.stringify({
  Version: '2012-10-17',
  Statement: [
    { Effect: 'Deny', Principal: '*', Action: 'secretsmanager:PutSecretValue', Resource: '*' },
  ],
})

/** A Region for the secrets, and perhaps another for their replicas. */
export type TestRegions = readonly [AwsScope, ...AwsScope[]]

/** Gives Secrets Manager time to become consistent. */
export class SecretsWaiter {
  /** Whether a test has read an outdated value. Until then, the simulator gets no time. */
  hasSeenLag = false

  constructor(
    private readonly io: Io,
    private readonly simulated: boolean,
  ) {}

  /**
   * Waits for as long as AWS may need.
   * @throws {LockstepError} `INTERRUPTED`
   */
  async wait(ms: number): Promise<void> {
    const io = this.io
    const simulatorMs = this.hasSeenLag ? READ_LAG_MS : 0
    const limitMs = this.simulated ? simulatorMs : ms
    await waitFor({ clock: systemClock, io }, { what: 'Secrets Manager to settle', limitMs })
    throwIfInterrupted(io.signal)
  }
}

/** Makes the throwaway secrets of one test, and touches no others. */
export class SecretTestbed implements Testbed {
  /**
   * The secrets that `cleanUp` must delete. A secret is added before the request that creates it,
   * since its answer may get lost.
   */
  readonly created = new Set<AwsSecret>()

  constructor(
    readonly aws: Aws,
    readonly regions: TestRegions,
    readonly waiter: SecretsWaiter,
  ) {}

  /** Creates an empty secret. */
  async create(region = this.regions[0].region, name = newSecretName()): Promise<AwsSecret> {
    const secret = new AwsSecret(this.aws, { ...this.regions[0], region }, name)
    await this.#create(secret)
    await this.settle()
    return secret
  }

  /** Creates a secret in any Region, and doesn't wait for it. Without `text`, it's empty. */
  async createIn(scope: AwsScope, name: string, text?: Secret): Promise<void> {
    await this.#create(new AwsSecret(this.aws, scope, name), { SecretString: text?.reveal() })
  }

  /** Creates a secret with the text `first`, and its replica. */
  async createReplicated(): Promise<{ primary: AwsSecret; replica: AwsSecret }> {
    const [scope, second] = this.regions
    if (second === undefined) throw new SkipTestError('no second --region was given')
    const { region } = second
    const primary = new AwsSecret(this.aws, scope, newSecretName())
    await this.#create(primary, { SecretString: 'first', AddReplicaRegions: [{ Region: region }] })
    const replica = new AwsSecret(this.aws, { ...scope, region }, primary.name)
    this.created.add(replica)
    await this.waiter.wait(PROPAGATION_MS)
    const { replicas } = await primary.describe()
    if (replicas.some(({ status }) => status !== 'InSync'))
      throw new SkipTestError(`AWS hasn't replicated the test's secret to ${region}`)
    return { primary, replica }
  }

  /** Makes a replica a secret of its own. */
  async promote(replica: AwsSecret): Promise<void> {
    const command = new StopReplicationToReplicaCommand({ SecretId: replica.name })
    await this.#call(replica, 'StopReplicationToReplica', (client) => client.send(command))
    await this.waiter.wait(REPLICA_REMOVAL_MS)
  }

  /** Gives a secret a policy that denies `PutSecretValue` to everyone. */
  async denyWrites(secret: AwsSecret): Promise<void> {
    const command = new PutResourcePolicyCommand({
      SecretId: secret.name,
      ResourcePolicy: DENY_PUTS,
    })
    await this.#call(secret, 'PutResourcePolicy', (client) => client.send(command))
    await this.waiter.wait(PROPAGATION_MS)
  }

  /** Waits until every earlier write must be visible. */
  settle(): Promise<void> {
    return this.waiter.wait(READ_LAG_MS)
  }

  /** Waits as `settle` does, and returns the text of AWSCURRENT, if any. */
  async readSettledText(secret: AwsSecret): Promise<string | undefined> {
    await this.settle()
    return (await secret.read())?.text.reveal()
  }

  /** Deletes the secrets without a recovery window, and a primary before its former replica. */
  async cleanUp(): Promise<void> {
    const errors: LockstepError[] = []
    for (const secret of this.created) {
      const error = await catchExpected(
        this.#delete(secret).catch(() => this.#deleteWithReplica(secret)),
      )
      if (error) errors.push(error)
      else this.created.delete(secret)
    }
    const [firstError] = errors
    if (firstError === undefined) return
    const leftovers = formatList([...this.created].map(({ label }) => label))
    throw new LockstepError(firstError.code, firstError.text, `Delete ${leftovers}.`)
  }

  async #create(
    secret: AwsSecret,
    input: Partial<CreateSecretCommand['input']> = {},
  ): Promise<void> {
    const command = new CreateSecretCommand({ ...input, Name: secret.name })
    this.created.add(secret)
    await this.#call(secret, 'CreateSecret', (client) => client.send(command)).catch((error) => {
      if (hasCode(error, 'AWS_DENIED', 'AWS_SIGN_IN_FAILED')) this.created.delete(secret)
      throw error
    })
  }

  #delete(secret: AwsSecret): Promise<void> {
    const command = new DeleteSecretCommand({
      SecretId: secret.name,
      ForceDeleteWithoutRecovery: true,
    })
    return this.#call(secret, 'DeleteSecret', (client) =>
      client.send(command).catch((error) => {
        if (error.name !== 'ResourceNotFoundException') throw error
      }),
    )
  }

  /**
   * Removes a secret's replicas, and then deletes it. AWS deletes no secret that still lists a
   * replica.
   */
  async #deleteWithReplica(secret: AwsSecret): Promise<void> {
    const { replicas } = await this.aws.uninterrupted(() => secret.describe())
    if (replicas.length > 0) {
      const command = new RemoveRegionsFromReplicationCommand({
        SecretId: secret.name,
        RemoveReplicaRegions: replicas.map(({ region }) => region),
      })
      // This may fail for a replica that was just promoted. That one leaves the list by itself.
      await catchExpected(
        this.#call(secret, 'RemoveRegionsFromReplication', (client) => client.send(command)),
      )
      await this.waiter.wait(REPLICA_REMOVAL_MS)
    }
    await this.#delete(secret)
  }

  /** Sends a request that no signal cuts short, so that the testbed knows what it has to delete. */
  async #call(
    { name, scope }: AwsSecret,
    action: string,
    send: (client: SecretsManagerClient) => Promise<unknown>,
  ): Promise<void> {
    try {
      await this.aws.uninterrupted(async () => send(await this.aws.secretsManager(scope)))
    } catch (error) {
      throw awsError(error, `${action} of ${name}`, scope)
    }
  }
}

/** Returns a name that no secret has yet. */
export function newSecretName(): string {
  return SECRET_PREFIX + randomUUID()
}
