// Copies keys with `key replicate`, shares them where the applications use another user than their
// owner, and finds out by a listing whether that has worked.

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
import { formatKey, subtract } from '../family/keys/keys.js'
import { shareOwnKeys } from '../family/keys/share-keys.js'
import type { ClusterLogin } from '../family/logins/login-guard.js'
import type { ClusterSettings } from '../family/settings/settings.js'
import type { KeyCommands, TokenKey, UtilityResult } from '../hsm/api/hsm-client.js'
import type { KeySyncContext } from './clusters.js'

/** What has become of a key whose command was sent. */
export interface KeyOutcome {
  /**
   * `copied` or `shared` if a listing confirms that, `failed` if not, and `sent` if the run ended
   * before that listing.
   */
  readonly result: 'copied' | 'shared' | 'failed' | 'sent'
  /** The utility's own message, if it reported a failure. */
  readonly words: string | null
}

/** The keys of one owner, to be copied from one cluster to another. */
type Batch = readonly [MissingKey, ...MissingKey[]]

/** Copies one family's keys, and remembers what has become of each. */
export class KeyCopier {
  readonly outcomes = new Map<MissingKey | UnsharedKey, KeyOutcome>()
  /** The errors that have ended a batch early. */
  readonly errors: LockstepError[] = []

  constructor(
    private readonly family: FamilyContext,
    private readonly open: KeySyncContext,
  ) {}

  /** Copies to all clusters at once. Neither a key nor a cluster that fails stops the others. */
  async copyAll(keys: readonly MissingKey[]): Promise<void> {
    const destinations = groupBy(keys, ({ to }) => to.clusterId)
    await settleAll([...destinations.values()].map((own) => this.#copyToCluster(own)))
  }

  /** Shares on all clusters at once. Call it after `copyAll`, since a copy may need sharing. */
  async shareAll(keys: readonly UnsharedKey[]): Promise<void> {
    const clusters = [...groupBy(keys, ({ to }) => to.clusterId).values()]
    const errors = await settleAll(clusters.map((own) => catchExpected(this.#shareOnCluster(own))))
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

  /** @param before how many of the cluster's `total` keys come before this batch */
  async #copyBatch(batch: Batch, before: number, total: number): Promise<void> {
    const [{ key: first, from, to }] = batch
    const [source, destination] = [this.#loginOn(from, first.owner), this.#loginOn(to, first.owner)]
    const targets = [source.cluster.targets[0], destination.cluster.targets[0]] as const
    await this.#requireMayContinue()
    await this.open.guard.withKeys([source, destination], async (commands) => {
      for (const [index, missing] of batch.entries()) {
        const answer = await commands.replicate(...targets, missing.key, {
          beforeSend: async () => {
            await this.#requireMayContinue()
            this.outcomes.set(missing, { result: 'sent', words: null })
          },
        })
        this.#report(missing, answer, before + index + 1, total)
      }
      await this.#confirm(commands, destination, batch)
    })
  }

  #report(missing: MissingKey, answer: UtilityResult, position: number, total: number): void {
    const { region, clusterId } = missing.to
    if (answer.kind !== 'done') this.outcomes.set(missing, { result: 'sent', words: answer.text })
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
   * The listing must show each key with its users. It can't overrule a failure that the utility has
   * reported, since it may leave out an HSM that has refused the login.
   */
  async #confirm(commands: KeyCommands, { cluster }: ClusterLogin, batch: Batch): Promise<void> {
    const listed = await commands.list(cluster.targets[0], this.open.requireStillNotInUse)
    const whole = listed.filter(({ isOnEveryHsm }) => isOnEveryHsm)
    const lacking = new Set(subtract(batch[0].among, whole))
    const shares = new Set(whole.flatMap(sharesOf))
    for (const missing of batch) {
      const { words = null } = this.outcomes.get(missing) ?? {}
      const isListed =
        !lacking.has(missing.key) && sharesOf(missing.key).every((share) => shares.has(share))
      this.outcomes.set(missing, {
        result: isListed && words === null ? 'copied' : 'failed',
        words,
      })
    }
  }

  async #shareOnCluster(planned: readonly [UnsharedKey, ...UnsharedKey[]]): Promise<void> {
    const { guard } = this.open
    const [{ key, to, user }] = planned
    const { cluster, credential } = this.#loginOn(to, user.name)
    await this.#requireMayContinue()
    const { needed, unshared, refusals } = await shareOwnKeys(this.#loginOn(to, key.owner), {
      io: this.family.io,
      guard,
      user,
      only: new Set(planned.map((one) => one.key.identity)),
      listTheirs: () => guard.listKeys(cluster, credential),
      beforeSend: async () => {
        await this.#requireMayContinue()
        for (const one of planned) this.outcomes.set(one, { result: 'sent', words: null })
      },
    })
    const lacking = new Set(
      subtract(
        planned.map((one) => one.key),
        subtract(needed, unshared),
      ),
    )
    for (const one of planned) {
      const failure = { result: 'failed', words: refusals.join('; ') || null } as const
      this.outcomes.set(one, lacking.has(one.key) ? failure : { result: 'shared', words: null })
    }
  }

  async #requireMayContinue(): Promise<void> {
    await this.open.requireStillNotInUse()
    throwIfInterrupted(this.family.io.signal)
  }

  /** Only keys whose owner has listed them on both clusters are copied, so the login exists. */
  #loginOn({ clusterId }: ClusterSettings, name: string | null): ClusterLogin {
    const cluster = this.open.clusters.find((one) => one.clusterId === clusterId)
    const credential = cluster?.credentials.find(({ user }) => sameName(user.name, name ?? ''))
    if (cluster && credential) return { cluster, credential }
    throw new Error(`${clusterId} has no login of ${name}`)
  }
}

/** Returns a text for each user of a key, which is the same on every cluster. */
function sharesOf({ identity, users }: TokenKey): string[] {
  return users.map(({ name }) => `${name.toLowerCase()} ${identity}`)
}
