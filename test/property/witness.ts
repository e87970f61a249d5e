import type { FamilyCheck } from '../../src/check/verdict.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { Target } from '../../src/hsm/target.js'
import { isRecovery } from '../world/command.js'
import type { Cluster, Hsm } from '../world/fleet.js'
import { nameOf } from '../world/passwords.js'
import { type Call, type Process, STORE_WRITES } from '../world/process.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import type { Observer, World } from '../world/world.js'
import { hasSlept, isLate, isWrite, wasAccepted } from './calls.js'
import { Checks } from './checks.js'
import { unverifiedBefore } from './groups.js'
import { Jobs } from './jobs.js'
import { Listings } from './listings.js'
import { Logins } from './logins.js'
import { judgeWhileLost } from './lost-regions.js'
import { directionOf, follow, isSkipped, type Rotation, usersOf, wantedOf } from './rotations.js'

/** A command may be sent for this long after the record was read. */
const RECORD_IS_FRESH_MS = 5000

/** Watches what lockstep does to the HSMs and the store. It never reads the engine's own state. */
export class Witness implements Observer {
  readonly violations: string[] = []
  readonly rotations = new Map<string, Rotation>()
  readonly checks: Checks
  readonly jobs: Jobs
  readonly #logins = new Logins()
  readonly #listings = new Listings()
  /** `user password`, for every password that was ever in the store. */
  readonly #stored = new Set<string>()
  /** Writes that change a user who has MFA. */
  readonly #mustKeepMfa = new Set<Call>()
  /** By `pid target`: when the process began to wait for it. */
  readonly #waits = new Map<string, number>()
  /** By `pid secret`: the clusters with an outdated copy, when the process last asked. */
  readonly #outdated = new Map<string, readonly string[]>()
  /** The rotation that is open. */
  #open: Rotation | undefined

  readonly #firstHsms: readonly Hsm[]
  /** The users for which the store began with the password that the HSMs began with. */
  readonly #hadOld: readonly string[]

