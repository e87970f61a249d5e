import { randomUUID } from 'node:crypto'
import pLimit from 'p-limit'
import { accessOf, idIn } from '../../aws/access.js'
import type { AwsContext } from '../../aws/context.js'
import { connectTo } from '../../aws/secrets-manager.js'
import { type Clock, systemClock } from '../../common/clock.js'
import { LockstepError } from '../../common/errors.js'
import { readUserRef, type UserKey, userName } from '../../common/hsm-user.js'
import type { RegionName } from '../../common/ids.js'
import type { StoreName, StoreNotice } from '../../common/problems/store.js'
import type { Secret } from '../../common/secret.js'
import type { Where } from '../../hsm/target.js'
import { notedPrimary } from '../sightings.js'
import type { Copy, Labels, SecretState, Store, Version, Wanted } from '../store.js'
import { idFor } from '../store-form.js'
import { Authority } from './authority.js'
import { AwsSecret, type Connection } from './aws-secret.js'
import { CHECKPOINTS_VARIABLE, formatCheckpoints } from './checkpoints.js'
import { type Connect, RegionalSecret } from './regional-secret.js'
import { CopyReader } from './replicas.js'
import {
  alignedCurrent,
  keyWarnings,
  refuseForeignPending,
  refuseLargeState,
  refuseLargeValue,
  refuseOtherTools,
  refuseReplicas,
} from './secret-checks.js'
import { replaceLogin, type SecretLogin } from './secret-text.js'
import {
  formatState,
  formatValue,
  loginOf,
  type SecretValue,
  stateIn,
  type Template,
} from './secret-value.js'
import { isOtherUser, readSnapshot, readValues, type Snapshot, usersOf } from './snapshot.js'

export interface SecretsOptions extends Omit<Connection, 'clock' | 'fallback' | 'watch'> {
  /** Reaches the secret's replicas. */
  readonly aws: AwsContext
  readonly family: string | null
  readonly users: readonly UserKey[]
  /** The users share the secret of the first. */
  readonly alternate?: boolean | undefined
  /** What follows the ID in the store's setting. */
  readonly suffix?: string
  readonly clock?: Clock
  /** Makes the clients for other Regions, for a caller whose `client` isn't the SDK's own. */
  readonly clientIn?: (region: string) => Connection['client']
  /** By a secret's name, the Region to read it in, even if that copy has a rival. */
  readonly readsIn?: ReadonlyMap<string, RegionName> | undefined
  /** Says how to wait for a primary in the Region of this connection. */
  readonly waitFor?: (primary: Connection) => Pick<Connection, 'fallback' | 'watch'>
  /** The caller reports a claim itself, and needs no warning. */
  readonly reportsClaims?: boolean
}

const USERS_AT_ONCE = 12

/** What a record and a state may grow by until their rotation has ended. */
const SPARE_BYTES = 8192

/**
 * One secret in AWS Secrets Manager for each user, or for two that alternate. The secrets must
 * exist.
 * @throws {LockstepError} `STORE_MALFORMED_NAME`
 */
export const secretsManagerStore = (id: string, options: SecretsOptions): Store => {
  const { family, users, clock = systemClock } = options
  if (family === null && id.includes('{family}')) {
    throw new LockstepError({ code: 'STORE_MALFORMED_NAME', reason: 'no-family' })
  }
  const sharing = options.alternate ? users : []
  if (users.length > 1 && sharing.length === 0 && !id.includes('{user}')) {
    throw new LockstepError({
      code: 'STORE_MALFORMED_NAME',
      reason: 'no-user',
      id,
      userCount: users.length,
    })
  }
  const ofFamily = id.replaceAll('{family}', family ?? '')
  const name = sharing[0] === undefined ? ofFamily : idFor(ofFamily, sharing[0])
  return new SecretsManagerStore(name, sharing, { ...options, clock })
}

