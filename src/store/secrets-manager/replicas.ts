import type { AwsContext } from '../../aws/context.js'
import { failureOf } from '../../aws/failure.js'
import { TimedOut, within } from '../../aws/timeout.js'
import { problemOfError } from '../../common/errors.js'
import { sameName, type UserKey, userName } from '../../common/hsm-user.js'
import type { Problem } from '../../common/problems/problem.js'
import type { ReplicaRef, StoreNotice } from '../../common/problems/store.js'
import { refusalBehind } from '../../common/recorded-problems.js'
import type { Copy, ReadBack, Wanted } from '../store.js'
import { type AwsSecret, ownKmsKey, type SecretLabel } from './aws-secret.js'
import { type Connect, SILENT_MS } from './regional-secret.js'
import { alignKeys } from './secret-text.js'
import type { SecretValue } from './secret-value.js'

/** Where a password may be, the likeliest first. A replica may lack a version without a label. */
const LABELS: Readonly<Record<Wanted['label'], readonly SecretLabel[]>> = {
  pending: ['pending'],
  current: ['current'],
  any: ['current', 'pending', 'previous', 'ours'],
}

/** Reads the copies that a store's secrets have in each Region. */
export class CopyReader {
  /** @param sharing the two users that alternate, if any. A PIN may name either. */
  constructor(
    private readonly aws: AwsContext,
    private readonly connect: Connect,
    private readonly sharing: readonly UserKey[],
  ) {}

  /** Implements `Store.readCopy`. The primary was described by an earlier read, if it answers. */
  async read(primary: AwsSecret, region: string): Promise<Copy> {
    // If the primary fails meanwhile, its own Region's copy shows that.
    await primary.awaitReplica(region).catch(problemOfError)
    const ref = replicaRef(primary, region)
    const replication = primary.replication.get(region) ?? null
    try {
      return await this.#in(region, primary, async (copy) => {
        const [current] = await Promise.all([copy.served('current'), copy.holders()])
        const password = current?.version?.password ?? null
        const user = password && (current?.user ?? null)
        const hasOutdatedKeys = !!current?.login && lacksCorrection(current, primary, this.sharing)
        const kind = kindOf(copy, primary)
        const place = kind === 'separate' ? separateRef(primary, copy) : ref
        const seen = { kind, user, password, hasOutdatedKeys, replication, ref: place }
        if (kind !== 'separate' || copy.identity !== primary.identity) return seen
        return { ...seen, detached: this.#detached(primary, region) }
      })
    } catch (error) {
      const problem = problemOfError(error)
      if (replication === 'failed') return { kind: 'none', replication, ref }
      if (problem.code === 'STORE_MISSING') return { kind: 'none', replication: null, ref }
      return { kind: 'unreadable', problem }
    }
  }

  /**
   * Which Regions wouldn't get a new password. Only those that the primary doesn't list are asked.
   * @param regions of the family's clusters
   */
  async warnings(primary: AwsSecret, regions: readonly string[]): Promise<readonly StoreNotice[]> {
    // A replica lists no others.
    if (primary.primaryRegion !== null) return []
    const warnings = [...primary.replication]
      .filter(([, state]) => state === 'failed')
      .map(
        ([region]): StoreNotice => ({
          code: 'REPLICA_FAILED',
          replica: replicaRef(primary, region),
        }),
      )
    const unlisted = [...new Set(regions)].filter(
      (region) => region !== primary.region && !primary.replication.has(region),
    )
    const copies = await Promise.all(unlisted.map((region) => this.read(primary, region)))
    const replicas: ReplicaRef[] = []
    for (const [index, region] of unlisted.entries()) {
      const copy = copies[index]
      // The rotation stops for that one.
      if (copy?.kind === 'separate' && copy.detached) continue
      if (copy?.kind === 'separate') warnings.push({ code: 'COPY_SEPARATE', replica: copy.ref })
      else replicas.push(replicaRef(primary, region))
    }
    if (replicas.length > 0) warnings.push({ code: 'NO_REPLICA', replicas })
    return warnings
  }

  /**
   * Implements `Store.readBack`.
   * @param detached the Regions whose copy doesn't follow the primary
   */
  async readBack(
    primary: AwsSecret,
    user: UserKey,
    { version, label, signal }: Wanted,
    regions: readonly string[],
    detached: readonly string[],
  ): Promise<readonly ReadBack[]> {
    const name = userName(version.user ?? user)
    const isWanted = (value: SecretValue | null) => {
      if (!version.password || !value?.version?.password?.equals(version.password)) return false
      if (!sameName(userName(value.user ?? ''), name)) return false
      return label !== 'current' || !lacksCorrection(value, primary, this.sharing)
    }
    const hasPassword = async (copy: AwsSecret) => {
      for (const name of LABELS[label]) if (isWanted(await copy.served(name))) return true
      return false
    }
    const ask = async (region: string) => {
      const answer = this.#in(region, primary, hasPassword, signal)
      const problem = await answer.then(() => null, problemOfError)
      return { region, problem, hasPassword: problem === null && (await answer) }
    }

    // A failback gives a detached copy the password only after its repair.
    const hasCopy = (region: string) =>
      detached.includes(region) ? label !== 'any' : primary.replication.has(region)
    const asked = regions.filter(hasCopy)
    if (label === 'current') asked.push(primary.region)
    const answers = await Promise.all(asked.map(ask))
    // A replica may have failed since, or a person may have removed it.
    if (answers.some((answer) => !answer.hasPassword)) await primary.holders()
    return answers
      .filter(({ region }) => region === primary.region || hasCopy(region))
      .map(({ region, ...answer }) => {
        const ref = replicaRef(primary, region)
        if (detached.includes(region)) {
          const problem = this.#detached(primary, region)
          return { ...answer, ref, problem, hasFailed: false, mayChange: false }
        }
        const hasFailed = primary.replication.get(region) === 'failed'
        const mayChange = !hasFailed && !isRefused(answer.problem)
        return { ...answer, ref, hasFailed, mayChange }
      })
  }

  #detached(primary: AwsSecret, region: string): Problem {
    return {
      code: 'COPY_DETACHED',
      name: primary.name,
      region,
      primary: primary.primaryRegion ?? primary.region,
      lost: [...this.aws.lost],
      hasFailed: primary.replication.get(region) === 'failed',
      error: primary.replicationErrors.get(region),
    }
  }

  /** @throws {LockstepError} `STORE_UNREADABLE` if the Region is silent */
  async #in<T>(
    region: string,
    primary: AwsSecret,
    read: (copy: AwsSecret) => Promise<T>,
    signal?: AbortSignal,
  ) {
    if (region === primary.region && primary.outage) throw primary.unreadable(primary.outage)
    const connection = await this.connect(region)
    const done = new AbortController()
    const copy = primary.copyIn(
      connection,
      signal ? AbortSignal.any([done.signal, signal]) : done.signal,
    )
    try {
      return await within(SILENT_MS, () => read(copy))
    } catch (error) {
      throw error instanceof TimedOut ? copy.unreadable(failureOf(error)) : error
    } finally {
      done.abort()
    }
  }
}

