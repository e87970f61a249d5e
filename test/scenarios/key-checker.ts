import type { KeySyncResult } from '../../src/key-sync/sync-result.js'
import type { ListedKey } from '../../src/simulator/hsm/key.js'
import { type Call, HSM_WRITES, isHook } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import { isAdminName, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import type { Claims, StartedCommand } from './commands.js'
import { type DeletionChecker, isRestoredBy } from './deletion-checker.js'
import type { FailoverChecker } from './failover-checker.js'
import { hsmsWithHiddenRefusal } from './hidden-refusals.js'
import type { Violation } from './violation.js'

/** Some keys of each HSM, as they were at one moment. */
type Snapshot = Map<PlacedHsm, ListedKey[]>

/**
 * Checks that the HSMs have the keys that a sync, a check or a failback claims, and that an
 * alternating user sees the keys of the previous one.
 */
export class KeyChecker {
  /** What each run that compares keys could see when it began, and what it has copied since. */
  readonly #visibleKeys = new Map<StartedCommand, Snapshot>()
  /** What the applications' user saw when each run last set the next user's password. */
  readonly #neededKeys = new Map<StartedCommand, Snapshot>()
  /** The keys that each run has left without their owner, by creating that user under another ID. */
  readonly #orphans = new Map<StartedCommand, Snapshot>()
  /** The class and label of the keys that an exception has allowed a cluster to have twice. */
  readonly #allowedDuplicates = new Set<string>()
  /** Each Region's lease holder after the last write there. */
  readonly #holders = new Map<string, string | undefined>()

  /**
   * Creates the checker.
   * @param wasExcusedDuring tells whether others have changed an HSM since a run could first read
   *   it
   */
  constructor(
    private readonly world: World,
    private readonly failovers: FailoverChecker,
    private readonly deletions: DeletionChecker,
    private readonly wasExcusedDuring: (run: StartedCommand, hsm: PlacedHsm) => boolean,
    private readonly fail: (promise: Violation['promise'], reason: string) => void,
  ) {}

  /** Notes the keys that a run must find. */
  onRunStart(run: StartedCommand): void {
    if (!['sync', 'check', 'failback'].includes(run.command) || run.noKeys) return
    const visible = this.#hsmsOf(run).map((hsm) => {
      // Exception "inactive-keys": without the inactive user's password, the keys that only it sees
      // are unknown.
      const names = namesWithPassword(this.world, hsm)
      // Every user sees a public key whose owner is gone, but it's no longer the family's.
      const keys = keysSeenBy(names, hsm).filter((key) => !isPublic(key) || hasOwner(hsm, key))
      return [hsm, keys] as const
    })
    this.#visibleKeys.set(run, new Map(visible))
  }

  /** Checks a call right after its effect. */
  onCall(call: Call, run: StartedCommand): void {
    const { name, user, pid } = call
    const { alternate, users } = this.world.settings
    if (run.command === 'sync' && this.#isChange(call))
      this.fail('of the command', `run ${pid} is a sync, and changes more than keys by ${name}`)
    if (name === 'replicateKey') this.#onKeyReplicated(call, run)
    if (name === 'after-change' && run.command === 'failback') this.#requireKeysAtStart(call, run)
    if (name === 'createUser' && call.outcome === 'done') this.#recordOrphans(call, run)
    if (name === 'before-change') this.#requireKeysBeforeStop(call, run)
    if (name === 'shareKey' && !(alternate && users.some((familyUser) => familyUser.name === user)))
      this.fail(6, `run ${pid} shares a key with ${user}`)
    if (alternate && HSM_WRITES.includes(name) && !isAdminName(user))
      this.#recordNeededKeys(call, run)
    if (name !== 'PutSecretValue') return
    const { region = '' } = call
    this.#holders.set(region, this.world.state(region)?.lease?.holder)
    if (alternate) this.#requireShared(call, run)
  }

  /** Checks that every cluster has the keys when a failback ends the outage (promise 12). */
  onOutageEnd(run: StartedCommand): void {
    for (const hsm of this.#visibleKeys.get(run)?.keys() ?? []) this.#requireAllKeys(run, hsm)
  }

  #recordOrphans({ clusterId, user }: Call, run: StartedCommand): void {
    const orphans: Snapshot = this.#orphans.get(run) ?? new Map()
    this.#orphans.set(run, orphans)
    for (const placed of this.world.hsms.in(clusterId)) {
      const keys = [...placed.hsm.keys.values()].filter(
        (key) => key.owner === user && isOrphaned(placed, key),
      )
      orphans.set(placed, [...(orphans.get(placed) ?? []), ...keys])
    }
  }

  /** Checks that a run stops no working Region that has keys which a new user lacks (promise 9). */
  #requireKeysBeforeStop({ region = '', pid }: Call, run: StartedCommand): void {
    const { world } = this
    if (world.settings.alternate || run.command === 'failback' || run.command === 'failover') return
    if (!world.acceptsPublished(region)) return
    const here = world.hsms
      .in(region)
      .flatMap((placed) => keysSeenBy(this.#publishedNames(region), placed))
    for (const [placed, orphans] of this.#orphans.get(run) ?? []) {
      const lost = orphans.find((key) => here.some(({ reference }) => reference === key.reference))
      if (lost && placed.region !== region && !this.wasExcusedDuring(run, placed))
        this.fail(
          9,
          `run ${pid} stops ${region}, although ${placed.hsmId} has lost ${nameOf(lost)}`,
        )
    }
  }

  /** Checks that a returning Region has its keys when a hook starts its applications. */
  #requireKeysAtStart({ region = '' }: Call, run: StartedCommand): void {
    if (!this.failovers.lostFor(run).includes(region)) return
    for (const hsm of this.#visibleKeys.get(run)?.keys() ?? [])
      if (hsm.region === region) this.#requireAllKeys(run, hsm)
  }

  /**
   * Checks that an HSM has the keys that any HSM had when a failback began, except those of
   * `--except`.
   * @param includesDeleted whether deleted keys count too. A failback doesn't wait for those, but they
   *   keep it from ending with 0.
   */
  #requireAllKeys(run: StartedCommand, hsm: PlacedHsm, includesDeleted = false): void {
    const keys = [...(this.#visibleKeys.get(run) ?? [])].flatMap(([source, sourceKeys]) =>
      this.wasExcusedDuring(run, source) ? [] : sourceKeys,
    )
    const needed = keys
      .filter(({ reference }) => !run.except?.includes(reference))
      .filter(
        (key) =>
          includesDeleted || isRestoredBy(run, key) || !this.deletions.wasDeleted(key.reference),
      )
    for (const { reference } of needed) {
      // Exception "partial-key": a failback doesn't wait for such a key, but can't end with 0.
      if (includesDeleted || !this.#wasOnlyOnSiblings(run, hsm, reference))
        this.#requireKey(12, run, hsm, reference)
    }
  }

  /** Tells whether only other HSMs of an HSM's own cluster had a key before a run copied it. */
  #wasOnlyOnSiblings(run: StartedCommand, hsm: PlacedHsm, reference: string): boolean {
    const copiedTo = this.world.calls
      .matching({ name: 'replicateKey', pid: run.process.pid })
      .flatMap(({ key, clusterId }) => (key === reference ? [clusterId] : []))
    const holders = [...(this.#visibleKeys.get(run) ?? [])]
      .filter(([, keys]) => keys.some((key) => key.reference === reference))
      .flatMap(([holder]) => (copiedTo.includes(holder.clusterId) ? [] : [holder]))
    const isSibling = (holder: PlacedHsm) => holder !== hsm && holder.clusterId === hsm.clusterId
    return holders.length > 0 && holders.every(isSibling)
  }

  /** Checks that every HSM has the keys if a run says "copied", "done" or "ready" (promises 3 and 12). */
  onRunEnd(run: StartedCommand, { sync, summary, returned = [] }: Claims): void {
    const visible = this.#visibleKeys.get(run)
    if (visible === undefined) return
    if (summary === 'done' && returned.length > 0)
      for (const hsm of visible.keys()) this.#requireAllKeys(run, hsm, true)
    if (run.command === 'failback') return
    if (sync) this.#requireCopied(run, sync)
    if (summary !== (sync ? 'done' : 'ready')) return
    const { alternate, members } = this.world.settings
    // A sync vouches for as much as a check does, among the Regions of `--from` and `--to`.
    const leftOut = this.failovers.leftOutBy(run)
    const compared = [...visible].filter(
      ([{ region }]) =>
        !leftOut.includes(region) &&
        ((run.from ?? [members[0].region]).includes(region) || isDestination(run, region)),
    )
    const keys = compared.flatMap(([hsm, hsmKeys]) =>
      this.wasExcusedDuring(run, hsm) ? [] : hsmKeys,
    )
    for (const [hsm] of compared) {
      // Exception "empty-secret": a sync shares keys only with a user whom the secret names.
      const isUsable = alternate && !(sync && this.#publishedNames(hsm.region).length === 0)
      for (const { reference } of keys)
        this.#requireKey(12, run, hsm, reference, { isUsable, needsOwner: !alternate })
    }
  }

  #requireCopied(run: StartedCommand, { keys }: KeySyncResult): void {
    for (const { to, reference } of keys.filter(({ result }) => result === 'copied')) {
      const hsms = [...(this.#visibleKeys.get(run)?.keys() ?? [])]
      for (const hsm of hsms.filter(({ clusterId }) => to.endsWith(clusterId)))
        this.#requireKey(3, run, hsm, reference, { needsOwner: true })
    }
  }

  /**
   * Checks that an HSM has a key, unless the HSM has been deleted.
   * @param isUsable whether the run also claims that the applications' user can use the key
   * @param needsOwner whether it claims that the key's owner can
   */
  #requireKey(
    promise: 3 | 12,
    run: StartedCommand,
    placed: PlacedHsm,
    reference: string,
    { isUsable = false, needsOwner = false } = {},
  ): void {
    const keys =
      isUsable && !this.wasExcusedDuring(run, placed)
        ? keysSeenBy(this.#activeNames(placed.region), placed)
        : [...placed.hsm.keys.values()].filter((key) => !needsOwner || !isOrphaned(placed, key))
    if (!this.world.hsms.all.includes(placed) || keys.some((key) => key.reference === reference))
      return
    // Exception "hidden-owner": a listing leaves out an HSM that has refused the login.
    if (!hsmsWithHiddenRefusal(this.world, run.process.pid).includes(placed.hsmId))
      this.fail(
        promise,
        `run ${run.process.pid} vouches for ${reference}, which ${placed.hsmId} lacks`,
      )
  }

  /**
   * Tells whether a call does more than a sync may. A sync needs no admin and no lease. It writes a
   * state only to record a refusal.
   */
  #isChange(call: Call): boolean {
    const { name, region = '', secret, user } = call
    if (name !== 'PutSecretValue')
      return isHook(call) || isAdminName(user) || HSM_WRITES.includes(name)
    const holder = this.world.state(region)?.lease?.holder
    return secret !== STATE || holder !== this.#holders.get(region)
  }

  #onKeyReplicated(
    { region = '', clusterId, key: reference = '', pid }: Call,
    run: StartedCommand,
  ): void {
    const mayCopy =
      run.command === 'failback' ? !run.noKeys && !run.declinesKeys : run.command === 'sync'
    if (!mayCopy || !isDestination(run, region) || run.except?.includes(reference))
      this.fail('of the command', `run ${pid} copies a key to ${region} unasked`)
    for (const placed of this.world.hsms.in(clusterId)) {
      const key = placed.hsm.keys.get(reference)
      const visible = this.#visibleKeys.get(run)?.get(placed) ?? []
      if (key === undefined || this.#allowedDuplicates.has(nameOf(key))) continue
      const listable = keysSeenBy(namesWithPassword(this.world, placed), placed)
      if ([visible, listable].every((keys) => keys.some((other) => isTwin(key, other))))
        this.fail('of the command', `run ${pid} gives ${placed.hsmId} a second ${nameOf(key)}`)
      // Exception "unseen-twin": a sync doesn't know of a key that was made after it has listed the
      // keys, or of one that only an inactive user sees whom the cluster refuses.
      if ([...placed.hsm.keys.values()].some((other) => isTwin(key, other)))
        this.#allowedDuplicates.add(nameOf(key))
      visible.push(key)
    }
  }

  /**
   * Records the keys that the applications' user sees at a write. lockstep compares the keys after
   * its last write, so a key that is made later needn't be shared.
   */
  #recordNeededKeys({ region = '', clusterId, fault }: Call, run: StartedCommand): void {
    if (fault?.endsWith('late')) return
    const needed: Snapshot = this.#neededKeys.get(run) ?? new Map()
    this.#neededKeys.set(run, needed)
    for (const hsm of this.#hsmsOf(run, clusterId)) {
      // Exception "unshared-keys": keys aren't compared on a cluster that refuses the applications'
      // user.
      const names = this.#publishedNames(region).filter(
        (name) => this.world.acceptsPublished(region) && !hasRefusal(this.world, hsm, name),
      )
      needed.set(hsm, keysSeenBy(names, hsm))
    }
  }

  /** Checks that the user that a run publishes sees the keys that applications saw until then. */
  #requireShared({ region = '', secret, pid }: Call, run: StartedCommand): void {
    const { world } = this
    if (secret !== (world.settings.secret ?? STATE)) return
    // Exception "unshared-keys": a missing key holds up only a rotation. Other changes report it.
    const isRotation = world.state(region)?.decisions.at(-1)?.kind === 'rotate'
    if (!isRotation || run.command === 'failover') return
    const names = this.#publishedNames(region)
    for (const [hsm, needed] of this.#neededKeys.get(run) ?? []) {
      if (hsm.region !== region || this.wasExcusedDuring(run, hsm)) continue
      const references = keysSeenBy(names, hsm).map(({ reference }) => reference)
      const lost = needed.find(({ reference }) => !references.includes(reference))
      if (lost)
        this.fail(1, `run ${pid} publishes ${names}, who can't see ${nameOf(lost)} on ${hsm.hsmId}`)
    }
  }

  /** Returns the published users, or the last published ones while a renamed secret is empty. */
  #activeNames(region: string): string[] {
    const names = this.#publishedNames(region)
    const last = this.world.credentialsOf(region, this.world.state(region)?.lastPublished)
    return names.length > 0 ? names : last.map(({ user }) => user.name)
  }

  #publishedNames(region: string): string[] {
    return this.world.published(region).map(({ user }) => user.name)
  }

  #hsmsOf({ skip }: StartedCommand, place?: string): PlacedHsm[] {
    return this.world.hsms
      .in(place)
      .filter(({ state }) => state === 'ACTIVE')
      .filter(({ region, hsmId }) => !skip.includes(region) && !skip.includes(hsmId))
  }
}