class SecretsManagerStore implements Store {
  /** By the ID that the settings give a secret. */
  readonly #opening = new Map<string, Promise<Authority>>()
  /** The primaries that were found, by the same ID. */
  readonly #secrets = new Map<string, AwsSecret>()
  /** Both are by Region. */
  readonly #connections = new Map<string, Promise<Connection>>()
  readonly #primaries = new Map<string, Connection>()
  readonly #limit = pLimit(USERS_AT_ONCE)
  /** The guard reads while changes wait for it. */
  readonly #readLimit = pLimit(USERS_AT_ONCE)
  /** What the caller was warned of: the IDs of claims, and the notices about keys as JSON. */
  readonly #warnedOf = new Set<string>()
  readonly #copies: CopyReader
  #guard = async () => {}
  #skipped: readonly string[] = []

  constructor(
    private readonly id: string,
    private readonly sharing: readonly UserKey[],
    private readonly connection: Connection & SecretsOptions,
  ) {
    this.#copies = new CopyReader(connection.aws, this.#connect, sharing)
  }

  /** Names Region and account once AWS has answered. */
  get description(): string {
    const [first] = this.#secrets.values()
    return `secretsmanager:${this.#nameOf(first).arn}`
  }

  /**
   * Without `checkPermissions`, a missing permission shows at the first write, before any HSM is
   * changed.
   */
  async checkWritable(users: readonly UserKey[]): Promise<void> {
    const snapshots = await this.#readAll(users)
    const secrets = snapshots.map(({ secret }) => secret)
    refuseReplicas(secrets, this.#nameOf(secrets[0]))
    snapshots.forEach(refuseOtherTools)
    await this.#limit.map(users, async (user) => (await this.#open(user)).refuseRivals())
  }

  copiesOf(user: string): RegionalSecret {
    const { aws, region, clusterRegions = [] } = this.connection
    // lockstep's policy doesn't cover a Region that is only searched for clones.
    const regions = new Set([region, ...(clusterRegions.length > 0 ? clusterRegions : aws.regions)])
    const id = idFor(this.id, user)
    return new RegionalSecret(id, [...regions] as RegionName[], userName(user), aws, this.#connect)
  }

  async requireAuthority(user: UserKey, where: Where): Promise<void> {
    await (await this.#open(user)).requireIn(where)
  }

  async checkPermissions(users: readonly UserKey[]): Promise<void> {
    await Promise.all(
      users.map((user) => this.#with(user, ({ secret }) => secret.checkPermissions())),
    )
  }

  async checkPending(users: readonly UserKey[]): Promise<void> {
    for (const snapshot of await this.#readAll(users)) refuseForeignPending(snapshot)
  }

  async warnings(
    users: readonly UserKey[],
    regions: readonly string[],
    typed?: ReadonlyMap<UserKey, Secret>,
  ): Promise<readonly StoreNotice[]> {
    const snapshots = await this.#readAll(users)
    const aboutReplicas = await Promise.all(
      snapshots.map(({ secret }) => this.#copies.warnings(secret, regions)),
    )
    const aboutKeys = snapshots.flatMap((snapshot) => keyWarnings(snapshot, typed))
    for (const notice of aboutKeys) this.#warnedOf.add(JSON.stringify(notice))
    return [...aboutKeys, ...aboutReplicas.flat()]
  }

  hookVariables(): Readonly<Record<string, string>> {
    const checkpoints = [...this.#secrets.values()]
      .map(({ checkpoint }) => checkpoint)
      .filter((checkpoint) => checkpoint !== null)
    return { [CHECKPOINTS_VARIABLE]: formatCheckpoints(checkpoints) }
  }

  skipRegions(regions: readonly string[]): void {
    this.#skipped = regions
  }

  guardWrites(guard: () => Promise<void>): void {
    this.#guard = guard
  }

  forgetReads(): void {
    for (const secret of this.#secrets.values()) secret.forgetReading()
  }

  async users(): Promise<readonly UserKey[]> {
    if (this.id.includes('{user}')) return []
    const values = await readValues(await this.#secret(''))
    const user = [values.pending, values.current, values.previous].find(
      (value) => value?.user,
    )?.user
    return user && readUserRef(user) ? [user] : []
  }

  async read(user: UserKey): Promise<Labels> {
    return (await this.#readLimit(() => this.#snapshot(user))).labels
  }

  replicaRegions(user: UserKey): readonly string[] {
    const listed = this.#secrets.get(idFor(this.id, user))?.replication.keys() ?? []
    return this.#withoutLost([...listed])
  }

  readCopy(user: UserKey, region: string): Promise<Copy> {
    return this.#readLimit(async () => this.#copies.read(await this.#secret(user), region))
  }

  readBack(user: UserKey, wanted: Wanted, regions: readonly string[]) {
    return this.#readLimit(async () => {
      const { primary, detached } = await this.#open(user)
      return this.#copies.readBack(primary, user, wanted, this.#withoutLost(regions), detached)
    })
  }

  #withoutLost(regions: readonly string[]): readonly string[] {
    return regions.filter((region) => !this.connection.aws.lost.has(region as RegionName))
  }

  async find(user: UserKey, versionId: string): Promise<Version | null> {
    const value = await this.#limit(async () => (await this.#secret(user)).findInHistory(versionId))
    return value && !isOtherUser(value, usersOf(user, this.sharing, [value])) ? value.version : null
  }

  put(
    user: UserKey,
    label: 'pending' | 'current',
    version: Version,
    replaces: string | null,
  ): Promise<boolean> {
    const { versionId } = version
    return this.#with(user, async (snapshot) => {
      const holder = snapshot.labels[label]?.versionId ?? null
      if (holder === versionId || holder !== replaces) return holder === versionId
      if (label === 'current') return addCurrent(snapshot, version)
      if (holder === null) {
        await requireFitToBegin(snapshot, version)
        await markCurrent(snapshot)
      }
      await fillIfEmpty(snapshot)
      return addPending(snapshot, version)
    })
  }

  promote(user: UserKey, versionId: string, replaces: string | null): Promise<boolean> {
    return this.#with(user, async (snapshot) => {
      const { pending, current } = snapshot.labels
      // AWS compares only the label that moves, so AWSPENDING can still move between this check and
      // the call.
      if (pending?.versionId !== versionId) return false
      if (current?.versionId === versionId) return true
      if ((current?.versionId ?? null) !== replaces) return false
      // Another tool may have edited its own keys since the pending version was written.
      const isEdited = !hasPresentKeys(snapshot, snapshot.pending)
      const version = isEdited ? { ...pending, versionId: randomUUID() } : pending
      if (isEdited && !(await addPending(snapshot, version))) return false
      this.#warnOfKeys(snapshot)
      const { promoted } = snapshot.holders
      if (promoted !== version.versionId)
        await snapshot.secret.mark('promoted', promoted, version.versionId)
      return makeCurrent(snapshot, version.versionId)
    })
  }

  revert(user: UserKey, versionId: string, replaces: string): Promise<boolean> {
    return this.#with(user, async (snapshot) => {
      const { current, previous } = snapshot.labels
      if (current?.versionId === versionId) return true
      if (previous?.versionId !== versionId || current?.versionId !== replaces) return false
      const value = await snapshot.secret.find(versionId)
      const moveBackTo = async (target: string) => {
        // First, because AWSCURRENT on any other version would be a claim.
        await markAsOurs(snapshot, target)
        return makeCurrent(snapshot, target)
      }
      if (hasPresentKeys(snapshot, value)) return moveBackTo(versionId)
      // Another tool has edited its own keys since then.
      const copy = { ...previous, versionId: randomUUID() }
      await add(snapshot, copy)
      return moveBackTo(copy.versionId)
    })
  }

  restoreCurrent(user: UserKey): Promise<void> {
    return this.#with(user, async (snapshot) => {
      const { current, claim } = snapshot.labels
      if (claim === undefined) return rebasePending(snapshot)
      if (!current?.password) return
      const won = hasPresentKeys(snapshot, await snapshot.secret.find(current.versionId))
        ? await makeCurrent(snapshot, current.versionId)
        : await addEdit(snapshot, withLogin(snapshot.template, loginOf(user, current)))
      if (!won) return
      this.connection.notify?.({ code: 'SECRET_RESTORED', secret: snapshot.secret.ref })
    })
  }

  settleCurrent(user: UserKey): Promise<void> {
    return this.#with(user, async (snapshot) => {
      if (await settle(snapshot)) return
      // Another tool's edit leaves the record as it was, unlike a takeover.
      const again = await this.#snapshot(user)
      if (again.labels.pending?.versionId === snapshot.labels.pending?.versionId)
        await settle(again)
    })
  }

  readDisagreeingKeys(user: UserKey): Promise<readonly string[]> {
    return this.#with(user, async (snapshot) => alignedCurrent(snapshot).keys)
  }

  alignKeys(user: UserKey): Promise<void> {
    return this.#with(user, async (snapshot) => {
      const { keys, text } = alignedCurrent(snapshot)
      if (keys.length === 0 || !(await addEdit(snapshot, text))) return
      this.connection.notify?.({ code: 'SECRET_KEYS_ALIGNED', secret: snapshot.secret.ref, keys })
    })
  }

  discard(user: UserKey, versionId: string): Promise<boolean> {
    return this.#with(user, async (snapshot) => {
      const { secret, holders } = snapshot
      const { pending, current } = snapshot.labels
      if (pending?.versionId !== versionId) return pending === null
      await markCurrent(snapshot)
      if (holders.promoted !== null && holders.promoted !== current?.versionId)
        await secret.mark('promoted', holders.promoted, null)
      if (holders.pending !== null) return secret.move('pending', versionId, null)
      return (await readValues(secret)).pending?.versionId !== versionId
    })
  }

  readState(user: UserKey): Promise<SecretState | null> {
    return this.#readLimit(async () => {
      const secret = await this.#secret(user)
      return secret.readState(await secret.recentHolders())
    })
  }

  async findState(user: UserKey, versionId: string): Promise<SecretState | null> {
    const value = await this.#limit(async () => (await this.#secret(user)).findInHistory(versionId))
    return value && stateIn(versionId, value)
  }

  putState(user: UserKey, state: SecretState, replaces: string | null): Promise<boolean> {
    const { versionId } = state
    return this.#with(user, async (snapshot) => {
      const { secret, holders } = snapshot
      if (holders.state === versionId || holders.state !== replaces)
        return holders.state === versionId
      const text = formatState(state)
      refuseLargeState(snapshot, text)
      await fillIfEmpty(snapshot)
      await secret.add(versionId, text)
      return secret.move('state', replaces, versionId)
    })
  }

  async fullUntil(user: UserKey, versions: number): Promise<string | null> {
    const roomAt = await this.#limit(async () => (await this.#secret(user)).roomAt(versions))
    return roomAt > Date.now() ? new Date(roomAt).toISOString() : null
  }

  #readAll(users: readonly UserKey[]): Promise<Snapshot[]> {
    return this.#limit.map(users, (user) => this.#snapshot(user))
  }

  #with<T>(user: UserKey, work: (snapshot: Snapshot) => Promise<T>): Promise<T> {
    return this.#limit(async () => work(await this.#snapshot(user)))
  }

  async #snapshot(user: UserKey): Promise<Snapshot> {
    const authority = await this.#open(user)
    const snapshot = await readSnapshot(authority.primary, user, this.sharing)
    if (!this.connection.readsIn) await authority.refuseFormerReplicas(snapshot.replicas)
    if (!this.connection.reportsClaims) this.#warnOfClaim(snapshot)
    return snapshot
  }

  /** It's here so that no command can read a secret with a claim and say nothing. */
  #warnOfClaim({ secret, labels: { claim, pending } }: Snapshot): void {
    if (claim === undefined || this.#warnedOf.has(claim.versionId)) return
    this.#warnedOf.add(claim.versionId)
    this.connection.notify?.({
      code: 'SECRET_CHANGED',
      secret: secret.ref,
      hasPassword: claim.password !== null,
      hasPending: pending !== null,
    })
  }

  /** Another tool may have added a key since the plan, and a resume has no plan. */
  #warnOfKeys(snapshot: Snapshot): void {
    for (const notice of keyWarnings(snapshot)) {
      if (!this.#warnedOf.has(JSON.stringify(notice))) this.connection.notify?.(notice)
    }
  }

  #nameOf(secret: AwsSecret | undefined): StoreName {
    const { suffix = '' } = this.connection
    const arn = secret?.details.ARN
    if (arn === undefined || this.id.startsWith('arn:'))
      return { arn: idIn(secret?.region ?? this.connection.region, this.id), suffix }
    return {
      arn: this.id.includes('{user}') ? arn.replace(/(?<=:secret:).*/, this.id) : arn,
      suffix,
    }
  }

  async #secret(user: string): Promise<AwsSecret> {
    return (await this.#open(user)).primary
  }

  /** A store keeps the primary that it has found, so that all its reads fit together. */
  #open(user: string): Promise<Authority> {
    const id = idFor(this.id, user)
    const opening = this.#opening.get(id) ?? this.#findPrimary(this.copiesOf(user))
    this.#opening.set(id, opening)
    return opening
  }

  async #findPrimary(copies: RegionalSecret): Promise<Authority> {
    const { aws, clock, waitFor, readsIn } = this.connection
    const region = readsIn?.get(copies.name) ?? notedPrimary(await copies.glance(), copies.home)
    const plain = await this.#connect(region)
    const connection = this.#primaries.get(region) ?? {
      ...this.connection,
      ...plain,
      ...waitFor?.(plain),
      ignored: aws.lost,
      skipped: () => this.#skipped,
    }
    this.#primaries.set(region, connection)
    const primary = new AwsSecret(idIn(region, copies.id), connection, () => this.#guard())
    const reader = copies.readers.get(region)
    if (reader !== undefined && connection.reusesReads) primary.inherit(reader)
    this.#secrets.set(copies.id, primary)
    return new Authority(primary, copies, clock, () => this.#nameOf(primary))
  }

  readonly #connect: Connect = (region) => {
    const { aws, clock, clientIn } = this.connection
    const isHome = region === this.connection.region
    const throttling = isHome ? this.connection.throttling : undefined
    const client = isHome ? this.connection.client : clientIn?.(region)
    const access = { ...accessOf(this.connection), region }
    const connect = async () =>
      client
        ? { ...access, client, throttling, clock }
        : { ...(await connectTo(aws, access)), clock }
    const connecting = this.#connections.get(region) ?? connect()
    this.#connections.set(region, connecting)
    return connecting
  }
}

