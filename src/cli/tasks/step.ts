import type { UserKey } from '../../common/hsm-user.js'
import { printable } from '../../common/printable.js'
import { counted } from '../../common/text.js'
import type { Where } from '../../hsm/target.js'
import type { WriteCommand } from '../../hsm/write-command.js'
import { hsmUserOf, type RotationState } from '../../rotation/history/state.js'
import type { RotationEvent, RotationStep } from '../../rotation/journal/events.js'
import { changingUsers, nounOf } from '../../rotation/record/alternate.js'

/** What has happened on one cluster, or with CMU on one HSM, during a step. */
export class TargetProgress {
  /** The last command of each kind, by its name. */
  readonly commands = new Map<string, WriteCommand>()
  readonly #verified = new Set<UserKey>()
  /** The last write for these users has no clear answer. */
  readonly #unclear = new Set<UserKey>()
  /** A login with these users' passwords took the place of a write that failed. */
  readonly #unwritten = new Set<UserKey>()
  #hasChanged = false

  constructor(
    readonly name: string,
    readonly where: Where,
    private readonly users: number,
  ) {}

  get isVerified(): boolean {
    return this.#verified.size === this.users
  }

  /** One HSM may have accepted a login for the whole cluster. */
  get isClusterOnly(): boolean {
    return this.#unwritten.size > 0 && this.where.hsmIds.length > 1
  }

  follow(event: Extract<RotationEvent, { type: 'write' | 'answer' | 'login' }>): void {
    if (event.type === 'write') {
      this.commands.set(event.command.replace(/ \d.*/, ''), event.command)
      this.#verified.delete(event.user)
      this.#unwritten.delete(event.user)
      this.#unclear.add(event.user)
    } else if (event.type === 'answer') {
      const { kind } = event.answer
      if (kind === 'done') this.#hasChanged = true
      if (kind === 'done' || kind === 'refused') this.#unclear.delete(event.user)
    } else if (event.result === 'accepted') {
      if (event.insteadOfWrite && this.commands.size > 0) this.#unwritten.add(event.user)
      this.#verified.add(event.user)
      this.#unclear.delete(event.user)
    }
  }

  /** For example `eu-west-1 hsm-a: syncUser 6 1, user 2 of 3`. */
  get activity(): string {
    const commands = [...this.commands.values()].join(', ') || 'logging in'
    if (this.users === 1) return `${this.name}: ${commands}`
    return `${this.name}: ${commands}, user ${this.#verified.size + 1} of ${this.users}`
  }

  get result(): string {
    // The arguments of `syncUser` are those of one user.
    const commands = this.users === 1 ? this.commands.values() : this.commands.keys()
    return `${this.name}: ${[...commands, this.#verdict()].join(', ')}`
  }

  #verdict(): string {
    if (this.isVerified && this.#unwritten.size > 0) return 'failed, but a login succeeded'
    if (this.isVerified) return this.users === 1 ? 'login succeeded' : 'logins succeeded'
    if (this.#unclear.size > 0) return 'may have changed: no clear answer'
    return this.#hasChanged ? 'changed, not verified' : 'stopped'
  }
}

/** What has happened in one step of a run. Its tasks show it, and wait for it to change. */
export class Step {
  status: 'waiting' | 'running' | 'succeeded' | 'stopped' | 'never-reached' = 'waiting'
  /** The targets that the engine has reached, by the ID of their cluster or HSM. */
  readonly targets = new Map<string, TargetProgress>()
  wait: Extract<RotationEvent, { type: 'wait' }> | null = null
  #adminLoggedIn = false
  #hasProblems = false
  #count: string | null = null
  #waiting: (() => void)[] = []

  constructor(
    readonly name: RotationStep,
    readonly state: RotationState,
  ) {}

