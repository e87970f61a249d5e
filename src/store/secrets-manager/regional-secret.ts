import {
  RemoveRegionsFromReplicationCommand,
  ReplicateSecretToRegionsCommand,
  StopReplicationToReplicaCommand,
} from '@aws-sdk/client-secrets-manager'
import { idIn, secretNameOf } from '../../aws/access.js'
import type { AwsContext } from '../../aws/context.js'
import { failureOf } from '../../aws/failure.js'
import { TimedOut, within } from '../../aws/timeout.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { SeenCopy, Sighting } from '../sightings.js'
import type { SecretCopies, SecretState } from '../store.js'
import { AwsSecret, type Connection, type SecretLabel } from './aws-secret.js'
import { formatState, stateIn } from './secret-value.js'

/** The SDK would try for half a minute. */
export const SILENT_MS = 8_000

/** Every command waits this long for a silent Region before it chooses the primary. */
const GLANCE_MS = 3_000

/** The same for a Region that is known to be lost. */
const LOST_MS = 1_500

/** A Secrets Manager client for each Region. */
export type Connect = (region: string) => Promise<Connection>

/** The copies of one secret have the same ARN, but for the Region. */
type Answer = Sighting & { readonly identity?: string }

/** One secret in all Regions of its family. */
export class RegionalSecret implements SecretCopies {
  /** What `glance` has seen. */
  glanced: readonly Sighting[] = []
  /** By Region, the reader that last got an answer. */
  readonly readers = new Map<RegionName, AwsSecret>()

  /**
   * @param regions home first
   * @param userName whose secret it is
   */
  constructor(
    readonly id: string,
    private readonly regions: readonly RegionName[],
    private readonly userName: string,
    private readonly aws: AwsContext,
    private readonly connect: Connect,
  ) {}

  get home(): RegionName {
    return this.regions[0] as RegionName
  }

  get name(): string {
    return secretNameOf(this.id)
  }

  /** Like `look`, but it waits only briefly, and for each silent Region only once in an action. */
  async glance(): Promise<readonly Sighting[]> {
    if (this.regions.length === 1) return []
    this.glanced = await this.#lookAtAll((region) => (this.aws.silent.has(region) ? 0 : GLANCE_MS))
    return this.glanced
  }