const fillIfEmpty = async ({ secret, user, holders }: Snapshot): Promise<void> => {
  if (holders.current === null) await secret.fill(userName(user))
}

const textOf = ({ secret, user, labels, template }: Snapshot, version: Version): string =>
  formatValue(user, version, template, {
    base: labels.current?.versionId,
    replicas: secret.replicas,
  })

const withLogin = ({ text, logins }: Template, login: SecretLogin, metadata?: string): string =>
  replaceLogin(text.reveal(), logins, login, metadata)

/** Whether a version has the keys of other tools as they are now. */
const hasPresentKeys = ({ template }: Snapshot, value: SecretValue | null): boolean => {
  if (!value?.login) return false
  const { text, login } = value
  return withLogin({ text, logins: [] }, login, '') === withLogin(template, login, '')
}

/**
 * Adds a version with the current login, as a tool does that edits its own keys. So the version
 * that counts as current stays the same.
 */
const addEdit = async (snapshot: Snapshot, text: string): Promise<boolean> => {
  const versionId = randomUUID()
  refuseLargeValue(snapshot, text)
  await snapshot.secret.add(versionId, text)
  return makeCurrent(snapshot, versionId)
}

/** Before the first pending version of a rotation, when no HSM has changed yet. */
const requireFitToBegin = async (snapshot: Snapshot, version: Version): Promise<void> => {
  refuseOtherTools(snapshot)
  refuseLargeValue(snapshot, textOf(snapshot, version), SPARE_BYTES)
  const { secret, holders } = snapshot
  const state = holders.state === null ? null : await secret.valueIfDecryptable(holders.state)
  if (state !== null)
    refuseLargeState(snapshot, formatState(stateIn(state.versionId, state)), SPARE_BYTES)
}

