import {
  DescribeSecretCommand,
  type DescribeSecretResponse,
  GetSecretValueCommand,
  PutSecretValueCommand,
  paginateListSecretVersionIds,
  type SecretsManagerClient,
  type SecretVersionsListEntry,
  UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager'
import { callerIn, idIn } from '../../aws/access.js'
import { awsErrorOf, failureOf, NoAccess } from '../../aws/failure.js'
import { readAll } from '../../aws/pages.js'
import type { ReplicaFallback, SecretRead } from '../../aws/replica-fallback.js'
import type { RegionalClient } from '../../aws/secrets-manager.js'
import type { Clock } from '../../common/clock.js'
import { LockstepError } from '../../common/errors.js'
import type { AwsError, AwsFailure } from '../../common/problems/aws-failure.js'
import type { Notify } from '../../common/problems/problem.js'
import type { SecretRef } from '../../common/problems/store.js'
import { Secret } from '../../common/secret.js'
import { KMS_KEY } from '../note.js'
import type { Replication } from '../sightings.js'
import { REUSE_MS, type SecretState } from '../store.js'
import { checkpointOf, isSameState, type SecretCheckpoint } from './checkpoints.js'
import type { WatchCall } from './primary-watch.js'
import { parseValue, type SecretValue, stateIn } from './secret-value.js'

const AWS_LABELS = {
  pending: 'AWSPENDING',
  current: 'AWSCURRENT',
  previous: 'AWSPREVIOUS',
  /**
   * Backs up AWSPENDING on the current version, from which AWS removes it when another tool adds a
   * version. It means nothing once LOCKSTEP_CURRENT has joined it, which saves its removal.
   */
  promoted: 'LOCKSTEP_PROMOTED',
  /**
   * Stays on the last version that lockstep left as AWSCURRENT, whatever other tools write. During
   * a rotation it's on the old one.
   */
  ours: 'LOCKSTEP_CURRENT',
  state: 'LOCKSTEP_STATE',
} as const

export type SecretLabel = keyof typeof AWS_LABELS

/**
 * A new version needs a label, and `PutSecretValue` takes it from whichever version has it. So one
 * label serves all runs, and those that are killed can't use up the 20 labels of a secret. It's
 * never removed, since that would be one more move.
 */
const TEMPORARY_LABEL = 'LOCKSTEP_NEW'

export const OWN_LABELS: readonly string[] = [...Object.values(AWS_LABELS), TEMPORARY_LABEL]

/**
 * A secret has 100 versions at most. To make room, AWS deletes only those that have no label and
 * are a day old.
 * Source: AWS Secrets Manager User Guide, quotas.
 */
const MAX_VERSIONS = 100
const KEPT_MS = 24 * 3_600_000

/** The pauses before further attempts if AWS doesn't show a write yet. */
const RETRY_MS = [50, 200, 800, 2000]

/** The longest wait for replicas that are in progress, and the pauses in it. */
const SYNC_MS = 10_000
const SYNC_POLL_MS = 200
const SYNC_NOTICE_MS = 2_000

const STALE_ATTEMPTS = 30
const STALE_PAUSE_MS = 500

const REPLICATION = { InSync: 'in-sync', InProgress: 'in-progress', Failed: 'failed' } as const

/** The version that fills an empty secret. */
const FILLER_ID = '00000000-0000-4000-8000-000000000000'

/** No version has this ID. */
const UNUSED_ID = '00000000-0000-4000-8000-ffffffffffff'

const AWS_KEY = /alias\/aws\/secretsmanager$/

/** Returns null for AWS's own key, which needn't be named. */
export const ownKmsKey = (key = ''): string | null =>
  KMS_KEY.test(key) && !AWS_KEY.test(key) ? key : null

export interface Connection extends RegionalClient {
  /** The Regions that the run continues without. */
  readonly skipped?: () => readonly string[]
  /** The Regions whose replicas aren't waited for at all. */
  readonly ignored?: ReadonlySet<string>
  /** Calls share a reading of the labels for `REUSE_MS`, or until `forgetReading`. */
  readonly reusesReads?: boolean | undefined
  readonly clock: Clock
  /** Ends the reads that are under way. */
  readonly signal?: AbortSignal
  /** Only for an action that doesn't write. */
  readonly fallback?: ReplicaFallback | undefined
  /** Names this Region if it's silent. A read with `fallback` doesn't wait that long. */
  readonly watch?: WatchCall | undefined
  /** What the run has seen whose hook has started this process. */
  readonly checkpoints?: readonly SecretCheckpoint[]
  readonly notify?: Notify | undefined
  /** Where the family's clusters are. A secret that is created should be in each. */
  readonly clusterRegions?: readonly string[]
}

/** The ID of the version that has each label. */
export type Holders = Readonly<Record<SecretLabel, string | null>>

/**
 * The calls to one secret. They hide eventual consistency and lost answers, as far as a client can.
 */
export class AwsSecret {
  /** The last answer of `DescribeSecret`. */
  details: DescribeSecretResponse = {}
  /**
   * Versions never change. Null: it has a label but no value, which `RotateSecret` can leave
   * behind.
   */
  readonly #values = new Map<string, SecretValue | null>()
  /**
   * Where each label was before this process moved it. An answer that shows it there is probably
   * outdated.
   */
  readonly #movedFrom = new Map<SecretLabel, string | null>()

  /** When this process last moved a label, in milliseconds since 1970. */
  #movedAt: number | null = null
  #saidItWaits = false
  /** The skipped Regions whose replica was waited for in vain. They're most likely down. */
  readonly #givenUp = new Set<string>()
  #holders: Holders | null = null
  /** The last request for the labels, unless this process has written since. */
  #reading: { readonly startedAt: number; readonly holders: Promise<Holders> } | null = null

  constructor(
    readonly id: string,
    private readonly aws: Connection,
    private readonly guard = async () => {},
  ) {}

  /** Shorter than an ARN. */
  get name(): string {
    return this.details.Name ?? this.id
  }

  get region(): string {
    return this.aws.region
  }

  /** Null unless it's a replica. */
  get primaryRegion(): string | null {
    const { PrimaryRegion = this.region } = this.details
    return PrimaryRegion === this.region ? null : PrimaryRegion
  }

  /** What the ARNs of all its copies have in common. */
  get identity(): string {
    return (this.details.ARN ?? '').split(':').slice(4).join(':')
  }

  get arn(): string | undefined {
    return this.details.ARN
  }

  get kmsKeyId(): string | null {
    return ownKmsKey(this.details.KmsKeyId)
  }

  /** What it says about its replicas, by Region. */
  get replication(): ReadonlyMap<string, Replication> {
    const { ReplicationStatus: all = [] } = this.details
    return new Map(
      all.map(({ Region = '', Status = 'Failed' }) => [Region, REPLICATION[Status] ?? 'failed']),
    )
  }

  /** By Region, why AWS says that a replica has failed. */
  get replicationErrors(): ReadonlyMap<string, AwsError> {
    const { ReplicationStatus: all = [] } = this.details
    return new Map(
      all
        .filter(
          ({ Region = '', StatusMessage }) => StatusMessage && !this.replicas.includes(Region),
        )
        .map(({ Region = '', StatusMessage }) => [Region, awsErrorOf(new Error(StatusMessage))]),
    )
  }

  /** Whether its calls are slow because they're retried, and not because its Region is silent. */
  get isThrottled(): boolean {
    return Boolean(this.aws.throttling?.())
  }

  /** The Regions of the replicas that get its versions. */
  get replicas(): readonly string[] {
    return [...this.replication].flatMap(([region, state]) => (state === 'failed' ? [] : region))
  }

  /** Why it's read from a replica. It's null if it isn't. */
  get outage(): AwsFailure | null {
    return this.aws.fallback?.outage ?? null
  }

  /** The value of AWSCURRENT as this process has last seen it, if it has read it. */
  get lastCurrent(): SecretValue | null {
    return this.#values.get(this.#holders?.current ?? '') ?? null
  }

  /** What this process has last seen. It's null before the first answer. */
  get checkpoint(): SecretCheckpoint | null {
    const newestAt = newestOf([...this.#values.values()])
    return this.#holders && checkpointOf(this.details.ARN ?? '', this.#holders, newestAt)
  }

  /** The secret as a fact of a problem. */
  get ref(): SecretRef {
    return { id: this.id, name: this.name, access: { ...callerIn(this.aws), region: this.region } }
  }

  /** The same secret in the Region of another client. */
  copyIn(connection: Connection, signal: AbortSignal) {
    return new AwsSecret(idIn(connection.region, this.id), { ...connection, signal })
  }

  /** Asks AWS where the labels are. */
  holders(): Promise<Holders> {
    const reading = { startedAt: this.aws.clock.now().getTime(), holders: this.#readHolders() }
    this.#reading = reading
    reading.holders.catch(() => this.forgetReading())
    return reading.holders
  }

  /** Like `holders`, but with `reusesReads` a request of the last `REUSE_MS` is enough. */
  recentHolders(): Promise<Holders> {
    if (!this.aws.reusesReads || this.#reading === null) return this.holders()
    // The clock may have been set back.
    const ageMs = this.aws.clock.now().getTime() - this.#reading.startedAt
    return ageMs >= 0 && ageMs < REUSE_MS ? this.#reading.holders : this.holders()
  }

  /** Begins with what another reader of this copy has just read, instead of asking again. */
  inherit(earlier: AwsSecret): void {
    // That reader hasn't compared its answer with them.
    if (this.aws.checkpoints?.length) return
    this.details = earlier.details
    this.#holders = earlier.#holders
    this.#reading = earlier.#reading
    for (const [id, value] of earlier.#values) if (value !== null) this.#values.set(id, value)
  }

  /** Makes `recentHolders` ask AWS again. */
  forgetReading(): void {
    this.#reading = null
  }

  async #readHolders(): Promise<Holders> {
    const isFresh = (holders: Holders) =>
      [...this.#movedFrom].every(([label, from]) => holders[label] !== from)
    const holders = await this.#until(() => this.#describeFresh(), isFresh)
    this.#holders = holders
    if (!isFresh(holders)) this.#movedFrom.clear()
    return holders
  }

  /** Gives a replica that AWS last reported as in progress some seconds to catch up. */
  awaitReplica(region: string): Promise<void> {
    return this.#awaitSync(region, this.aws.clock.now().getTime() + SYNC_MS)
  }

  /** What an application gets that asks for a label. Null if no version has it. */
  served(label: SecretLabel): Promise<SecretValue | null> {
    return this.#get({ VersionStage: AWS_LABELS[label] })
  }

  /** Null if there's no such version. */
  async find(versionId: string | undefined): Promise<SecretValue | null> {
    // AWS rejects other lengths with a validation error.
    if (versionId === undefined || versionId.length < 32 || versionId.length > 64) return null
    return this.#values.get(versionId) ?? this.#get({ VersionId: versionId })
  }

  /**
   * Like `value`, but null only if AWS can't decrypt it: after a change of the KMS key, only the
   * versions with AWS's own labels are encrypted again. Any other failure may pass, so it must not
   * look like a loss.
   */
  async valueIfDecryptable(versionId: string): Promise<SecretValue | null> {
    try {
      const value = await this.value(versionId)
      if (value === null) throw this.#notReadBack()
      return value
    } catch (error) {
      const cause = (error as Error).cause as Error | undefined
      if (cause?.name.startsWith('DecryptionFailure') && isLasting(cause)) return null
      throw error
    }
  }

  /** The state that these labels name, or null if the secret has none yet. */
  async readState({ state }: Holders): Promise<SecretState | null> {
    return state === null ? null : stateIn(state, await this.valueIfDecryptable(state))
  }

  /** When the newest of these versions was stored, in milliseconds since 1970. */
  async readNewestAt(versionIds: readonly (string | null)[]): Promise<number> {
    return newestOf(await Promise.all(versionIds.map((id) => this.findInHistory(id ?? undefined))))
  }

  /**
   * Like `find`, for a version that may have no label. That is history, so it's null if it can't be
   * read.
   */
  findInHistory(versionId: string | undefined): Promise<SecretValue | null> {
    return this.find(versionId).catch((error: Error) => {
      if (error.cause !== undefined && isLasting(error.cause)) return null
      throw error
    })
  }

  /** Like `find`, but waits for a version that's known to exist. */
  async value(versionId: string | null): Promise<SecretValue | null> {
    if (versionId === null) return null
    if (this.#values.has(versionId)) return this.find(versionId)
    const value = await this.#until(() => this.find(versionId), Boolean)
    this.#values.set(versionId, value)
    return value
  }

  /**
   * Adds a version, and reads it back. It has LOCKSTEP_NEW until the next one is added. The first
   * version of a secret becomes AWSCURRENT in any case.
   */
  async add(versionId: string, text: string): Promise<void> {
    const SecretId = this.id
    const put = {
      SecretId,
      ClientRequestToken: versionId,
      SecretString: text,
      VersionStages: [TEMPORARY_LABEL],
    }
    const failure = await this.#write(new PutSecretValueCommand(put))
    if (failure !== null) throw failure
    if (!(await this.value(versionId))?.text.equals(new Secret(text))) throw this.#notReadBack()
  }

  /**
   * Gives an empty secret a version with only the user's name. AWS makes the first one AWSCURRENT,
   * and applications must get neither a pending password nor the state.
   */
  fill(userName: string): Promise<void> {
    return this.add(FILLER_ID, JSON.stringify({ username: userName.toLowerCase() }))
  }

  /** @throws {LockstepError} `REPLICATION_REFUSED` */
  async changeReplication(
    action: 'promote' | 'add' | 'remove',
    region: string,
    send: (client: SecretsManagerClient) => Promise<unknown>,
  ): Promise<void> {
    await send(this.aws.client).catch((error: unknown) => {
      const facts = { action, region, secret: this.ref, failure: failureOf(error) }
      throw new LockstepError({ code: 'REPLICATION_REFUSED', ...facts })
    })
  }

  /** The error for a read that didn't reach it. */
  unreadable(failure: AwsFailure): LockstepError {
    return new LockstepError({
      code: 'STORE_UNREADABLE',
      reason: 'no-access',
      secret: this.ref,
      failure: this.aws.throttling?.() ?? failure,
    })
  }

  /**
   * Compare-and-set: AWS refuses unless `from` has the label. Removes the label if `to` is null.
   */
  async move(label: SecretLabel, from: string | null, to: string | null): Promise<boolean> {
    return this.#readBack(label, from, to, await this.#sendMove(label, from, to))
  }

  /**
   * Like `move`, for a label that decides no race. The next move reads both back, unless a reading
   * between the two has to show whether replicas have caught up.
   */
  async mark(label: 'promoted' | 'ours', from: string | null, to: string | null): Promise<void> {
    const failure = await this.#sendMove(label, from, to)
    if (failure !== null || this.replication.size > 0)
      await this.#readBack(label, from, to, failure)
  }

  async #sendMove(label: SecretLabel, from: string | null, to: string | null) {
    const command = new UpdateSecretVersionStageCommand({
      SecretId: this.id,
      VersionStage: AWS_LABELS[label],
      RemoveFromVersionId: from ?? undefined,
      MoveToVersionId: to ?? undefined,
    })
    await this.#awaitAllReplicas()
    const failure = await this.#write(command)
    this.#movedAt = this.aws.clock.now().getTime()
    this.#movedFrom.set(label, from)
    return failure
  }

  /**
   * Only the labels show the outcome: if an answer is lost, the SDK repeats the call and AWS
   * refuses the repetition.
   */
  async #readBack(
    label: SecretLabel,
    from: string | null,
    to: string | null,
    failure: Error | null,
  ) {
    const holder = (await this.holders())[label]
    if (holder === from) throw failure ?? this.#notReadBack()
    return holder === to
  }

  /**
   * When it will have room for this many more versions, in milliseconds since 1970. That may be in
   * the past.
   */
  async roomAt(versions: number): Promise<number> {
    const list: SecretRead<readonly SecretVersionsListEntry[]> = (client, SecretId, options) => {
      const input = { SecretId, IncludeDeprecated: true, MaxResults: 100 }
      const pages = paginateListSecretVersionIds({ client }, input, options)
      return readAll(pages, (page) => page.Versions ?? [])
    }
    const all = await this.#read(list).catch((error) => {
      throw this.#failure(error, 'read')
    })
    const excess = all.length + versions - MAX_VERSIONS
    const unlabeled = all.filter(({ VersionStages = [] }) => VersionStages.length === 0)
    const dates = unlabeled
      .map(({ CreatedDate }) => CreatedDate?.getTime() ?? 0)
      .sort((a, b) => a - b)
    const lastToGo = dates.slice(0, Math.max(0, excess)).at(-1)
    return lastToGo === undefined ? 0 : lastToGo + KEPT_MS
  }

  /**
   * Sends writes that lack what to write. AWS checks the permission before it refuses them. Also
   * lists versions.
   */
  async checkPermissions(): Promise<void> {
    const { client } = this.aws
    const put = client.send(
      new PutSecretValueCommand({ SecretId: this.id, VersionStages: [TEMPORARY_LABEL] }),
    )
    const move = client.send(
      new UpdateSecretVersionStageCommand({ SecretId: this.id, VersionStage: TEMPORARY_LABEL }),
    )
    for (const result of await Promise.allSettled([put, move])) {
      const error = result.status === 'rejected' ? result.reason : null
      if (error && failureOf(error).kind === 'denied') throw this.#failure(error, 'write')
    }
    // A condition on the label denies a read by ID, which an empty secret wouldn't show otherwise.
    await Promise.all([this.roomAt(0), this.find(UNUSED_ID)])
  }

  /**
   * Two moves in quick succession have stopped replication for good. Each move is read back, and
   * that answer has the status, so replicas that keep up cost no request.
   * Source: square/password-rotation-lambda, pull request 12 (2023).
   */
  async #awaitAllReplicas(): Promise<void> {
    const { clock, notify } = this.aws
    const now = clock.now().getTime()
    // Another process may have moved a label just now.
    const until = (this.#movedAt ?? now) + SYNC_MS
    await this.#awaitSync(null, Math.min(until, now + SYNC_NOTICE_MS))
    const [region] = this.#inProgress(null)
    if (region === undefined || clock.now().getTime() >= until) return
    if (!this.#saidItWaits) notify?.({ code: 'REPLICA_SLOW', secret: this.ref, region })
    this.#saidItWaits = true
    await this.#awaitSync(null, until)
    // Otherwise a lost Region would keep the applications of the others waiting at every move.
    const skipped = this.aws.skipped?.() ?? []
    for (const late of this.#inProgress(null)) if (skipped.includes(late)) this.#givenUp.add(late)
  }

  /** @param region null for all */
  async #awaitSync(region: string | null, until: number): Promise<void> {
    const { clock } = this.aws
    while (this.#inProgress(region).length > 0 && clock.now().getTime() < until) {
      await clock.wait(SYNC_POLL_MS)
      await this.holders()
    }
  }

  #inProgress(region: string | null): readonly string[] {
    return this.replicas
      .filter((one) => this.replication.get(one) === 'in-progress' && (region ?? one) === one)
      .filter((late) => !this.#givenUp.has(late) && !this.aws.ignored?.has(late))
  }

  #read<T>(read: SecretRead<T>): Promise<T> {
    const { client, fallback } = this.aws
    if (fallback !== undefined) return fallback.read(this.id, read)
    return this.#send((options) => read(client, this.id, options))
  }

  #send<T>(call: (options: { readonly abortSignal?: AbortSignal }) => Promise<T>): Promise<T> {
    const { watch, signal } = this.aws
    if (watch !== undefined)
      return watch(
        (abortSignal) => call({ abortSignal }),
        () => this.isThrottled,
      )
    return call(signal ? { abortSignal: signal } : {})
  }

  /** Describes it until the answer is no older than what the run that started this process saw. */
  async #describeFresh(): Promise<Holders> {
    for (let attempt = 1; attempt <= STALE_ATTEMPTS; attempt++) {
      const holders = await this.#describe()
      if (!(await this.#isStale(holders))) return holders
      await this.aws.clock.wait(STALE_PAUSE_MS)
    }
    throw new LockstepError({ code: 'STORE_STALE', secret: this.ref })
  }

  async #isStale(holders: Holders): Promise<boolean> {
    const { checkpoints = [] } = this.aws
    if (checkpoints.length === 0) return false
    const answer = checkpointOf(this.details.ARN ?? '', holders, 0)
    const seen = checkpoints.find(({ secret }) => secret === answer.secret)
    if (seen === undefined || isSameState(seen, answer)) return false
    const ids = [holders.current, holders.pending, holders.state]
    return (await this.readNewestAt(ids)) <= seen.newestAt
  }

  async #get(which: { VersionId?: string; VersionStage?: string }): Promise<SecretValue | null> {
    try {
      const answer = await this.#read((client, SecretId, options) =>
        client.send(new GetSecretValueCommand({ SecretId, ...which }), options),
      )
      const versionId = which.VersionId ?? answer.VersionId ?? ''
      const value = parseValue(versionId, answer)
      this.#values.set(versionId, value)
      return value
    } catch (error) {
      if ((error as Error).name === 'ResourceNotFoundException') return null
      throw this.#failure(error, 'read')
    }
  }

  async #describe(): Promise<Holders> {
    this.details = await this.#read((client, SecretId, options) =>
      client.send(new DescribeSecretCommand({ SecretId }), options),
    ).catch((error) => {
      throw this.#failure(error, 'read')
    })
    if (this.details.DeletedDate !== undefined) {
      throw new LockstepError({ code: 'STORE_MISSING', reason: 'deleted', secret: this.ref })
    }
    const versions = Object.entries(this.details.VersionIdsToStages ?? {})
    const holder = (label: SecretLabel) =>
      versions.find(([, stages]) => stages.includes(AWS_LABELS[label]))?.[0] ?? null
    return {
      pending: holder('pending'),
      current: holder('current'),
      previous: holder('previous'),
      promoted: holder('promoted'),
      ours: holder('ours'),
      state: holder('state'),
    }
  }

  /**
   * Returns AWS's error, and throws the guard's. The guard also runs before each of the SDK's own
   * retries.
   */
  async #write(
    write: PutSecretValueCommand | UpdateSecretVersionStageCommand,
  ): Promise<LockstepError | null> {
    if (this.aws.fallback) throw new Error('a store that may read a replica must not write')
    const command = write as PutSecretValueCommand
    let guarded = Promise.resolve()
    const afterGuard = () => (guarded = this.guard())
    command.middlewareStack.add((next) => (request) => afterGuard().then(() => next(request)), {
      step: 'deserialize',
    })
    const failure = await this.#send((options) => this.aws.client.send(command, options)).then(
      () => null,
      (error) => this.#failure(error, 'write'),
    )
    this.forgetReading()
    await guarded
    return failure
  }

  /** Returns the last result, even if it isn't accepted. */
  async #until<T>(attempt: () => Promise<T>, accept: (result: T) => boolean): Promise<T> {
    for (const ms of RETRY_MS) {
      const result = await attempt()
      if (accept(result)) return result
      await this.aws.clock.wait(ms)
    }
    return attempt()
  }

  #notReadBack(): LockstepError {
    return new LockstepError({ code: 'STORE_NOT_READ_BACK', reason: 'secret', secret: this.ref })
  }

  #failure(error: unknown, action: 'read' | 'write'): LockstepError {
    if (error instanceof LockstepError) return error
    const secret = this.ref
    const facts = { reason: 'no-access', secret } as const
    if (action === 'write')
      return new LockstepError({
        code: 'STORE_UNWRITABLE',
        ...facts,
        failure: failureOfWrite(error),
      })
    if ((error as Error).name === 'ResourceNotFoundException') {
      const replicaRegions = [...new Set(this.aws.clusterRegions)].filter(
        (region) => region !== this.region,
      )
      return new LockstepError({
        code: 'STORE_MISSING',
        reason: 'no-secret',
        secret,
        replicaRegions,
      })
    }
    const failure = failureOf(error)
    return new LockstepError({ code: 'STORE_UNREADABLE', ...facts, failure }, { cause: error })
  }
}

/** AWS's message about a write may quote the value, unless AWS has denied access. */
const failureOfWrite = (thrown: unknown): AwsFailure => {
  const failure = failureOf(thrown)
  const { cause } = failure
  if (thrown instanceof NoAccess || !('error' in cause)) return failure
  if (cause.error.name === 'AccessDeniedException') return failure
  return { ...failure, cause: { ...cause, error: { ...cause.error, message: '' } } }
}

/** Whether AWS would refuse this read again later, also with fresh credentials. */
const isLasting = (error: unknown): boolean =>
  !(error instanceof NoAccess) && ['denied', 'rejected'].includes(failureOf(error).kind)

/** When the last of these versions was stored, in milliseconds since 1970. */
const newestOf = (values: readonly (SecretValue | null)[]): number =>
  Math.max(0, ...values.map((value) => (value ? Date.parse(value.storedAt) : 0)))
