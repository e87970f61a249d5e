import type { ClusterId, HsmId, RegionName } from '../../src/core/ids.js'
import type { Secret } from '../../src/core/text/secret.js'
import type { CloudHsmState, ReportedBackup } from '../../src/simulator/aws/cloudhsm.js'
import type { Fleet, FleetCluster, FleetHsm } from '../../src/simulator/fleet/fleet.js'
import { SimulatedHsm } from '../../src/simulator/hsm/hsm.js'
import { createKey } from '../../src/simulator/hsm/key.js'
import { hashPassword, hasPassword } from '../../src/simulator/hsm/user.js'
import { HsmFactory } from '../../src/simulator/server/hsm-factory.js'
import { USER } from './layout.js'
import { BEGINNING } from './virtual-time.js'

/** One of the simulator's HSMs, with its cluster, Region and address. */
export interface PlacedHsm {
  readonly hsmId: HsmId
  readonly clusterId: ClusterId
  readonly region: RegionName
  readonly address: string
  readonly hsm: SimulatedHsm
  zone: string
  /** The state that AWS lists. Only an ACTIVE HSM accepts connections. */
  state: string
  isReachable: boolean
}

const DAY_SECONDS = 86_400

/**
 * The fleet's HSMs and backups, which a test can inspect and change directly. A `place` is a
 * Region, a cluster's ID or an HSM's ID. If it's left out, a method applies to all HSMs.
 */
export class Hsms implements CloudHsmState {
  all: readonly PlacedHsm[] = []
  /** The backups of all Regions, which are a day old when the world begins. */
  allBackups: readonly ReportedBackup[]
  /** The state that AWS lists for a cluster, if it differs from the fleet's. */
  readonly clusterStates = new Map<string, string>()
  readonly #factory: HsmFactory
  #created = 0
  /** The HSM that each cluster had last before `goCold`, which stands for its backup. */
  readonly #backedUp = new Map<string, SimulatedHsm>()

  constructor(readonly fleet: Fleet) {
    this.#factory = new HsmFactory(fleet, '')
    for (const cluster of fleet.clusters) for (const hsm of cluster.hsms) this.#create(cluster, hsm)
    const createdAt = BEGINNING / 1000 - DAY_SECONDS
    this.allBackups = fleet.backups.map(({ copy, ...backup }) => {
      return {
        ...backup,
        state: 'READY',
        createdAt,
        copy: copy && { ...copy, copiedAt: createdAt },
      }
    })
  }

  /** Returns the HSMs of a place. */
  in(place?: string): readonly PlacedHsm[] {
    if (place === undefined) return this.all
    return this.all.filter((hsm) =>
      [hsm.region, hsm.clusterId, hsm.hsmId].some((id) => id === place),
    )
  }

  /**
   * Tells whether a place has HSMs, and all would accept this login. It doesn't count as a login.
   */
  accept(name: string, password: Secret, place?: string): boolean {
    const users = this.in(place).map(({ hsm }) => hsm.findByName(name))
    return (
      users.length > 0 &&
      users.every((user) => user?.locked === false && hasPassword(user, password.reveal()))
    )
  }

  /** Changes a password by hand, which also unlocks the user. */
  setPassword(name: string, password: Secret, place?: string): void {
    const changed = { password: hashPassword(password.reveal()), failures: 0, locked: false }
    for (const { hsm } of this.in(place)) Object.assign(hsm.findByName(name) ?? {}, changed)
  }

  /** Locks a user, as applications with a wrong password do. */
  lock(name: string, place?: string): void {
    const locked = { failures: this.fleet.lockoutLimit, locked: true }
    for (const { hsm } of this.in(place)) Object.assign(hsm.findByName(name) ?? {}, locked)
  }

  /** Deletes a user by hand. */
  deleteUser(name: string, place?: string): void {
    for (const { hsm } of this.in(place)) {
      const user = hsm.findByName(name)
      if (user !== undefined) hsm.remove(user)
    }
  }

  /** Shares every key of a place with these users, and with no others. */
  shareKeys(names: readonly string[], place?: string): void {
    for (const { hsm } of this.in(place)) {
      for (const [reference, key] of hsm.keys)
        hsm.keys.set(reference, { ...key, sharedWith: names.filter((name) => name !== key.owner) })
    }
  }

  /** Changes attributes of every key of a place, as `key set-attribute` does. */
  setAttributes(changes: Record<string, string | boolean>, place?: string): void {
    for (const { hsm } of this.in(place))
      for (const [reference, key] of hsm.keys)
        hsm.keys.set(reference, { ...key, attributes: { ...key.attributes, ...changes } })
  }

  /**
   * Makes an AES key, or both halves of a pair, on every HSM of a place, as an application does.
   */
  makeKey(
    place: string,
    label: string,
    { owner = USER, isPair = false, seed = label, sharedWith = [] as string[] } = {},
  ): void {
    const classes = isPair ? (['private-key', 'public-key'] as const) : (['secret-key'] as const)
    const keys = classes.map((keyClass) =>
      createKey(keyClass, {
        label,
        seed,
        owner,
        sharedWith: keyClass === 'public-key' ? [] : sharedWith,
      }),
    )
    for (const { hsm } of this.in(place)) for (const key of keys) hsm.keys.set(key.reference, key)
  }