const add = (snapshot: Snapshot, version: Version): Promise<void> => {
  const text = textOf(snapshot, version)
  refuseLargeValue(snapshot, text)
  return snapshot.secret.add(version.versionId, text)
}

const addPending = async (snapshot: Snapshot, version: Version): Promise<boolean> => {
  await add(snapshot, version)
  return snapshot.secret.move('pending', snapshot.holders.pending, version.versionId)
}

/** Marks the current version as lockstep's. Returns false if the labels have changed meanwhile. */
const settle = async (snapshot: Snapshot): Promise<boolean> => {
  const { pending, current } = snapshot.labels
  // LOCKSTEP_CURRENT voids the backup of AWSPENDING, so that first gets a version of its own.
  if (pending !== null && pending.versionId === current?.versionId) {
    const won = await addPending(snapshot, { ...pending, versionId: randomUUID() })
    if (!won) return false
  }
  await markCurrent(snapshot)
  return true
}

/**
 * A pending version says which one was current when it was written, and that one counts once
 * another tool writes. A switch back or a late promotion outdates this, and the record may stay for
 * days.
 */
const rebasePending = async (snapshot: Snapshot): Promise<void> => {
  const { pending, current } = snapshot.labels
  if (pending === null || !current?.password) return
  if ([pending.versionId, snapshot.pending?.base].includes(current.versionId)) return
  await addPending(snapshot, { ...pending, versionId: randomUUID() })
}