/** A repair may have corrected only a key such as `pin`, so the password doesn't show this. */
const lacksCorrection = (
  { text, user }: SecretValue,
  primary: AwsSecret,
  sharing: readonly UserKey[],
): boolean =>
  !primary.lastCurrent?.text.equals(text) &&
  alignKeys(text.reveal(), [user ?? '', ...sharing].map(userName)).keys.length > 0

/** A replica that takes its place should get the same KMS key. */
const separateRef = (primary: AwsSecret, copy: AwsSecret): ReplicaRef => ({
  ...replicaRef(primary, copy.region, copy.details.KmsKeyId),
  ...(primary.replication.get(copy.region) === 'failed' && { hasFailedTry: true }),
})

const replicaRef = (
  primary: AwsSecret,
  region: string,
  key = primary.details.ReplicationStatus?.find(({ Region }) => Region === region)?.KmsKeyId ?? '',
): ReplicaRef => ({
  secret: primary.ref,
  region,
  kmsKeyId: ownKmsKey(key),
  error: primary.replicationErrors.get(region),
})

const kindOf = (copy: AwsSecret, primary: AwsSecret): 'primary' | 'replica' | 'separate' => {
  // The store's setting may name a replica.
  const home = primary.primaryRegion ?? primary.region
  if (copy.region === home) return 'primary'
  return copy.primaryRegion === home ? 'replica' : 'separate'
}

/** Whether a read has failed for a cause that no wait ends. */
const isRefused = (problem: Problem | null): boolean => {
  const refusal = refusalBehind(problem)
  return refusal !== undefined && refusal.why !== 'throttled'
}