  /** Deletes the keys with a label from every HSM of a place, as their owner does. */
  deleteKey(label: string, place?: string): void {
    for (const { hsm } of this.in(place))
      for (const { reference, attributes } of hsm.keys.values())
        if (attributes['label'] === label) hsm.keys.delete(reference)
  }

  /** Returns the labels of the keys that every HSM of a place has, sorted. A pair has two. */
  labelsIn(place: string): string[] {
    const hsms = this.in(place).map(({ hsm }) => hsm)
    return [...(hsms[0]?.keys.values() ?? [])]
      .filter(({ reference }) => hsms.every(({ keys }) => keys.has(reference)))
      .map(({ attributes }) => String(attributes['label']))
      .sort()
  }

  /** Tells whether a user owns or shares a private or secret key on any HSM of a place. */
  hasKey(name: string, place: string): boolean {
    const keys = this.in(place).flatMap(({ hsm }) =>
      [...hsm.keys.values()].map((key) => hsm.withCurrentOwner(key)),
    )
    return keys
      .filter(({ attributes }) => attributes['class'] !== 'public-key')
      .some(({ owner, sharedWith }) => owner === name || sharedWith.includes(name))
  }

  /** Cuts the route to a place's HSMs, or restores it. */
  setReachable(place: string, isReachable: boolean): void {
    for (const hsm of this.in(place)) hsm.isReachable = isReachable
  }

  /** Adds a copy of a cluster's first HSM. A cold cluster starts as `goCold` has left it, or else as it began. */
  add(clusterId: string, state = 'ACTIVE'): PlacedHsm {
    const cluster = this.fleet.clusters.find((listed) => listed.clusterId === clusterId)
    if (cluster === undefined) throw new Error(`the world has no ${clusterId}`)
    const [sibling] = this.in(clusterId)
    const added = this.#create(cluster, { ...cluster, hsmId: '', eniIp: null, state })
    const backup = sibling ? undefined : this.#backedUp.get(clusterId)
    if (backup) {
      added.hsm.replaceUsers(backup.users)
      added.hsm.keys = new Map(backup.keys)
    }
    if (sibling === undefined) return added
    if (this.fleet.switches.addedHsmUsers === 'sibling') added.hsm.replaceUsers(sibling.hsm.users)
    // AWS synchronizes the keys of a cluster, whichever users the new HSM has.
    added.hsm.keys = new Map(sibling.hsm.keys)
    return added
  }

  /** Replaces all HSMs with copies of those of another world, which must have the same layout. */
  copyFrom(other: Hsms): void {
    this.all = other.all.map((placed) => {
      const { maskingKey, rules, users, hsmType, keys, conditions } = placed.hsm
      const hsm = new SimulatedHsm(maskingKey, rules, users, hsmType)
      hsm.keys = new Map(keys)
      Object.assign(hsm.conditions, structuredClone(conditions))
      return { ...placed, hsm }
    })
    for (const [clusterId, state] of other.clusterStates) this.clusterStates.set(clusterId, state)
  }

  /**
   * Deletes a cluster's HSMs, for which AWS makes a backup.
   * @param now milliseconds since 1970
   */
  goCold(clusterId: string, now: number): void {
    const [first] = this.in(clusterId)
    const template = this.allBackups.find(({ region }) => region === first?.region)
    if (!first || !template) throw new Error(`${clusterId} isn't a started clone`)
    this.#backedUp.set(clusterId, first.hsm)
    const backupId = `backup-${String(this.allBackups.length).padStart(11, 'z')}`
    const backup = { ...template, backupId, clusterId, createdAt: now / 1000, copy: null }
    this.allBackups = [...this.allBackups, backup]
    this.remove(clusterId)
  }

  /** Deletes a place's HSMs. */
  remove(place: string): void {
    const removed = this.in(place)
    this.setReachable(place, false)
    this.all = this.all.filter((hsm) => !removed.includes(hsm))
  }

  /** Returns the clusters with their present HSMs, for `DescribeClusters`. */
  clusters(): ReturnType<CloudHsmState['clusters']> {
    return this.fleet.clusters.map((cluster) => ({
      ...cluster,
      state: this.clusterStates.get(cluster.clusterId) ?? cluster.state,
      hsmTypeRollbackExpiration: null,
      hsms: this.in(cluster.clusterId).map(({ hsmId, zone, address, hsm, state }) => {
        return { hsmId, state, zone, ipv4: address, ipv6: null, hsmType: hsm.hsmType }
      }),
    }))
  }

  /** Returns the backups, for `DescribeBackups`. */
  backups(): readonly ReportedBackup[] {
    return this.allBackups
  }

  /**
   * Creates an HSM, and adds it to `all`. Its ID repeats its cluster's letter, and ends with a
   * letter of its own.
   */
  #create(cluster: FleetCluster, fleetHsm: FleetHsm): PlacedHsm {
    const letter = String.fromCharCode('a'.charCodeAt(0) + this.#created)
    this.#created += 1
    const created = {
      hsmId: `hsm-${cluster.clusterId.slice(-10)}${letter}` as HsmId,
      clusterId: cluster.clusterId as ClusterId,
      region: cluster.region as RegionName,
      address: fleetHsm.eniIp ?? `10.0.0.${this.#created}`,
      hsm: this.#factory.create(cluster, fleetHsm),
      zone: `${cluster.region}a`,
      state: fleetHsm.state,
      isReachable: true,
    }
    this.all = [...this.all, created]
    return created
  }
}