  /** Resolves at the next `wakeTasks`. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  wakeTasks(): void {
    for (const wake of this.#waiting.splice(0)) wake()
  }

  /** @returns whether a target has begun, is verified, or got another kind of command */
  follow(event: RotationEvent): boolean {
    if (event.type === 'problem') this.#hasProblems = true
    if (event.type === 'targets') this.#count = null
    if (event.type === 'wait') this.wait = event
    if (event.type === 'copy') this.wait = null
    if (event.type !== 'write' && event.type !== 'answer' && event.type !== 'login') return false
    if (event.type === 'login' && event.password === 'admin') {
      if (event.result === 'accepted') this.#adminLoggedIn = true
      return false
    }
    const users = changingUsers(this.state.record)
    if (this.name === 'preflight' || this.name === 'keys' || !users.includes(event.user)) {
      return false
    }
    const isNew = !this.targets.has(this.#idOf(event.where))
    const target = this.#targetAt(event.where, users.length)
    const commands = target.commands.size
    target.follow(event)
    const hasNews = isNew || target.isVerified || target.commands.size > commands
    if (hasNews) this.#count = null
    return hasNews
  }

  /** @param wasLeft whether the engine went on from this step, or paused after it as planned */
  end(wasLeft: boolean): void {
    if (this.status === 'waiting') this.status = 'never-reached'
    if (this.status !== 'running') return
    // A run may stop for another reason than this step, for example during the bake time.
    const isVerified = ({ id }: { id: string }) => this.targets.get(id)?.isVerified
    const isComplete = this.planned.length > 0 && this.planned.every(isVerified)
    this.status = wasLeft || isComplete ? 'succeeded' : 'stopped'
    if (this.name === 'preflight' && this.#hasProblems) this.status = 'stopped'
    this.wakeTasks()
  }

  get planned() {
    return this.state.groups.flatMap(({ stage, targets }) => (stage === this.name ? targets : []))
  }

  get unverified(): readonly TargetProgress[] {
    return [...this.targets.values()].filter(({ isVerified }) => !isVerified)
  }

  /**
   * For example "3 of 11 HSMs have the new password". It's kept, because it looks at every user.
   */
  get count(): string {
    if (this.name === 'preflight') return `${this.#reachable()} so far`
    this.#count ??= countPasswords(this.state)
    return this.#count
  }

  get result(): string {
    if (this.name === 'preflight') return this.#resultOfChecks()
    const verified = [...this.targets.values()].filter(({ isVerified }) => isVerified)
    const hsms = verified.flatMap(({ where }) => where.hsmIds).length
    if (this.status === 'stopped') {
      return hsms === 0 ? 'stopped' : `${counted(hsms, 'HSM')} verified, then stopped`
    }
    const { record, promoted, plan } = this.state
    if (this.name === 'store') {
      if (plan?.unstored) return "given password stored; age not known, so it's due"
      return record.repair ? "using the store's current password" : 'new password stored'
    }
    if (this.name === 'keys') return 'both users can use the same keys'
    if (this.name === 'finalize' && promoted) {
      return record.alternate ? `switched to ${record.alternate.to}` : 'new password is current'
    }
    return formatVerified(verified)
  }

  #resultOfChecks(): string {
    const { answers, stopped } = this.state
    if (this.status === 'stopped') {
      const continues = this.#hasProblems && stopped === null
      return continues ? `${this.#reachable()}, continuing with those` : 'stopped'
    }
    if (answers.size === 0) return `found the ${nounOf(this.state.record)} in the store`
    return this.#adminLoggedIn ? `${this.#reachable()}, admin logged in` : this.#reachable()
  }

  #reachable(): string {
    return `${counted([...this.state.answers.values()].filter(Boolean).length, 'HSM')} reachable`
  }

  #idOf({ clusterId, hsmIds }: Where): string {
    return this.state.record.utility === 'cmu' ? hsmIds.join() : clusterId
  }

  #targetAt(where: Where, users: number): TargetProgress {
    const id = this.#idOf(where)
    const target =
      this.targets.get(id) ?? new TargetProgress(printable(`${where.region} ${id}`), where, users)
    this.targets.set(id, target)
    return target
  }
}

const formatVerified = (verified: readonly TargetProgress[]): string => {
  if (verified.length === 0) return 'done'
  if (verified.some(({ isClusterOnly }) => isClusterOnly))
    return `${counted(verified.length, 'cluster')} accepted a login`
  return `${counted(verified.flatMap(({ where }) => where.hsmIds).length, 'HSM')} verified`
}

const countPasswords = (state: RotationState): string => {
  const isRollback = state.record.direction === 'back'
  const wanted = isRollback ? ['old', 'unchanged'] : ['new']
  const users = changingUsers(state.record)
  const hsms = state.clusters.flatMap(({ clusterId, hsmIds }) =>
    hsmIds.map((hsmId) =>
      users.every((user) => wanted.includes(hsmUserOf(state, user, clusterId, hsmId).state)),
    ),
  )
  const forward = state.record.repair ? "store's" : 'new'
  const count = `${hsms.filter(Boolean).length} of ${counted(hsms.length, 'HSM')}`
  return `${count} have the ${isRollback ? 'old' : forward} password`
}
