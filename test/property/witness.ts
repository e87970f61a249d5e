import type { Target } from '../../src/hsm/target.js'
import { flagsOf } from '../world/command.js'
import { type Account, type Hsm, LOCKS_AT } from '../world/fleet.js'
import type { Machine } from '../world/machine.js'
import { type Call, HSM_WRITES, type Process } from '../world/process.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import { MOVES_LABEL, type Observer, type World } from '../world/world.js'
import { directionOf, follow, isSkipped, type Rotation, wantedOf } from './rotations.js'

/** A command may be sent for this long after the record was read. */
const RECORD_IS_FRESH_MS = 5000

export const isWrite = ({ name }: Call): boolean => (HSM_WRITES as readonly string[]).includes(name)

/** Whether a login succeeded with this password on this HSM. */
export const accepts = (call: Call, hsm: Pick<Hsm, 'id'>, user: string, password: unknown): boolean =>
  call.name === 'login' &&
  call.result === 'done' &&
  call.user === user &&
  call.password === password &&
  call.target?.hsms.some(({ hsmId }) => hsmId === hsm.id) === true

/** Whether a user's ID on one HSM is that of the same user on the other, or is free there along with the name. */
const isSameUser = (from: Hsm, to: Hsm, user: string): boolean =>
  [...to.accounts].every(([name, { id }]) => (id === from.accounts.get(user)?.id) === (name === user))

/** Watches what lockstep does to the HSMs and the store. It never asks the engine what it knows. */
export class Witness implements Observer {
  readonly violations: string[] = []
  readonly rotations = new Map<string, Rotation>()
  /** `user password`, for all that the store has had. */
  readonly #stored = new Set<string>()
  /** `pid hsm user`: a login of this process failed there, and it hasn't written since. */
  readonly #failed = new Set<string>()
  /** The failed logins that each machine has caused since the HSM's count was 0. */
  readonly #failuresBy = new WeakMap<Account, Machine[]>()
  /** Writes to a user who has MFA. */
  readonly #keepsMfa = new Set<Call>()
  /** By `pid target`: when the process began to wait for it. */
  readonly #waits = new Map<string, number>()
  /** By `pid cluster`: the last answer of AWS. */
  readonly #listings = new Map<string, { readonly call: Call; readonly hsms: readonly Hsm[] }>()

  constructor(readonly world: World) {
    world.observer = this
    this.#followStore()
  }

  /** The last rotation that has begun. */
  get rotation(): Rotation | undefined {
    return this.rotations.get(this.world.rotationId ?? '')
  }

  report(violation: string): void {
    this.violations.push(violation)
    this.world.note(`WRONG: ${violation}`)
  }

  sent(call: Call): void {
    if (isWrite(call)) this.#checkWrite(call, call.target as Target)
  }

  tookEffect(call: Call, hsms: readonly Hsm[]): void {
    const { name, process, result } = call
    if (name === 'login') for (const hsm of hsms) this.#checkLogin(call, hsm)
    else if (isWrite(call)) for (const hsm of hsms) this.#checkArrival(call, hsm)
    else if (name === 'inventory') {
      for (const id of result?.match(/cluster-./g) ?? []) {
        this.#listings.set(`${process.pid} ${id}`, { call, hsms: this.world.cluster(id).hsms })
      }
    } else if (name === 'after-change') this.#checkHook(call)
    else if (result === 'done' && MOVES_LABEL.includes(name)) this.#checkStore(process)
  }

  waits({ pid }: Process, silent: string): void {
    const since = this.#waits.get(`${pid} ${silent}`) ?? this.world.time.ms
    this.#waits.set(`${pid} ${silent}`, since)
    // Waits that overlap take no longer than one.
    if (this.world.time.ms >= since + RESPONSE_TIMEOUT_MS) this.report(`a run waits twice for ${silent}`)
  }

  /** After an outage has ended or begun, a wait is for another one. */
  forgetWaits(): void {
    this.#waits.clear()
  }

  #checkWrite(call: Call, target: Target): void {
    const { process, user = '', password } = call
    const rotation = this.rotations.get(process.rotationId ?? '')
    const ownedUntil = rotation?.ownedUntil.get(process.pid) ?? 0
    if (rotation === undefined || ownedUntil + RECORD_IS_FRESH_MS < call.at) {
      this.report(`a process writes to ${target.id} without owning the record`)
      return
    }
    // syncUser copies whatever its origin has, and a person may have changed that since the login there.
    const isByHand = call.name === 'replicate' && !this.world.hsm(call.detail ?? '').accounts.get(user)?.setBy
    if (!isByHand && !this.#stored.has(`${user} ${password}`))
      this.report(`${target.id} gets a password before the store`)
    if (call.name === 'replicate' && !isSameUser(this.world.hsm(call.detail ?? ''), this.world.hsm(target.id), user)) {
      this.report(`syncUser names an ID that is another user on ${target.id}`)
    }
    if (!process.calls.some(({ name, result }) => name === 'before-change' && result === 'done')) {
      this.report('a run writes before --before-change')
    }
    for (const { hsmId } of target.hsms) this.#failed.delete(`${process.pid} ${hsmId} ${user}`)
    if (target.hsms.some(({ hsmId }) => this.world.hsm(hsmId).accounts.get(user)?.mfa)) this.#keepsMfa.add(call)
    if (ownedUntil < Number.POSITIVE_INFINITY) return

    if (target.hsms.some(({ hsmId }) => isSkipped(rotation.record, this.world.hsm(hsmId)))) {
      this.report(`a run writes to ${target.id}, which is skipped`)
    }
    const listed = this.#listings.get(`${process.pid} ${target.clusterId}`)?.hsms ?? []
    if (!target.hsms.every(({ hsmId }) => listed.includes(this.world.hsm(hsmId)))) {
      this.report(`a run writes to ${target.id}, which AWS didn't list`)
    }
    if (!rotation.record.written.includes(target.clusterId)) this.report(`the record doesn't name ${target.clusterId}`)
    if (rotation.record.direction === 'forward') this.#checkGroups(process, rotation, target)
  }