  constructor(readonly world: World) {
    this.#firstHsms = world.clusters.flatMap(({ all }) => all)
    this.#hadOld = world.users.filter((user) => world.stored(user).current === 'old')
    this.checks = new Checks(world, this.#listings, (violation) => this.report(violation))
    this.jobs = new Jobs(world, this.#listings, (violation) => this.report(violation))
    world.observer = this
    this.#followStore()
  }

  /** The last rotation that has begun. */
  get rotation(): Rotation | undefined {
    return this.rotations.get(this.world.rotationId ?? '')
  }

  report(violation: string | null): void {
    if (violation === null) return
    this.violations.push(violation)
    this.world.note(`WRONG: ${violation}`)
  }

  sent(call: Call): void {
    this.checks.sent(call)
    this.report(judgeWhileLost(call))
    if (isWrite(call) || call.name.endsWith('-change')) this.#checkOwner(call)
    if (!isWrite(call)) return
    const target = call.target as Target
    const hsms = target.hsms.map(({ hsmId }) => this.world.hsm(hsmId))
    this.report(
      this.#passwordViolation(call, hsms[0] as Hsm) ?? this.#writeViolation(call, target, hsms),
    )
    this.report(this.#replicaViolation(call, target))
    this.#logins.wrote(call)
    const hasMfa = hsms.some(({ accounts }) => accounts.get(call.user ?? '')?.mfa)
    if (hasMfa && call.name !== 'createUser') this.#mustKeepMfa.add(call)
  }

  tookEffect(call: Call, hsms: readonly Hsm[]): void {
    const { name, process, result } = call
    this.checks.tookEffect(call, hsms)
    if (name === 'login')
      for (const hsm of hsms)
        this.report(this.#logins.check(call, hsm, this.#listings.hasChanged(process)))
    if (isWrite(call)) for (const hsm of hsms) this.#checkArrival(call, hsm)
    if (name === 'inventory') this.#listings.add(call)
    if (name === 'after-change') this.#checkHook(call)
    if (result === 'done' && STORE_WRITES.includes(name)) this.#checkStore(process)
    if (result === 'done' && name === 'store.discard') this.#checkRemoval()
    if (isWrite(call) || STORE_WRITES.includes(name)) this.#checkNothingIsForgotten()
  }

  readsBack({ pid }: Process, secret: UserKey): void {
    this.#outdated.set(`${pid} ${secret}`, this.#outdatedClusters(secret))
  }

  checkedEarly(process: Process, check: FamilyCheck): void {
    this.checks.judgeResult(process, check)
  }

  waits(process: Process, silent: string): void {
    // In the world, the wait for a command that was sent before a sleep begins after it.
    if (hasSlept(process)) return
    const { pid, commandLine } = process
    // Each check and run of a recovery looks for itself, but none looks into a lost Region.
    if (isRecovery(commandLine)) return
    // A logout runs in the background, so CMU may still choose that HSM as the source of a copy.
    const last = process.calls.findLast(({ target }) => target?.id === silent)
    if (this.world.utility === 'cmu' && last?.name === 'logout') return
    const since = this.#waits.get(`${pid} ${silent}`) ?? this.world.time.ms
    this.#waits.set(`${pid} ${silent}`, since)
    // Waits that overlap take no longer than one.
    if (this.world.time.ms >= since + RESPONSE_TIMEOUT_MS)
      this.report(`a run waits twice for ${silent}`)
  }

  /** After an outage starts or ends, another wait is legitimate. */
  forgetWaits(): void {
    this.#waits.clear()
  }

  /**
   * The passwords on HSMs that lockstep must know: those that it has set, and stored ones that it
   * has left alone.
   */
  knownPasswords(): readonly {
    readonly hsm: Hsm
    readonly user: string
    readonly password: string
  }[] {
    return this.world.hsms.flatMap((hsm) =>
      this.world.users.flatMap((user) => {
        const account = hsm.accounts.get(user)
        // An HSM that AWS adds may come from any backup, at any time. A cold start doesn't.
        if (account === undefined || !this.#firstHsms.includes(hsm.ancestor ?? hsm)) return []
        const { password, setBy } = account
        const isKnown = setBy !== null || (password === 'old' && this.#hadOld.includes(user))
        return isKnown && this.#stored.has(`${user} ${password}`) ? [{ hsm, user, password }] : []
      }),
    )
  }

  /** Whether a rotation skips more than what a run, by default its last, has seen to be cold. */
  hasSkips({ record }: Rotation, run?: Process): boolean {
    const { world } = this
    const process = run ?? (world.processes.find(({ pid }) => pid === record.owner.pid) as Process)
    // A recovery lists the clusters again after its run has ended.
    const end =
      !run && isRecovery(process.commandLine) ? process.callsOf('store.put').at(-1) : undefined
    return record.skipped.some(
      ({ clusterId, because }) =>
        because?.reason !== 'cold' ||
        !this.#listings.sawCold(process, world.cluster(clusterId), end),
    )
  }

  #checkNothingIsForgotten(): void {
    for (const { hsm, user, password } of this.knownPasswords()) {
      const stored = [
        ...Object.values(this.world.stored(user)),
        ...this.world.kept(hsm.cluster.id, user),
      ]
      if (!stored.includes(password))
        this.report(`${hsm.id} has a password of ${user} that the store has forgotten`)
    }
  }

  #passwordViolation(
    { name, process, user = '', password, detail = '' }: Call,
    hsm: Hsm,
  ): string | null {
    if (name === 'replicate') {
      const origin = this.world.hsm(detail).accounts.get(user)
      // syncUser copies whatever its source has, and an admin may have changed that since the login
      // there.
      if (!origin?.setBy) return null
      const isOther = [...hsm.accounts].some(
        ([other, { id }]) => (id === origin.id) !== (other === user),
      )
      if (isOther && !hasSlept(process))
        return `syncUser names an ID that is another user on ${hsm.id}`
    }
    return this.#stored.has(`${user} ${password}`)
      ? null
      : `${hsm.id} gets a password before the store has it`
  }

  #checkOwner({ name, process, at }: Call): void {
    const ownedUntil =
      this.rotations.get(process.rotationId ?? '')?.ownedUntil.get(process.pid) ?? 0
    if (ownedUntil + RECORD_IS_FRESH_MS < at)
      this.report(`${name} by a run that doesn't own the record`)
  }

  #writeViolation({ process }: Call, target: Target, hsms: readonly Hsm[]): string | null {
    const rotation = this.#open
    // A run that has just lost the record can't know that yet.
    if (rotation?.record.owner.pid !== process.pid) return null

    const { record } = rotation
    const listed = this.#listings.last(process, this.world.cluster(target.clusterId))?.hsms ?? []
    if (!hsms.every((hsm) => listed.includes(hsm)))
      return `a run writes to ${target.id}, which AWS didn't list`
    if (hsms.some((hsm) => isSkipped(record, hsm)))
      return `a run writes to ${target.id}, which is skipped`
    if (!record.written.includes(target.clusterId))
      return `a run writes to ${target.id} before the record says so`
    const hasStopped = process.callsOf('before-change').some(({ result }) => result === 'done')
    if (!hasStopped && (!record.repair || record.downtime.includes(target.clusterId)))
      return 'a run writes before --before-change'
    // A repair has no canary.
    if (record.repair) return null
    // If HSMs are added or deleted during a run, the groups change in a way that the witness can't
    // predict.
    if (record.direction === 'back' || this.#listings.hasChanged(process)) return null
    const open = unverifiedBefore(process, rotation, target)
    return open === undefined ? null : `${target.id} is written before ${open} is verified`
  }

  #checkArrival(call: Call, hsm: Hsm): void {
    const { user = '', password } = call
    const account = hsm.accounts.get(user)
    const { rotation } = this
    if (account === undefined || account.password !== password || rotation === undefined) return
    const hasChanged = call.result === 'done' && !hsm.ignoresChanges
    if (hasChanged && this.#mustKeepMfa.has(call) && !account.mfa)
      this.report(`${user} loses MFA on ${hsm.id}`)
    const { world } = this
    if (world.alternates && world.inUse.includes(user) && password !== world.stored(user).current)
      this.report(`the user in use gets another password on ${hsm.id}`)
    if (!usersOf(rotation).includes(user)) return
    const isOver = rotation.decided !== null || this.#open === undefined
    if (isOver && password !== wantedOf(rotation, user) && !isSkipped(rotation.record, hsm)) {
      this.report(`a late command changes ${hsm.id} after the rotation`)
    }
  }

  #checkHook({ process, detail = '', fault, regions = [] }: Call): void {
    const rotation = this.rotations.get(process.rotationId ?? '')
    if (rotation === undefined) throw new Error('--after-change runs without a rotation')
    if (rotation.decided === null) this.#checkHsms(process, rotation, '--after-change runs')
    const hasIssues = this.hasSkips(rotation, process) || this.#hasOutdatedCopy(process, rotation)
    const completed = hasIssues ? 'completed-with-issues' : 'completed'
    const outcome = directionOf(rotation) === 'back' ? 'rolled-back' : completed
    if (detail !== outcome) this.report(`--after-change gets ${detail} instead of ${outcome}`)
    if (fault !== 'no-answer') rotation.hook = detail
    if (process.commandLine.startsWith('failback')) this.#checkReturn(process, rotation, regions)
  }

  /** Applications that start with a password that their cluster lacks would lock the user. */
  #checkReturn(process: Process, { record }: Rotation, started: readonly string[]): void {
    const { world } = this
    const early = world.clusters
      .filter(({ region }) => started.includes(region) && world.lost.includes(region))
      .flatMap(({ hsms }) => hsms)
      .filter((hsm) => isSkipped(record, hsm) || record.direction === 'back')
      .find((hsm) =>
        world.inUse.some((user) => !has(process, hsm, user, world.stored(user).current)),
      )
    if (early) this.report(`a failback starts applications before it has repaired ${early.id}`)
  }

  /**
   * Whether applications in a Region that isn't skipped would read another password. No engine can
   * know what changes after it has last asked.
   */
  #hasOutdatedCopy({ pid }: Process, { record }: Rotation): boolean {
    const { world } = this
    const outdated = world.secrets.flatMap(
      (secret) => this.#outdated.get(`${pid} ${secret}`) ?? this.#outdatedClusters(secret),
    )
    return outdated.some(
      (id) =>
        !record.skipped.some(
          (skip) => skip.clusterId === id && !skip.hsmId && skip.because?.reason !== 'cold',
        ),
    )
  }