const addCurrent = async (snapshot: Snapshot, version: Version): Promise<boolean> => {
  await add(snapshot, version)
  if (!(await makeCurrent(snapshot, version.versionId))) return false
  await markAsOurs(snapshot, version.versionId)
  return true
}

/** Notes which version is current, so that it keeps a label whatever other tools write. */
const markCurrent = async (snapshot: Snapshot): Promise<void> => {
  const { current } = snapshot.labels
  if (current?.password) await markAsOurs(snapshot, current.versionId)
}

const markAsOurs = async ({ secret, holders }: Snapshot, versionId: string): Promise<void> => {
  const { ours, promoted } = holders
  if (ours === versionId) return
  // Left behind, it would make that version pending again.
  if (promoted !== null && promoted === ours) await secret.mark('promoted', promoted, null)
  await secret.mark('ours', ours, versionId)
}

const makeCurrent = async (
  { secret, holders, labels }: Snapshot,
  versionId: string,
): Promise<boolean> => {
  // A person has been faster.
  if (holders.current === versionId) return true
  if (!(await secret.move('current', holders.current, versionId))) return false
  // AWSPREVIOUS has followed to the version that was AWSCURRENT. If another tool wrote it, the last
  // good one gets it.
  const older = labels.current?.versionId === versionId ? labels.previous : labels.current
  const lastGood = older?.versionId ?? holders.current
  if (lastGood !== holders.current) await secret.move('previous', holders.current, lastGood)
  return true
}