/**
 * Returns the users as which lockstep can log in: the published ones, and the inactive one if the
 * state has verified a password that still works.
 */
export function namesWithPassword(world: World, hsm: PlacedHsm): string[] {
  const { region, clusterId } = hsm
  const records = world.state(region)?.clusters[clusterId]?.users
  const verified = world.settings.users
    .flatMap(({ name }) => world.credentialsOf(region, records?.[`CU:${name}`]?.generation))
    .filter(({ user, password }) => world.hsms.accept(user.name, password, clusterId))
    .filter(({ user }) => !hasRefusal(world, hsm, user.name))
  return [...world.published(region), ...verified].map(({ user }) => user.name)
}

/** Returns the keys of an HSM that any of these users owns or shares, and all public keys. */
export function keysSeenBy(names: readonly string[], { hsm }: PlacedHsm): ListedKey[] {
  return [...hsm.keys.values()].filter((key) => isVisible(names, hsm.withCurrentOwner(key)))
}

function isVisible(names: readonly string[], key: ListedKey): boolean {
  return names.some((name) => name === key.owner || key.sharedWith.includes(name) || isPublic(key))
}

function isPublic({ attributes }: ListedKey): boolean {
  return attributes['class'] === 'public-key'
}

/** Tells whether a key still belongs to its user, who may have been created again under another ID. */
function hasOwner({ hsm }: PlacedHsm, key: ListedKey): boolean {
  return hsm.withCurrentOwner(key).owner === key.owner
}

/** Tells whether a key's owner exists, but can't use it, since that user has another ID now. */
export function isOrphaned(placed: PlacedHsm, key: ListedKey): boolean {
  return !isPublic(key) && !hasOwner(placed, key) && Boolean(placed.hsm.findByName(key.owner ?? ''))
}

/** Tells whether two different keys have the same class and label. */
export function isTwin(a: ListedKey, b: ListedKey): boolean {
  return a.reference !== b.reference && nameOf(a) === nameOf(b)
}

function hasRefusal(world: World, { region, clusterId }: PlacedHsm, name: string): boolean {
  return Boolean(world.state(region)?.clusters[clusterId]?.users[`CU:${name}`]?.refused.length)
}

function isDestination({ to = [] }: StartedCommand, region: string): boolean {
  return to.length === 0 || to.some((destination) => destination === region)
}

function nameOf({ attributes }: ListedKey): string {
  return `${attributes['class']} "${attributes['label']}"`
}
