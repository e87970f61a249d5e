import type { FamilyCheck } from '../../src/check/verdict.js'
import type { UtilityName } from '../../src/clusters/choose-utility.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { Answer } from '../../src/hsm/hsm-client.js'
import type { Ending, PendingRecord } from '../../src/rotation/record/pending-record.js'
import type { Label, Labels, Store, Version } from '../../src/store/store.js'
import { FOREIGN } from '../helpers/mutations.js'
import { MemoryStore } from '../helpers/stores.js'
import { type Cluster, type Hsm, makeClusters } from './fleet.js'
import { Machine } from './machine.js'
import { nameOf, secretOf } from './passwords.js'
import { type Call, type Fault, MOVES_LABEL, matcher, type Process } from './process.js'
import { Replicas } from './replicas.js'
import { RESPONSE_TIMEOUT_MS } from './session.js'
import { BEGINNING, VirtualTime } from './virtual-time.js'

export interface Setup {
  /** Default: `cloudhsm-cli`. */
  readonly utility?: UtilityName
  /** How many HSMs each cluster has. Default: 2 and 1. */
  readonly clusters?: readonly number[]
  /** The settings list the last cluster as cold. This says how it begins. */
  readonly cold?: 'empty' | 'running'
  /** Crypto users, which all get rotated. Default: `app`. */
  readonly users?: readonly string[]
  /**
   * The store's current password of every user, or null for an empty store. Default: `old`, which
   * the HSMs have.
   */
  readonly stored?: string | null
  /** The settings have the second admin `admin2`, which no HSM has yet, and an empty store for both. */
  readonly admins?: boolean
  /** The two users alternate in one secret. */
  readonly alternate?: boolean
  /** The store has a replica in every Region. */
  readonly replicas?: boolean
  /** How many admins must approve a change. */
  readonly quorum?: number
  /** The users who have MFA, and a signer for it. */
  readonly mfa?: readonly string[]
}

/** Is notified of everything, as it happens. */
export interface Observer {
  sent(call: Call): void
  /** `hsms` are those that a command reached. */
  tookEffect(call: Call, hsms: readonly Hsm[]): void
  /** A process asks the replicas of a secret what they serve. */
  readsBack?(process: Process, secret: UserKey): void
  /** A failover says which Regions are ready, before its wait. */
  checkedEarly?(process: Process, check: FamilyCheck): void
  /** A process begins to wait for a silent target or Region. */
  waits(process: Process, silent: string): void
}

interface Trigger {
  readonly matches: (call: Call) => boolean
  readonly action: Fault | (() => void)
  skip: number
  times: number
}

/**
 * Clusters, AWS, a store and two machines, in memory and in virtual time. The real engine runs in
 * it:
 *
 *     const world = new World({ clusters: [2, 1] })
 *     world.at('setPassword cluster-b', 'kill-before')
 *     await world.A.run('start')
 *     expect(world.passwords()).toEqual({ a1: 'new', a2: 'new', b1: 'old' })
 *     expect((await world.B.run('rollback')).outcome).toBe('rolled-back')
 */
export class World {
  readonly time = new VirtualTime()
  readonly store = new MemoryStore()
  readonly adminStore: MemoryStore | null
  readonly A = new Machine(this, 'A')
  readonly B = new Machine(this, 'B')
  readonly utility: UtilityName
  readonly clusters: readonly Cluster[]
  /**
   * `cluster-e` isn't the family's, but has the same admin. Like all, it has the user `evil`, which
   * isn't either.
   */
  readonly outsider: Cluster
  readonly users: readonly string[]
  readonly userKeys: readonly UserKey[]
  readonly alternates: boolean
  readonly replicas: Replicas | null
  readonly processes: Process[] = []
  /** The last rotation whose record was in the store. */
  rotationId: string | null = null
  /** How often a label has moved. */
  storeVersion = 0

  /** What the operator gives lockstep as the admin's password. */
  adminPassword = 'admin'
  /** What the operator answers to a question; null without a terminal. */
  answer: '--yes' | boolean | null = '--yes'
  approvers = ['alice', 'bob']
  mfaSigners: readonly string[]
  /** What `syncUser` does with a user that exists. AWS doesn't document it. */
  syncUser: 'overwrites' | 'refuses' | 'ignores' = 'overwrites'
  /**
   * How the utility words a refusal. By default it gives the true reason, and none for a partial
   * write.
   */
  wording: (answer: Answer, isPartial: boolean) => Answer = (answer) => answer
  /** How many milliseconds the next command to an HSM takes. */
  latency = (): number => 100
  /** How long a late command takes, in milliseconds. */
  lateness = (): number => RESPONSE_TIMEOUT_MS - 1
  /** The timeout that the next runs write into their records. */
  responseTimeoutMs = RESPONSE_TIMEOUT_MS
  observer: Observer | null = null
  /** The Regions that have a replica of the store, and no cluster. */
  otherRegions: readonly string[] = []
  /** What the store's replicas answer. */
  readBack: NonNullable<Store['readBack']> = async (...question) =>
    this.replicas?.readBack(...question) ?? []

