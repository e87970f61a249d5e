import {
  CreateSecretCommand,
  DescribeSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
  type SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import type { LockstepCommand } from '../core/errors/command.js'
import { ExternalCommand } from '../core/errors/command.js'
import { LockstepError } from '../core/errors/errors.js'
import { formatList, shellQuote } from '../core/text/format.js'
import { encodingsOf, Redactor } from '../core/text/redactor.js'
import { Secret } from '../core/text/secret.js'
import { parseArn } from './arn.js'
import { type Aws, type AwsScope, sanitizeAwsName } from './aws.js'
import { awsError, isAccessDenied } from './errors.js'

/** More of AWS's message than an error shows. */
const MAX_SEARCHED_LENGTH = 2000

/** The parts of a `DescribeSecret` response that lockstep uses. */
export interface SecretDescription {
  readonly arn: string
  /** Null unless the secret is a replica. */
  readonly primaryRegion: string | null
  /** Empty unless the secret is a primary. `status` is `InSync`, `InProgress` or `Failed`. */
  readonly replicas: readonly { readonly region: string; readonly status: string }[]
  /** Whether AWS's own rotation is on. */
  readonly rotationEnabled: boolean
  /** Whether no version has the label AWSCURRENT. */
  readonly isEmpty: boolean
}

export interface SecretVersion {
  readonly id: string
  readonly text: Secret
}

/** Thrown for a secret that doesn't exist, unlike one that is only scheduled for deletion. */
export class MissingSecretError extends LockstepError {}

/** One secret of Secrets Manager in one Region. The methods throw `LockstepError`. */
export class AwsSecret {
  /** @param init the command that creates the secret, if it belongs to a family */
  constructor(
    private readonly aws: Aws,
    readonly scope: AwsScope,
    readonly name: string,
    private readonly init?: LockstepCommand,
  ) {}

  /** Names the secret in a sentence, for example `the secret hsm/app in eu-west-1`. */
  get label(): string {
    return `the secret ${this.name} in ${this.scope.region}`
  }

  /** @throws {LockstepError} `SECRET_UNUSABLE` if it's missing, or scheduled for deletion */
  async describe(): Promise<SecretDescription> {
    const { region } = this.scope
    const found = await this.#call('DescribeSecret', /^ResourceNotFound/, (client) =>
      client.send(new DescribeSecretCommand({ SecretId: this.name })),
    )
    if (found === null) {
      const remedy = this.init && {
        instruction: 'Create the missing secrets:',
        command: this.init,
      }
      throw new MissingSecretError(
        'SECRET_UNUSABLE',
        `${region} has no secret named ${this.name}`,
        remedy,
      )
    }
    if (found.DeletedDate) {
      throw new LockstepError('SECRET_UNUSABLE', `${this.label} is scheduled for deletion`, {
        instruction: 'Restore the secret:',
        command: this.awsCommand('restore-secret'),
      })
    }
    const { ARN = '', PrimaryRegion = region, ReplicationStatus = [] } = found
    return {
      arn: ARN,
      primaryRegion: PrimaryRegion === region ? null : sanitizeAwsName(PrimaryRegion),
      replicas: ReplicationStatus.map(({ Region = '', Status = '' }) => ({
        region: sanitizeAwsName(Region),
        status: sanitizeAwsName(Status),
      })),
      rotationEnabled: found.RotationEnabled === true,
      isEmpty: !Object.values(found.VersionIdsToStages ?? {})
        .flat()
        .includes('AWSCURRENT'),
    }
  }

  /**
   * Creates the secret without a value, encrypted with AWS's default key.
   * @returns false if it exists already
   */
  async create(): Promise<boolean> {
    const answer = await this.#call('CreateSecret', /^ResourceExists/, (client) =>
      client.send(new CreateSecretCommand({ Name: this.name })),
    )
    return answer !== null
  }

  /**
   * Reads the current version. The request names AWSCURRENT explicitly, because an IAM policy may
   * allow only that stage.
   * @returns null if the secret is empty or missing. Use `describe` to tell which.
   */
  async read(): Promise<SecretVersion | null> {
    const found = await this.#call('GetSecretValue', /^ResourceNotFound/, (client) =>
      client.send(new GetSecretValueCommand({ SecretId: this.name, VersionStage: 'AWSCURRENT' })),
    )
    if (found === null) return null
    if (found.SecretString === undefined) {
      throw new LockstepError(
        'SECRET_UNUSABLE',
        `${this.label} is binary`,
        'lockstep reads only secrets that have a SecretString.',
      )
    }
    return { id: found.VersionId ?? '', text: new Secret(found.SecretString) }
  }

  /**
   * Writes a new version, which becomes the current one. Writing an existing version again, with
   * the same ID and text, changes nothing. A signal doesn't cut the request short, because the run
   * wouldn't know then what its state says, and couldn't release its leases.
   * Source: AWS Secrets Manager API, `PutSecretValue` (`ClientRequestToken`).
   * @returns false if a version with this ID already exists with a different text
   */
  async put({ id, text }: SecretVersion): Promise<boolean> {
    const input = { SecretId: this.name, ClientRequestToken: id, SecretString: text.reveal() }
    const conflict = /^ResourceExists/
    const answer = await this.#call('PutSecretValue', conflict, (client) =>
      this.aws
        .uninterrupted(() => client.send(new PutSecretValueCommand(input)))
        .catch((error) => {
          // Masking a long text is slow, and nobody sees the message of a conflict.
          throw conflict.test(error.name) ? error : withoutText(error, text)
        }),
    )
    return answer !== null
  }

  /**
   * Checks that `put` is permitted, without changing the secret, by writing the current version
   * again. If the secret is empty, sends a request without a value instead, which AWS must reject
   * as invalid. This assumes that AWS checks the permission before it validates the request.
   */
  async requireWritable(current: SecretVersion | null): Promise<void> {
    if (current !== null) {
      await this.put(current)
      return
    }
    await this.#call('PutSecretValue', /^Invalid(Parameter|Request)|^Validation/, (client) =>
      client.send(new PutSecretValueCommand({ SecretId: this.name })),
    )
  }

  /**
   * @throws {LockstepError} `SECRET_UNUSABLE` if AWS's own rotation would overwrite what lockstep
   * writes
   */
  requireNoAwsRotation({ rotationEnabled }: SecretDescription): void {
    if (!rotationEnabled) return
    throw new LockstepError('SECRET_UNUSABLE', `${this.label} has AWS's rotation turned on`, {
      instruction: 'Turn it off:',
      command: this.awsCommand('cancel-rotate-secret'),
    })
  }

  /**
   * Only the primary secret's description shows that a replica has failed, while that replica keeps
   * returning the value that it has.
   * @throws {LockstepError} `SECRET_UNUSABLE`
   */
  requireWorkingReplicas({ replicas }: SecretDescription): void {
    const failed = replicas.filter(({ status }) => status === 'Failed').map(({ region }) => region)
    if (failed.length === 0) return
    throw new LockstepError(
      'SECRET_UNUSABLE',
      `AWS can't replicate ${this.name} to ${formatList(failed)}`,
      { instruction: "See AWS's reason:", command: this.awsCommand('describe-secret') },
    )
  }

  /**
   * Returns an AWS CLI command for this secret, such as `restore-secret`, for use in a remedy.
   * @param options.region a Region to use instead of the secret's own, for a replica
   * @param options.value the `--secret-string`
   */
  awsCommand(
    command: string,
    { region = this.scope.region as string, value = '' } = {},
  ): ExternalCommand {
    // The AWS CLI doesn't assume the role, so a name would mean a secret of the person's own account.
    const role = parseArn(this.name) ? null : parseArn(this.scope.roleArn)
    const id = role
      ? `arn:${role.partition}:secretsmanager:${region}:${role.account}:secret:${this.name}`
      : this.name
    const words = [command, '--region', region, '--secret-id', id]
    if (this.scope.profile) words.push('--profile', this.scope.profile)
    if (value) words.push('--secret-string', value)
    return ExternalCommand.of('aws secretsmanager', ...words.map(shellQuote))
  }

  /** Returns the command that makes this secret's replicas in these Regions secrets of their own. */
  promoteReplicasCommand(regions: readonly string[]): ExternalCommand {
    const each = regions.map((region) => this.awsCommand('stop-replication-to-replica', { region }))
    return ExternalCommand.of(each.map(({ text }) => text).join(' && '))
  }

  /**
   * Sends a request. Returns null if it fails with an error whose name matches `expected`, and
   * throws any other error as a `LockstepError`.
   */
  async #call<Output>(
    action: string,
    expected: RegExp,
    send: (client: SecretsManagerClient) => Promise<Output>,
  ): Promise<Output | null> {
    try {
      return await send(await this.aws.secretsManager(this.scope))
    } catch (error) {
      if (expected.test((error as Error).name)) return null
      throw awsError(error, `${action} of ${this.name}`, this.scope)
    }
  }
}

/**
 * Masks every piece of a secret's text in the error of the request that carried it. AWS may quote the
 * request, and the text may have passwords that lockstep doesn't know, such as another admin's.
 */
function withoutText(error: Error, text: Secret): Error {
  // A denial doesn't quote the request, but names the caller's ARN, which a state has too.
  if (error instanceof LockstepError || isAccessDenied(error)) return error
  const redactor = new Redactor()
  for (const form of encodingsOf(text.reveal())) redactor.add(form)
  const value = redactor.redact(error.message.slice(0, MAX_SEARCHED_LENGTH))
  // The message of an aborted request can't be assigned to.
  return Object.defineProperty(error, 'message', { value })
}
