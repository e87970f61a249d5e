// Copies keys with `key replicate`, and shares those whose owner isn't the applications' user. It
// then lists the keys to verify that this has worked.

import { groupBy } from '../core/collections.js'
import {
  catchExpected,
  LockstepError,
  settleAll,
  throwIfInterrupted,
} from '../core/errors/errors.js'
import { sameName } from '../core/model/hsm-user.js'
import type { FamilyContext } from '../family/context/family.js'
import type { MissingKey, UnsharedKey } from '../family/keys/compare-keys.js'
import { formatKey, subtractKeys } from '../family/keys/keys.js'
import { shareOwnKeys } from '../family/keys/share-keys.js'
import type { ClusterLogin } from '../family/logins/login-guard.js'
import type { ClusterSettings } from '../family/settings/settings.js'
import type { KeyCommands, TokenKey, UtilityResult } from '../hsm/api/hsm-client.js'
import type { KeySyncContext } from './clusters.js'

/** The outcome for a key whose command was sent. */
export interface KeyOutcome {
  /**
   * The result: `copied` or `shared` if a listing confirms that, `failed` if not, and `sent` if the
   * run ended before that listing.
   */
  readonly result: 'copied' | 'shared' | 'failed' | 'sent'
  /** The utility's own message, if it reported a failure. */
  readonly failureText: string | null
}

/** The keys of one owner, to be copied from one cluster to another. */
type Batch = readonly [MissingKey, ...MissingKey[]]

/** Copies one family's keys, and remembers what has become of each. */
export class KeyCopier {
  /** The outcome of each copy or share that has been attempted. */
  readonly outcomes = new Map<MissingKey | UnsharedKey, KeyOutcome>()
  /** The errors that have ended a batch early. */
  readonly errors: LockstepError[] = []

  constructor(
    private readonly family: FamilyContext,
    private readonly context: KeySyncContext,
  ) {}

  /**
   * Copies to all clusters in parallel. Neither a key nor a cluster that fails stops the others.
   */
  async copyAll(keys: readonly MissingKey[]): Promise<void> {
    const destinations = groupBy(keys, ({ to }) => to.clusterId)
    await settleAll(
      [...destinations.values()].map((clusterKeys) => this.#copyToCluster(clusterKeys)),
    )
  }

  /** Shares on all clusters in parallel. Call it after `copyAll`, since a copy may need sharing. */
  async shareAll(keys: readonly UnsharedKey[]): Promise<void> {
    const clusters = [...groupBy(keys, ({ to }) => to.clusterId).values()]
    const errors = await settleAll(
      clusters.map((clusterKeys) => catchExpected(this.#shareOnCluster(clusterKeys))),
    )
    this.errors.push(...errors.filter((error) => error instanceof LockstepError))
  }

  async #copyToCluster(keys: readonly MissingKey[]): Promise<void> {
    const batches = [...groupBy(keys, ({ from, key }) => `${from.clusterId} ${key.owner}`).values()]
    const inOrder = batches.flat()
    for (const batch of batches) {
      const error = await catchExpected(
        this.#copyBatch(batch, inOrder.indexOf(batch[0]), keys.length),
      )
      if (error) this.errors.push(error)
    }
  }

  /**
   * Copies a batch in one session, and verifies it by a listing.
   * @param offset how many of the cluster's `total` keys come before this batch
   */
  async #copyBatch(batch: Batch, offset: number, total: number): Promise<void> {
    const [{ key: first, from, to }] = batch
    const [source, destination] = [this.#loginOn(from, first.owner), this.#loginOn(to, first.owner)]
    const targets = [source.cluster.targets[0], destination.cluster.targets[0]] as const
    await this.#requireMayContinue()
    await this.context.guard.withKeys([source, destination], async (commands) => {
      for (const [index, missing] of batch.entries()) {
        const answer = await commands.replicate(...targets, missing.key, {
          beforeSend: async () => {
            await this.#requireMayContinue()
            this.outcomes.set(missing, { result: 'sent', failureText: null })
          },
        })
        this.#reportCopy(missing, answer, offset + index + 1, total)
      }
      await this.#verifyCopies(commands, destination, batch)
    })
  }

  #reportCopy(missing: MissingKey, answer: UtilityResult, position: number, total: number): void {
    const { region, clusterId } = missing.to
    if (answer.kind !== 'done')
      this.outcomes.set(missing, { result: 'sent', failureText: answer.text })
    this.family.io.report({
      type: 'key',
      command: 'key replicate',
      region,
      clusterId,
      key: formatKey(missing.key),
      succeeded: answer.kind === 'done',
      position,
      total,
    })
  }

  /**
   * Lists the destination's keys, and marks each key of the batch as `copied` or `failed`. The
   * listing must show the key on every HSM, with all its users. It can't overrule a failure that
   * the utility has reported, since it may leave out an HSM that has refused the login.
   */
  async #verifyCopies(
    commands: KeyCommands,
    { cluster }: ClusterLogin,
    batch: Batch,
  ): Promise<void> {
    const listedKeys = await commands.list(cluster.targets[0], this.context.requireStillNotInUse)
    const keysOnEveryHsm = listedKeys.filter(({ isOnEveryHsm }) => isOnEveryHsm)
    const lackingKeys = new Set(subtractKeys(batch[0].sourceKeys, keysOnEveryHsm))
    const shares = new Set(keysOnEveryHsm.flatMap(shareIdsOf))
    for (const missing of batch) {
      const { failureText = null } = this.outcomes.get(missing) ?? {}
      const isListed =
        !lackingKeys.has(missing.key) && shareIdsOf(missing.key).every((share) => shares.has(share))
      this.outcomes.set(missing, {
        result: isListed && failureText === null ? 'copied' : 'failed',
        failureText,
      })
    }
  }