  readonly log: (Call | { readonly at: number; readonly text: string })[] = []
  #triggers: Trigger[] = []
  #uuids = 0
  #generated = 0

  constructor({
    utility,
    clusters = [2, 1],
    cold,
    admins = false,
    users = ['app'],
    stored = 'old',
    alternate = false,
    replicas = false,
    quorum = 0,
    mfa = [],
  }: Setup = {}) {
    this.utility = utility ?? 'cloudhsm-cli'
    const sizes = [0, 1, 2, 3].map((index) => clusters[index] ?? 0)
    const all = makeClusters([...sizes, 1], [...users, FOREIGN], mfa)
    this.clusters = all.slice(0, clusters.length)
    this.outsider = all[4] as Cluster
    for (const cluster of this.clusters) cluster.quorum = quorum
    const last = this.clusters.at(-1) as Cluster
    last.mayBeCold = cold !== undefined
    if (cold === 'empty') last.empty()
    this.adminStore = admins ? new MemoryStore() : null
    this.users = users
    this.userKeys = users.map((user) => `CU:${user}` as UserKey)
    this.mfaSigners = mfa
    this.alternates = alternate
    this.replicas = replicas ? new Replicas(this.store) : null
    for (const user of stored === null ? [] : this.secrets) {
      const [password, createdAt] = [secretOf(stored ?? ''), this.time.now().toISOString()]
      const version = {
        versionId: this.uuid(),
        password,
        rotationId: null,
        clusters: [],
        createdAt,
      }
      void this.store.put(user, 'current', version, null)
    }
  }

  /**
   * Sets a fault, or a change of the world, for a later call of a port.
   * @param words all of them must describe the call: `login hsm-b1 app`, `store.put pending`,
   *   `journal.append answer`
   * @param options `nth` is the first matching call that it concerns, from 1; `times` may be
   *   `Infinity`
   */
  at(words: string, action: Fault | (() => void), { nth = 1, times = 1 } = {}): void {
    this.#triggers.push({ matches: matcher(words), action, skip: nth - 1, times })
  }

  clearFaults(): void {
    this.#triggers = []
  }

  /** The HSMs that aren't deleted. */
  get hsms(): Hsm[] {
    return this.clusters.flatMap((cluster) => cluster.hsms)
  }

  /** @param id `hsm-a1` or `a1` */
  hsm(id: string): Hsm {
    const name = id.replace('hsm-', '')
    return this.cluster(name[0] ?? '?').all[Number(name.slice(1)) - 1] ?? missing(id)
  }

  /** @param id `cluster-a` or `a` */
  cluster(id: string): Cluster {
    if (id.endsWith('-e') || id === 'e') return this.outsider
    return this.clusters['abcd'.indexOf(id.at(-1) ?? '?')] ?? missing(id)
  }

  /** What each HSM has, for example `{ a1: 'new', b1: 'old' }`. */
  passwords(user = 'app'): Record<string, string> {
    return Object.fromEntries(
      this.hsms.map((hsm) => [hsm.id.slice(4), hsm.accounts.get(user)?.password ?? 'missing']),
    )
  }

  /** The users that have a secret. */
  get secrets(): readonly UserKey[] {
    return this.alternates ? this.userKeys.slice(0, 1) : this.userKeys
  }

  /** The secret that has a user's passwords. */
  secretOf(user: string): UserKey {
    return `CU:${this.alternates ? this.users[0] : user}` as UserKey
  }

  /** For each secret, the user of its current version. */
  get inUse(): readonly string[] {
    return this.secrets.map((secret) => ownerOf(secret, this.store.labels(secret).current))
  }

  /** For each secret, what the applications of a Region log in with. */
  loginsIn(region: string): readonly { user: string; password: string | null }[] {
    return this.secrets.map((secret) => {
      const labels = this.replicas?.labelsIn(region, secret) ?? this.store.labels(secret)
      const version = labels.claim ?? labels.current
      const password = version?.password ? nameOf(version.password) : null
      return { user: ownerOf(secret, version), password }
    })
  }

  /** Of a secret that two users share, only this user's versions. */
  labels(user = 'app'): Labels {
    const secret = this.secretOf(user)
    const labels = this.store.labels(secret)
    if (!this.alternates) return labels
    const own = (version: Version | null) => (ownerOf(secret, version) === user ? version : null)
    const claim = own(labels.claim ?? null)
    return {
      pending: own(labels.pending),
      current: own(labels.current),
      previous: own(labels.previous),
      ...(claim && { claim }),
    }
  }

  /**
   * The passwords in the store, for example `{ pending: null, current: 'new', previous: 'old' }`.
   */
  stored(user = 'app'): Record<Label, string | null> {
    const labels = this.labels(user)
    const password = (label: Label) =>
      labels[label]?.password ? nameOf(labels[label].password) : null
    return {
      pending: password('pending'),
      current: password('current'),
      previous: password('previous'),
    }
  }

