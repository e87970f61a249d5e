// Copies keys with `key replicate`, and finds out by a listing which of them have arrived.

import { formatCluster } from '../clusters/cluster.js'
import { LockstepError, orError, throwIfInterrupted, waitForAll } from '../common/errors.js'
import { sameName } from '../common/hsm-user.js'
import { groupBy } from '../common/maps.js'
import type { OpenFamily } from '../family/family.js'
import type { Member } from '../family/settings.js'
import type { CommandResult, KeyCommands, TokenKey } from '../hsm/hsm-client.js'
import { formatKey, type MissingKey, subtract } from '../regions/keys.js'
import type { ClusterLogin } from '../regions/logins/login-guard.js'
import type { OpenClusters } from './clusters.js'

/** What has become of a key whose command was sent. */
export interface Copy {
  /**
   * `copied` if a listing shows it on every HSM, `failed` if not, and `sent` if the run ended before
   * that listing.
   */
  readonly result: 'copied' | 'failed' | 'sent'
  /** The utility's own message, if it reported a failure. */
  readonly words: string | null
}

/** The keys of one owner, to be copied from one cluster to another. */
type Batch = readonly [MissingKey, ...MissingKey[]]

/** Copies one family's keys, and remembers what has become of each. */
export class KeyCopier {
  readonly copies = new Map<MissingKey, Copy>()
  /** The errors that have ended a batch early. */
  readonly errors: LockstepError[] = []

  constructor(
    private readonly family: OpenFamily,
    private readonly open: OpenClusters,
    private readonly keys: readonly MissingKey[],
  ) {}

  /** Copies to all clusters at once. Neither a key nor a cluster that fails stops the others. */
  async copyAll(): Promise<void> {
    const destinations = groupBy(this.keys, ({ to }) => to.clusterId)
    await waitForAll([...destinations.values()].map((keys) => this.#copyToCluster(keys)))
  }

  async #copyToCluster(keys: readonly MissingKey[]): Promise<void> {
    const batches = [...groupBy(keys, ({ from, key }) => `${from.clusterId} ${key.owner}`).values()]
    const inOrder = batches.flat()
    for (const batch of batches) {
      const error = await orError(this.#copyBatch(batch, inOrder.indexOf(batch[0]), keys.length))
      if (error) this.errors.push(error)
    }
  }

  /** @param before how many of the cluster's `total` keys come before this batch */
  async #copyBatch(batch: Batch, before: number, total: number): Promise<void> {
    const { family, open } = this
    const [{ key: first, from, to }] = batch
    const [source, destination] = [this.#ownerOn(from, first), this.#ownerOn(to, first)]
    const targets = [source.cluster.targets[0], destination.cluster.targets[0]] as const
    async function beforeSend(): Promise<void> {
      await open.requireStillIdle()
      throwIfInterrupted(family.operator.signal)
    }

    await beforeSend()
    await open.guard.withKeys([source, destination], async (commands) => {
      for (const [index, missing] of batch.entries()) {
        const answer = await commands.replicate(...targets, missing.key, {
          beforeSend: async () => {
            await beforeSend()
            this.copies.set(missing, { result: 'sent', words: null })
          },
        })
        this.#report(missing, answer, before + index + 1, total)
      }
      await this.#confirm(commands, destination, batch)
    })
  }

  #report(missing: MissingKey, answer: CommandResult, position: number, total: number): void {
    const { region, clusterId } = missing.to
    if (answer.kind !== 'done') this.copies.set(missing, { result: 'sent', words: answer.text })
    this.family.operator.report({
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

  /** The listing decides, whatever the utility has answered for each key. */
  async #confirm(commands: KeyCommands, { cluster }: ClusterLogin, batch: Batch): Promise<void> {
    const listed = await commands.list(cluster.targets[0])
    const whole = listed.filter(({ isOnEveryHsm }) => isOnEveryHsm)
    const lacking = new Set(subtract(batch[0].among, whole))
    for (const missing of batch) {
      const { words = null } = this.copies.get(missing) ?? {}
      const hasFailed = lacking.has(missing.key)
      this.copies.set(
        missing,
        hasFailed ? { result: 'failed', words } : { result: 'copied', words: null },
      )
    }
  }

  /** @throws {LockstepError} if the cluster or the password has gone since the plan was made */
  #ownerOn(member: Member, { owner }: TokenKey): ClusterLogin {
    const cluster = this.open.clusters.find(({ clusterId }) => clusterId === member.clusterId)
    const login = cluster?.logins.find(({ user }) => sameName(user.name, owner ?? ''))
    if (cluster && login) return { cluster, login }
    throw new LockstepError(
      'IN_USE',
      `${formatCluster(member)} has changed since the plan was made`,
    )
  }
}
