import { type Listing, withoutDeleted } from '../../src/clusters/cluster.js'
import type { ClusterId, EniIp, HsmId, RegionName } from '../../src/common/ids.js'

/** The number of failed logins that locks a user. */
export const LOCKS_AT = 5

/** The names of the first admin and the second. */
export const ADMINS = ['admin', 'admin2']

/** One user on one HSM. */
export interface Account {
  id: number
  password: string
  failures: number
  mfa: boolean
  /** The rotation that set the password; null if it was there before, or set by hand. */
  setBy: string | null
}

export class Hsm {
  state: 'ACTIVE' | 'CREATE_IN_PROGRESS' | 'DEGRADED' | 'DELETED' = 'ACTIVE'
  /** `unreachable` refuses connections; `silent` accepts them and never answers. */
  network: 'up' | 'silent' | 'unreachable' = 'up'
  /** Whether AWS lists an unrelated cluster at its address. */
  hasSharedAddress = false
  /** It reports success for a password change, but keeps the old password. */
  ignoresChanges = false
  /** If it started an emptied cluster: the HSM whose users the backups have passed on to it. */
  ancestor: Hsm | null = null
  /**
   * The user that each client is logged in as. A client is an application or a session of lockstep.
   */
  readonly logins = new Map<'application' | object, string>()

  constructor(
    readonly id: HsmId,
    readonly cluster: Cluster,
    public address: EniIp,
    /** By user name. */
    readonly accounts: Map<string, Account>,
  ) {}

  get answers(): boolean {
    return this.state === 'ACTIVE' && this.network === 'up'
  }

  account(user = 'app'): Account {
    const account = this.accounts.get(user)
    if (account === undefined) throw new Error(`${this.id} has no user ${user}`)
    return account
  }

  setByHand(password: string, user = 'app'): void {
    this.accounts.set(user, { ...this.account(user), password, failures: 0, setBy: null })
  }
}

export class Cluster {
  /** Deleted ones too. */
  readonly all: Hsm[] = []
  /** Whether AWS's API answers in its Region. */
  listed = true
  /** Whether `--before-change` has run for it, and `--after-change` hasn't since. */
  isStopped = false
  /** Whether the settings list it as cold. */
  mayBeCold = false
  /** Whether the settings list it at all. */
  isInFamily = true
  /** The HSM that was backed up when the cluster was emptied. */
  #last: Hsm | null = null
  /** How many admins must approve a change. */
  quorum = 0
  /** By label: the owner of each key, then the users that it's shared with. */
  readonly keys = new Map<string, readonly string[]>()

  constructor(
    readonly id: ClusterId,
    readonly region: RegionName,
    /** The users before any rotation. */
    readonly backup: ReadonlyMap<string, Account>,
  ) {}

  get hsms(): Hsm[] {
    return this.all.filter(({ state }) => state !== 'DELETED')
  }

  get isCold(): boolean {
    return this.mayBeCold && this.hsms.length === 0
  }

  /** Adds an HSM with the users of a sibling, or of the backup. */
  add(from: 'sibling' | 'backup' = 'sibling'): Hsm {
    return this.#addWith((from === 'sibling' && this.hsms[0]?.accounts) || this.backup)
  }

  /** Deletes all HSMs, which makes a backup. */
  empty(): void {
    this.#last = this.hsms.at(-1) ?? this.#last
    for (const hsm of this.all) hsm.state = 'DELETED'
  }

  /** Adds an HSM with the users of that backup. */
  start(): Hsm {
    const hsm = this.#addWith(this.#last?.accounts ?? this.backup)
    hsm.ancestor = this.#last?.ancestor ?? this.#last
    return hsm
  }

  #addWith(accounts: ReadonlyMap<string, Account>): Hsm {
    const name = `${this.id.at(-1)}${this.all.length + 1}`
    const address = `10.0.${name.charCodeAt(0)}.${this.all.length + 1}` as EniIp
    const copies = new Map([...accounts].map(([user, account]) => [user, { ...account }]))
    const hsm = new Hsm(`hsm-${name}` as HsmId, this, address, copies)
    this.all.push(hsm)
    return hsm
  }

  /** Neither the API nor the HSMs answer. */
  loseRegion(): void {
    this.listed = false
    for (const hsm of this.all) hsm.network = 'silent'
  }

  /** The API and all HSMs answer again. */
  recover(): void {
    this.listed = true
    for (const hsm of this.all) hsm.network = 'up'
  }

  listing(): Listing {
    const hsms = this.all.map(({ id, state, address }, index) => ({
      hsmId: id,
      // AWS goes on listing a deleted HSM, in either state.
      state: state === 'DELETED' && index % 2 === 0 ? 'DELETE_IN_PROGRESS' : state,
      eniIp: state === 'CREATE_IN_PROGRESS' ? null : address,
      eniIpV6: null,
      hsmType: null,
      availabilityZone: null,
    }))
    return {
      kind: 'listed',
      state: hsms.some(({ state }) => state === 'DEGRADED') ? 'DEGRADED' : 'ACTIVE',
      ...withoutDeleted(hsms),
    }
  }
}

/** Of `cluster-a`, `cluster-b`, and so on. */
export const REGIONS = ['us-east-1', 'eu-west-1', 'ap-southeast-2', 'sa-east-1', 'ca-central-1']

/**
 * Makes clones `cluster-a`, `cluster-b`, … with HSMs `hsm-a1`, `hsm-a2`, …, each in a Region of its
 * own. The users have the password `old`, and `admin` has `admin`.
 */
export const makeClusters = (
  sizes: readonly number[],
  users: readonly string[],
  mfa: readonly string[],
): Cluster[] => {
  const accountOf = (user: string, index: number): [string, Account] => [
    user,
    {
      id: index + 1,
      password: user === 'admin' ? 'admin' : 'old',
      failures: 0,
      mfa: mfa.includes(user),
      setBy: null,
    },
  ]
  const backup = new Map(['admin', ...users].map(accountOf))
  return sizes.map((size, index) => {
    const cluster = new Cluster(
      `cluster-${'abcde'[index]}` as ClusterId,
      REGIONS[index] as RegionName,
      backup,
    )
    while (cluster.all.length < size) cluster.add('backup')
    return cluster
  })
}