  /** The passwords that the store keeps for one cluster, apart from its labels. */
  kept(cluster: string, user = 'app'): readonly (string | null)[] {
    const rows = this.store.document.entries.flatMap(([, { state }]) => state?.kept ?? [])
    const row = rows.find(
      (row) => row.clusterId === this.cluster(cluster).id && row.user === `CU:${user}`,
    )
    return row?.passwords.map((password) => password && nameOf(password)) ?? []
  }

  /** The Regions that a note in the store calls lost. */
  get lost(): readonly string[] {
    const noted = this.secrets.flatMap(
      (secret) => this.store.document.get(secret).state?.note?.lost ?? [],
    )
    return this.clusters.map(({ region }) => region).filter((region) => noted.includes(region))
  }

  /** The record in the store, also if it only awaits its removal. */
  get storedRecord(): PendingRecord | null {
    const { pending } = this.store.labels(this.userKeys[0] as UserKey)
    return (pending?.record ?? null) as PendingRecord | null
  }

  /** The record of the rotation that is open. */
  get record(): PendingRecord | null {
    const record = this.storedRecord
    const ending = this.store.document.get(this.userKeys[0] as UserKey).state
      ?.ending as Ending | null
    const { rotationId, direction } = ending?.record ?? {}
    const isSame = rotationId === record?.rotationId && direction === record?.direction
    return isSame && record?.finishing ? null : record
  }

  /** Another tool writes a password over lockstep's, in the secret that has this user's. */
  overwrite(password: string, user = 'app'): void {
    const secret = this.secretOf(user)
    const { current } = this.store.labels(secret)
    if (!current?.password || nameOf(current.password) === password) return
    this.store.claim(secret, {
      versionId: this.uuid(),
      password: secretOf(password),
      rotationId: null,
      clusters: [],
      createdAt: this.time.now().toISOString(),
      ...(current.user && { user: current.user }),
    })
  }

  /** As in Secrets Manager: a secret has room for 100 versions in a day. */
  fullUntil(user: UserKey, versions: number): string | null {
    const adds = (entry: Call) => ADDS_VERSION.includes(entry.name) && entry.result === 'done'
    const added = this.processes.flatMap(({ calls }) =>
      calls.filter((call) => adds(call) && call.user === user.slice(3)),
    )
    const lastToGo = added
      .map(({ at }) => at + DAY_MS)
      .sort()
      .at(versions - 101)
    return lastToGo === undefined || lastToGo <= this.time.ms
      ? null
      : new Date(lastToGo).toISOString()
  }

  note(text: string): void {
    this.log.push({ at: this.time.ms, text })
  }

  /** A readable log. It omits calls that change nothing, unless they had a fault. */
  trace(): string {
    const lines = this.log.flatMap((entry) => {
      const time = ((entry.at - BEGINNING) / 1000).toFixed(1).padStart(7)
      if ('text' in entry) return `${time} ${entry.text}`
      const { process, name, target, user, password, detail, fault, result } = entry
      if (fault === undefined && UNTRACED.test(name)) return []
      const words = [
        name,
        target?.id,
        user,
        password,
        detail,
        entry.regions?.join(),
        fault && `[${fault}]`,
        result && `-> ${result}`,
      ]
      return `${time}   ${process.machine.name}${process.pid} ${words.filter(Boolean).join(' ')}`
    })
    return lines.join('\n')
  }

  uuid(): string {
    this.#uuids += 1
    const digits = this.#uuids.toString(16).padStart(4, '0')
    return `${[...digits].reverse().join('')}0000-0000-4000-8000-00000000${digits}`
  }

  generatePassword(): string {
    this.#generated += 1
    return this.#generated === 1 ? 'new' : `new${this.#generated}`
  }

  /** Makes the changes that are set for this call, and returns its fault. */
  faultAt(call: Call): Fault | undefined {
    let fault: Fault | undefined
    for (const trigger of this.#triggers) {
      if (trigger.times === 0 || !trigger.matches(call) || trigger.skip-- > 0) continue
      trigger.times -= 1
      if (typeof trigger.action === 'function') trigger.action()
      else fault = trigger.action
    }
    this.log.push(call)
    return fault
  }

  tookEffect(call: Call, result: string, hsms: readonly Hsm[] = []): void {
    call.result = result
    if (result === 'done' && MOVES_LABEL.includes(call.name)) {
      this.storeVersion += 1
      this.rotationId = this.record?.rotationId ?? this.rotationId
    }
    this.observer?.tookEffect(call, hsms)
  }
}

const ADDS_VERSION = ['store.put', 'store.state']
const DAY_MS = 24 * 3_600_000
const UNTRACED =
  /^(journal|failedLogins|lock|store\.(read|find|check|copy)|quorum|logout|listUsers)/

const ownerOf = (secret: UserKey, version: Version | null): string =>
  (version?.user ?? secret).slice(3)

const missing = (id: string): never => {
  throw new Error(`the world has no ${id}`)
}