  /** The clusters whose Region has a replica that serves another password than the current one. */
  #outdatedClusters(secret: UserKey): readonly string[] {
    const { world } = this
    if (world.replicas === null) return []
    const isOutdated = ({ region }: Cluster) => {
      const login = world.loginsIn(region)[world.secrets.indexOf(secret)]
      return login?.password !== world.stored(login?.user).current
    }
    return world.clusters
      .slice(1)
      .filter(isOutdated)
      .map(({ id }) => id)
  }

  /** If the primary's Region is lost, the others need the password that their HSMs have. */
  #replicaViolation({ user = '', password }: Call, target: Target): string | null {
    const { replicas } = this.world
    const { direction, repair } = this.#open?.record ?? {}
    if (replicas === null || direction !== 'forward' || repair) return null
    const { pending } = replicas.labelsIn(target.region, this.world.secretOf(user))
    const isOurs = password === this.world.stored(user).pending
    const isThere = pending?.password && nameOf(pending.password) === password
    return isOurs && !isThere ? `${target.id} gets a password before its replica has it` : null
  }

  #checkStore(process: Process): void {
    const { world } = this
    const before = this.#open
    const wasUndecided = before?.decided === null
    this.#followStore()
    const now = this.#open
    this.jobs.follow(process, before, now)

    const orphan =
      world.storedRecord === null
        ? world.users.find((user) => world.labels(user).pending !== null)
        : undefined
    if (orphan !== undefined) this.report(`the pending password of ${orphan} has no record`)
    if (before === undefined) {
      if (now?.record.knowsOld && !now.record.repair && !now.switchesBack)
        this.#checkOldPassword(process, now)
      return
    }
    if (now !== undefined && now !== before)
      this.report('a rotation replaces the record of another one')
    if (wasUndecided && now?.decided !== null) this.#checkHsms(process, before, 'the rotation ends')
    if (wasUndecided && now?.decided === 'forward') this.#checkKeys(process, now)
    if (now === undefined) this.#checkEnd(before)
  }

  #followStore(): void {
    this.#open = follow(this.world, this.rotations)
    for (const user of this.world.users) {
      for (const password of Object.values(this.world.stored(user)))
        this.#stored.add(`${user} ${password}`)
    }
  }

  #checkOldPassword(process: Process, rotation: Rotation): void {
    // A start can be frozen after its preflight while another whole rotation skips an HSM. It can't
    // detect that.
    const others = hasSlept(process)
      ? [...this.rotations.values()].filter((other) => other !== rotation)
      : []
    for (const [hsm, user] of this.#hsmUsers(rotation, this.world.inUse)) {
      if (others.some(({ record }) => isSkipped(record, hsm))) continue
      // With --create-missing, no login can test a target on which an HSM lacks the user.
      const target = this.world.utility === 'cmu' ? [hsm] : hsm.cluster.all
      if (target.some(({ accounts }) => !accounts.has(user))) continue
      if (has(process, hsm, user, rotation.old.get(user)) || this.#isUnlisted(process, hsm))
        continue
      this.report(`the rotation begins, and ${hsm.id} doesn't have the store's password of ${user}`)
    }
  }

  #checkHsms(process: Process, rotation: Rotation, when: string): void {
    const { record } = rotation
    // A repair that is canceled leaves the HSMs as they are.
    if (record.repair && record.direction === 'back') return
    const lastLogin = process.calls.findLast(
      ({ name, result }) => name === 'login' && result === 'done',
    )
    for (const [hsm, user] of this.#hsmUsers(rotation)) {
      if (
        has(process, hsm, user, wantedOf(rotation, user)) ||
        this.#isUnlisted(process, hsm, lastLogin)
      )
        continue
      const isOurs = hsm.accounts.get(user)?.setBy === record.rotationId
      // A rollback doesn't change a cluster that the rotation never wrote to.
      const isLeftAlone = !record.written.includes(hsm.cluster.id) && !rotation.switchesBack
      if (directionOf(rotation) === 'back' && isLeftAlone && !isOurs) continue
      this.report(`${when}, and ${hsm.id} has the wrong password of ${user}`)
    }
  }

  #checkKeys(process: Process, { record }: Rotation): void {
    if (record.alternate === null || record.repair || hasSlept(process)) return
    // Keys are created between runs, while the last request of a killed one may be on its way.
    if (process.callsOf('store.put').some(isLate)) return
    for (const { id, keys, hsms } of this.world.clusters) {
      const isCompared = hsms.some((hsm) => !isSkipped(record, hsm))
      if (isCompared && [...keys.values()].some((users) => users.length < 2))
        this.report(`applications move to a user that can't use their keys on ${id}`)
    }
  }

  #checkEnd(rotation: Rotation): void {
    const { repair, downtime } = rotation.record
    const needsHook = !repair || downtime.length > 0
    if (needsHook && rotation.hook === null)
      this.report('the rotation ends, and --after-change never succeeded')
    if (!needsHook && rotation.hook !== null) this.report('a repair runs a hook for no cluster')
    this.#checkStoreAtEnd(rotation)
  }

  #checkRemoval(): void {
    const { world } = this
    const isInFlight = (call: Call) =>
      isWrite(call) && isLate(call) && call.at + RESPONSE_TIMEOUT_MS > world.time.ms
    if (world.storedRecord === null && world.processes.some(({ calls }) => calls.some(isInFlight)))
      this.report('the record is removed while a command may still overwrite the next rotation')
  }

  #checkStoreAtEnd(rotation: Rotation): void {
    const { world } = this
    const promotes = directionOf(rotation) === 'forward' && !rotation.record.repair
    const { alternate } = rotation.record
    for (const user of alternate ? [alternate[promotes ? 'to' : 'from'].slice(3)] : world.users) {
      const { current, previous } = world.stored(user)
      if (current !== wantedOf(rotation, user))
        this.report(`the store ends with the wrong password of ${user}`)
      if (alternate) continue
      const expected = (promotes ? rotation.old : rotation.previous).get(user)
      if (previous !== expected) this.report(`the store loses the previous password of ${user}`)
    }
  }

  #hsmUsers(rotation: Rotation, users = usersOf(rotation)): (readonly [Hsm, string])[] {
    const { record } = rotation
    const hsms = this.world.hsms.filter((hsm) => !isSkipped(record, hsm))
    return hsms.flatMap((hsm) => users.map((user) => [hsm, user] as const))
  }

  /**
   * No engine can know what AWS adds after the last listing. That listing must come after the given
   * call.
   */
  #isUnlisted(process: Process, hsm: Hsm, after?: Call): boolean {
    const listing = this.#listings.last(process, hsm.cluster)
    return (
      listing !== undefined &&
      !listing.hsms.includes(hsm) &&
      listing.call.index > (after?.index ?? -1)
    )
  }
}

/**
 * Whether an HSM has a password. No engine can know about a manual change after its last login
 * there.
 */
export const has = (process: Process, hsm: Hsm, user: string, password: unknown): boolean => {
  const account = hsm.accounts.get(user)
  return (
    account?.password === password || (!account?.setBy && wasAccepted(process, hsm, user, password))
  )
}