  async #shareOnCluster(gaps: readonly [UnsharedKey, ...UnsharedKey[]]): Promise<void> {
    const { guard } = this.context
    const [{ key, to, user }] = gaps
    const { cluster, credential } = this.#loginOn(to, user.name)
    await this.#requireMayContinue()
    const { needed, unshared, refusals } = await shareOwnKeys(this.#loginOn(to, key.owner), {
      io: this.family.io,
      guard,
      user,
      only: new Set(gaps.map((gap) => gap.key.identity)),
      listRecipientKeys: () => guard.listKeys(cluster, credential),
      beforeSend: async () => {
        await this.#requireMayContinue()
        for (const gap of gaps) this.outcomes.set(gap, { result: 'sent', failureText: null })
      },
    })
    const lackingKeys = new Set(
      subtractKeys(
        gaps.map((gap) => gap.key),
        subtractKeys(needed, unshared),
      ),
    )
    for (const gap of gaps) {
      const failure = { result: 'failed', failureText: refusals.join('; ') || null } as const
      this.outcomes.set(
        gap,
        lackingKeys.has(gap.key) ? failure : { result: 'shared', failureText: null },
      )
    }
  }

  async #requireMayContinue(): Promise<void> {
    await this.context.requireStillNotInUse()
    throwIfInterrupted(this.family.io.signal)
  }

  /**
   * Returns a user's credential on a cluster, together with that cluster. Only keys whose owner has
   * listed them on both clusters are copied, so the login exists.
   */
  #loginOn({ clusterId }: ClusterSettings, name: string | null): ClusterLogin {
    const cluster = this.context.clusters.find((candidate) => candidate.clusterId === clusterId)
    const credential = cluster?.credentials.find(({ user }) => sameName(user.name, name ?? ''))
    if (cluster && credential) return { cluster, credential }
    throw new Error(`${clusterId} has no login of ${name}`)
  }
}

/** Returns a text for each user of a key, which is the same on every cluster. */
function shareIdsOf({ identity, users }: TokenKey): string[] {
  return users.map(({ name }) => `${name.toLowerCase()} ${identity}`)
}