  /** The source goes alone, then the canary, then one Region at a time. */
  #checkGroups(process: Process, rotation: Rotation, target: Target): void {
    const { world } = this
    // If HSMs come or go during a run, the groups are formed again, and the witness can't tell how.
    const atFirst = process.calls.find(({ name }) => name === 'inventory')?.at ?? 0
    if (world.clusters.some((cluster) => cluster.changedAt >= atFirst)) return
    const isVerified = (hsm: Pick<Hsm, 'id'>) =>
      world.users.every((user) => process.calls.some((call) => accepts(call, hsm, user, rotation.new.get(user))))
    const hsms = world.hsms.filter((hsm) => !isSkipped(rotation.record, hsm))
    const targetOf = (hsm: Hsm) => (world.utility === 'cmu' ? hsm.id : hsm.cluster.id)
    const verified = new Set(hsms.filter(isVerified).map(targetOf))

    if (process.commandLine.startsWith('start')) {
      const [source, canary] = new Set(hsms.map(({ cluster }) => cluster))
      const before = [source, canary].slice(
        0,
        source?.id === target.clusterId ? 0 : canary?.id === target.clusterId ? 1 : 2,
      )
      const open = before.find((cluster) => !cluster?.hsms.some(isVerified))
      if (open !== undefined) this.report(`${target.id} is written before ${open.id} is verified`)
    }
    // `resume` takes the targets that didn't answer at first all together, at the end.
    const wasLate = (id: string) =>
      process.calls.some((call) => call.target?.id === id && call.fault !== undefined && !isWrite(call)) ||
      !process.calls.some((call) => call.target?.id === id && call.name === 'listUsers' && call.at < atFirst + 5000)
    if (wasLate(target.id)) return
    const isParallel = (other: Target) =>
      verified.size >= 2 && (rotation.record.rollout === 'all-at-once' || other.region === target.region)
    const open = process.calls
      .filter(isWrite)
      .map((call) => call.target as Target)
      .find((other) => other.id !== target.id && !verified.has(other.id) && !isParallel(other))
    if (open !== undefined) this.report(`${target.id} is written before ${open.id} is verified`)
  }

  #checkArrival(call: Call, hsm: Hsm): void {
    const { user = '', password } = call
    const account = hsm.accounts.get(user)
    const { rotation } = this
    if (account === undefined || account.password !== password || rotation === undefined) return
    if (
      this.#keepsMfa.has(call) &&
      call.name !== 'createUser' &&
      call.result === 'done' &&
      !hsm.ignoresChanges &&
      !account.mfa
    )
      this.report(`${user} loses MFA on ${hsm.id}`)
    const isOver = rotation.decided !== null || this.world.record === null
    if (isOver && password !== wantedOf(rotation, user) && !isSkipped(rotation.record, hsm)) {
      this.report(`a late command changes ${hsm.id} after the rotation`)
    }
  }

  #checkLogin({ process, user = '', fault }: Call, hsm: Hsm): void {
    const account = hsm.accounts.get(user)
    if (account === undefined) return
    if (account.failures === 0) return void this.#failuresBy.delete(account)

    const key = `${process.pid} ${hsm.id} ${user}`
    if (this.#failed.has(key)) this.report(`two logins of ${user} fail on ${hsm.id} without a write between them`)
    this.#failed.add(key)

    const failuresBy = [...(this.#failuresBy.get(account) ?? []), process.machine]
    this.#failuresBy.set(account, failuresBy)
    const own = failuresBy.filter((machine) => machine === process.machine).length
    // CMU shows the count. If it's above the limit, an application locked the user after lockstep had looked.
    const known = this.world.utility === 'cmu' && account.failures <= LOCKS_AT ? account.failures : own
    // A login that arrives late was allowed by the count that the HSM had when it was sent.
    if (fault === 'late' || fault === 'kill-late') return
    const limit = Number(flagsOf(process.commandLine).get('lockout-limit')?.at(-1) ?? LOCKS_AT)
    if (known >= limit - 1) this.report(`lockstep causes failed login ${known} of ${user} on ${hsm.id}`)
  }

  #checkHook({ process, detail = '', fault }: Call): void {
    const rotation = this.rotations.get(process.rotationId ?? '')
    if (rotation === undefined) throw new Error('--after-change runs without a rotation')
    if (rotation.decided === null) this.#checkHsms(process, rotation, '--after-change runs')
    const completed = rotation.record.skipped.length > 0 ? 'completed-with-issues' : 'completed'
    const outcome = directionOf(rotation) === 'back' ? 'rolled-back' : completed
    if (detail !== outcome) this.report(`--after-change is told ${detail} instead of ${outcome}`)
    if (fault !== 'no-answer') rotation.hook = detail
  }

  #checkStore(process: Process): void {
    const { world } = this
    const open = [...this.rotations.values()].find(({ ownedUntil }) =>
      [...ownedUntil.values()].includes(Number.POSITIVE_INFINITY),
    )
    const wasDecided = open?.decided ?? null
    this.#followStore()

    const orphan = world.users.find((user) => world.labels(user).pending !== null && world.record === null)
    if (orphan !== undefined) this.report(`the pending password of ${orphan} has no record`)
    const { rotation } = this
    if (rotation === undefined) return
    if (open === undefined) {
      if (world.record?.knowsOld && !world.record.repeat) this.#checkOldPassword(process, rotation)
      return
    }
    if (wasDecided === null && (open.decided !== null || world.record === null)) {
      this.#checkHsms(process, open, 'the rotation ends')
    }
    if (world.record === null) this.#checkEnd(open)
  }

  #followStore(): void {
    follow(this.world, this.rotations)
    for (const user of this.world.users) {
      for (const password of Object.values(this.world.stored(user))) this.#stored.add(`${user} ${password}`)
    }
  }

  #checkOldPassword(process: Process, rotation: Rotation): void {
    for (const [hsm, user] of this.#hsmUsers(rotation)) {
      const old = rotation.old.get(user)
      // With --create-missing, no login can test a target on which an HSM lacks the user.
      const target = this.world.utility === 'cmu' ? [hsm] : hsm.cluster.all
      if (target.some(({ accounts }) => !accounts.has(user))) continue
      if (this.#has(process, hsm, user, old) || this.#isUnlisted(process, hsm)) continue
      this.report(`the rotation begins, and ${hsm.id} doesn't have the store's password of ${user}`)
    }
  }

  #checkHsms(process: Process, rotation: Rotation, when: string): void {
    const { record } = rotation
    const lastLogin = process.calls.findLastIndex((call) => call.name === 'login' && call.result === 'done')
    for (const [hsm, user] of this.#hsmUsers(rotation)) {
      if (this.#has(process, hsm, user, wantedOf(rotation, user))) continue
      const isOurs = hsm.accounts.get(user)?.setBy === record.rotationId
      // A rollback leaves a cluster alone that the rotation never wrote to.
      if (directionOf(rotation) === 'back' && !record.written.includes(hsm.cluster.id) && !isOurs) continue
      if (this.#isUnlisted(process, hsm, lastLogin)) continue
      this.report(`${when}, and ${hsm.id} has the wrong password of ${user}`)
    }
  }

  #checkEnd(rotation: Rotation): void {
    if (rotation.hook === null) this.report('the rotation ends, and --after-change never succeeded')
    const isUnderWay = (call: Call) =>
      isWrite(call) && call.fault?.endsWith('late') && call.at + RESPONSE_TIMEOUT_MS - 1 > this.world.time.ms
    if (this.world.processes.some(({ calls }) => calls.some(isUnderWay))) {
      this.report('the rotation ends while a command may still overwrite the next one')
    }
    const promotes = directionOf(rotation) === 'forward' && !rotation.record.repeat
    for (const user of this.world.users) {
      const { current, previous } = this.world.stored(user)
      if (current !== wantedOf(rotation, user)) this.report(`the store ends with the wrong password of ${user}`)
      const expected = (promotes ? rotation.old : rotation.previous).get(user)
      if (previous !== expected) this.report(`the store loses the previous password of ${user}`)
    }
  }

  #hsmUsers({ record }: Rotation): (readonly [Hsm, string])[] {
    const hsms = this.world.hsms.filter((hsm) => !isSkipped(record, hsm))
    return hsms.flatMap((hsm) => this.world.users.map((user) => [hsm, user] as const))
  }

  /** No engine can know what a person changes after its last login there. */
  #has(process: Process, hsm: Hsm, user: string, password: unknown): boolean {
    const account = hsm.accounts.get(user)
    if (account?.password === password) return true
    return (account?.setBy ?? null) === null && process.calls.some((call) => accepts(call, hsm, user, password))
  }

  /** No engine can know what AWS adds after the list was read last, if that was after the call with this index. */
  #isUnlisted(process: Process, hsm: Hsm, after = -1): boolean {
    const listing = this.#listings.get(`${process.pid} ${hsm.cluster.id}`)
    return listing !== undefined && !listing.hsms.includes(hsm) && process.calls.indexOf(listing.call) > after
  }
}