  look(): Promise<readonly Sighting[]> {
    const { lost, silent } = this.aws
    return this.#lookAtAll((region) => {
      if (!lost.has(region)) return SILENT_MS
      return silent.has(region) ? 0 : LOST_MS
    })
  }

  /** Asks one Region whether it has a copy of this primary, which was described. */
  async lookAt(region: RegionName, primary: AwsSecret): Promise<Sighting> {
    return asCopyOf(primary.identity, await this.#ask(region, SILENT_MS))
  }

  async #lookAtAll(patienceOf: (region: RegionName) => number): Promise<readonly Sighting[]> {
    // A person may have to enter an MFA code, which must not count as silence.
    await (await this.connect(this.home)).client.config.credentials().catch(() => undefined)
    const answers = await Promise.all(
      this.regions.map((region) => this.#ask(region, patienceOf(region))),
    )
    const identity = identityAmong(answers, this)
    return answers.map((answer) => asCopyOf(identity, answer))
  }

  async #ask(region: RegionName, patienceMs: number): Promise<Answer> {
    const done = new AbortController()
    const copy = await this.#in(region, done.signal)
    try {
      if (patienceMs === 0) throw new TimedOut(GLANCE_MS)
      const answer = await within(patienceMs, () => describe(copy))
      this.aws.silent.delete(region)
      this.readers.set(region, copy)
      return answer
    } catch (error) {
      if (hasCode(error, 'STORE_MISSING')) return { kind: 'none', region }
      if (error instanceof LockstepError) return { kind: 'silent', region, problem: error.problem }
      if (!(error instanceof TimedOut)) throw error
      if (!copy.isThrottled) this.aws.silent.add(region)
      return { kind: 'silent', region, problem: copy.unreadable(failureOf(error)).problem }
    } finally {
      done.abort()
    }
  }

  async changedAt(region: RegionName, what: 'current' | 'any'): Promise<number> {
    const copy = await this.#in(region)
    const { current, pending, state } = await copy.holders()
    return copy.readNewestAt(what === 'any' ? [current, pending, state] : [current])
  }

  async readState(region: RegionName): Promise<SecretState | null> {
    const copy = await this.#in(region)
    return copy.readState(await copy.holders())
  }

  async putState(region: RegionName, state: SecretState, replaces: string | null) {
    const copy = await this.#forWriting(region)
    const holders = await copy.holders()
    if (holders.state !== replaces) return false
    if (holders.current === null) await copy.fill(this.userName)
    await copy.add(state.versionId, formatState(state))
    return copy.move('state', replaces, state.versionId)
  }

  async copyVersions(from: RegionName, to: RegionName): Promise<void> {
    const [origin, copy] = await Promise.all([this.#in(from), this.#forWriting(to)])
    const wanted = await origin.holders()
    // The oldest first, since the order of versions tells a former claim from a former password.
    for (const label of ['previous', 'ours', 'current', 'promoted', 'pending'] as const) {
      const value = await origin.value(wanted[label])
      if (value !== null && (await copy.find(value.versionId)) === null)
        await copy.add(value.versionId, value.text.reveal())
    }
    // AWS moves AWSPREVIOUS along with AWSCURRENT.
    const labels: readonly SecretLabel[] = ['ours', 'current', 'previous', 'promoted', 'pending']
    for (const label of labels) {
      const holder = (await copy.holders())[label]
      const isKept = label === 'current' && wanted[label] === null
      if (holder === wanted[label] || isKept) continue
      if (!(await copy.move(label, holder, wanted[label])))
        throw new LockstepError({ code: 'STORE_CHANGED', store: `secretsmanager:${copy.id}` })
    }
  }

  async promoteReplica(region: RegionName): Promise<void> {
    const copy = await this.#in(region)
    const command = new StopReplicationToReplicaCommand({ SecretId: copy.id })
    await copy.changeReplication('promote', region, (client) => client.send(command))
  }

  async addReplica(primary: RegionName, region: RegionName, kmsKeyId: string | null) {
    const copy = await this.#in(primary)
    const command = new ReplicateSecretToRegionsCommand({
      SecretId: copy.id,
      AddReplicaRegions: [{ Region: region, KmsKeyId: kmsKeyId ?? undefined }],
      ForceOverwriteReplicaSecret: true,
    })
    await copy.changeReplication('add', region, (client) => client.send(command))
  }

  async removeReplica(primary: RegionName, region: RegionName): Promise<void> {
    const copy = await this.#in(primary)
    const input = { SecretId: copy.id, RemoveReplicaRegions: [region] }
    const command = new RemoveRegionsFromReplicationCommand(input)
    await copy.changeReplication('remove', region, (client) => client.send(command))
  }

  async #in(region: string, signal?: AbortSignal): Promise<AwsSecret> {
    const connection = await this.connect(region)
    return new AwsSecret(idIn(region, this.id), { ...connection, ...(signal && { signal }) })
  }

  /** An old primary may list its former replicas as in progress for good. */
  async #forWriting(region: RegionName): Promise<AwsSecret> {
    const isFollower = (seen: Sighting) => seen.kind === 'copy' && seen.follows === region
    const others = (await this.look()).filter((seen) => !isFollower(seen))
    const ignored = new Set(others.map((seen) => seen.region))
    return new AwsSecret(idIn(region, this.id), { ...(await this.connect(region)), ignored })
  }
}

const describe = async (copy: AwsSecret): Promise<Answer> => {
  const reading = copy.served('state')
  reading.catch(() => undefined)
  const holders = await copy.holders()
  // A replica's note is also on its primary.
  const state = await reading.catch(() => {
    if (holders.state === null || copy.primaryRegion !== null) return null
    return copy.valueIfDecryptable(holders.state)
  })
  return {
    kind: 'copy',
    region: copy.region as RegionName,
    arn: copy.arn,
    identity: copy.identity,
    follows: copy.primaryRegion,
    lists: copy.replication,
    errors: copy.replicationErrors,
    kmsKeyId: copy.kmsKeyId,
    currentId: holders.current,
    note: (state && stateIn(state.versionId, state).note) ?? null,
  }
}

/**
 * If the settings have only a name, another secret can have it in a Region without a replica. Its
 * writer could give it any note, so only home and its replicas say which secret is meant.
 * @throws {LockstepError} `SECRET_AMBIGUOUS`
 */
const identityAmong = (answers: readonly Answer[], { home, name }: SecretCopies) => {
  const copies = answers.filter((answer): answer is Answer & SeenCopy => answer.kind === 'copy')
  const known = copies.find(({ region, follows }) => region === home || follows === home)
  if (known !== undefined) return known.identity
  const [identity, other] = new Set(copies.map((copy) => copy.identity))
  if (other === undefined) return identity
  const regions = copies.map(({ region }) => region)
  throw new LockstepError({ code: 'SECRET_AMBIGUOUS', name, regions })
}

const asCopyOf = (identity: string | undefined, answer: Answer): Sighting =>
  answer.kind === 'copy' && answer.identity !== identity
    ? { kind: 'unrelated', region: answer.region, hasNote: answer.note !== null }
    : answer
