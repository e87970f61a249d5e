import type { FamilyCheck } from '../../src/check/verdict.js'
import { LockstepError } from '../../src/common/errors.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { Notice } from '../../src/common/problems/problem.js'
import type { Silent } from '../../src/common/silence.js'
import type { RecoveryResult } from '../../src/dr/result.js'
import type { NotDue } from '../../src/family/actions/due.js'
import type { Target } from '../../src/hsm/target.js'
import type { Summary } from '../../src/rotation/history/summary.js'
import type { Entry } from '../../src/rotation/journal/events.js'
import type { Machine } from './machine.js'
import type { World } from './world.js'

export const HSM_WRITES = ['setPassword', 'createUser', 'replicate'] as const
export const HSM_CALLS = [
  'open',
  'listUsers',
  'quorum',
  'listKeys',
  'login',
  'logout',
  ...HSM_WRITES,
] as const
export const OTHER_CALLS = [
  ...[
    'store.read',
    'store.find',
    'store.put',
    'store.promote',
    'store.revert',
    'store.discard',
    'store.state',
    'store.check',
    'store.copy',
  ],
  ...[
    'journal.open',
    'journal.append',
    'failedLogins.read',
    'failedLogins.update',
    'lock.acquire',
    'lock.check',
  ],
  ...['inventory', 'confirm', 'sign', 'before-change', 'after-change'],
] as const
export const MOVES_LABEL = ['store.put', 'store.promote', 'store.revert', 'store.discard']
export const STORE_WRITES = [...MOVES_LABEL, 'store.state']
export type CallName = (typeof HSM_CALLS)[number] | (typeof OTHER_CALLS)[number]

/** One call of a port. */
export interface Call {
  readonly process: Process
  readonly name: CallName
  /** Its position among the calls of all processes. */
  readonly index: number
  /** Milliseconds since 1970. */
  readonly at: number
  readonly target?: Target
  readonly user?: string
  readonly password?: string
  /** The label of `store.put`, the type of a journal entry, the outcome that a hook gets. */
  readonly detail?: string
  /** The Regions that a hook gets. */
  readonly regions?: readonly string[]
  fault?: Fault
  /** Set when the call has taken effect, or was refused. */
  result?: string
  /** An HSM of the target was lost meanwhile, so the process got no answer. */
  isCutOff?: boolean
}
export type Subject = Pick<Call, 'target' | 'user' | 'password' | 'detail' | 'regions'>

export const PROCESS_FAULTS = [
  /** The call has no effect. */
  'kill-before',
  'kill-after',
  /**
   * The process is killed, and its command reaches the HSMs or the store after `World.lateness`.
   */
  'kill-late',
  /** The call takes effect, and no call returns until `wake`. */
  'sleep',
  'ctrl-c',
] as const
export const CALL_FAULTS = [
  /** The call has no effect, and fails at once. */
  'fail',
  /** The call takes effect, and fails. */
  'no-answer',
] as const
/** Any other call fails, as with `fail`. */
export const HSM_FAULTS = [
  /** The command has no effect, and the response timeout passes. */
  'lost',
  /** The connection breaks, and the command reaches the HSMs after `World.lateness`. */
  'late',
  /** It's silent, a person presses Ctrl-C when that is announced, and it arrives like `late`. */
  'given-up',
  /** One HSM of the target fails, and the others take the write. */
  'partial',
  'busy',
] as const
export type Fault = (typeof PROCESS_FAULTS | typeof CALL_FAULTS | typeof HSM_FAULTS)[number]

export const fails = ({ fault }: Call): boolean =>
  fault !== undefined && !(PROCESS_FAULTS as readonly string[]).includes(fault)

const MAX_CALLS = 5000

type End =
  | { readonly summary: Summary }
  | { readonly notDue: NotDue }
  | { readonly check: FamilyCheck }
  | { readonly recovery: RecoveryResult }
  | { readonly error: unknown }

const endOf = (result: Summary | NotDue | FamilyCheck | RecoveryResult): End => {
  if ('checkedAt' in result) return { check: result }
  if ('tasks' in result) return { recovery: result }
  return 'dueAt' in result ? { notDue: result } : { summary: result }
}

/** A new promise each time, so that its waiters can be garbage collected. */
export const never = () => new Promise<never>(() => {})

/** One run of lockstep. Every call of a port goes through it, and faults are applied here. */
export class Process {
  state: 'running' | 'asleep' | 'killed' | 'ended' = 'running'
  readonly calls: Call[] = []
  readonly events: Entry[] = []
  /** Those that the engine has named as silent. */
  readonly silences: Silent[] = []
  readonly interrupt = new AbortController()
  /** Sessions, journals and locks that are open, and how the operating system closes each. */
  readonly resources = new Map<object, () => void>()
  readonly pid: number
  /** `World.storeVersion` when it began. */
  readonly storeVersion: number
  /** When it began, the store had a record that only awaited its removal. */
  readonly foundLeftover: boolean
  /** What its action has said besides the progress. */
  readonly notices: Notice[] = []
  /** `World.lost` when it began. */
  readonly foundLost: readonly string[]
  /** What a failover has said before its wait for late commands. */
  earlyCheck: FamilyCheck | null = null
  /** Milliseconds since 1970. */
  readonly startedAt: number
  /** The rotation that it works on, once it has reported that. */
  rotationId: string | null = null
  #end: End | null = null
  #sleepers: (() => void)[] = []

  constructor(
    readonly world: World,
    readonly machine: Machine,
    readonly commandLine: string,
  ) {
    this.pid = world.processes.push(this)
    this.storeVersion = world.storeVersion
    this.foundLeftover = world.record !== world.storedRecord
    this.foundLost = world.lost
    this.startedAt = world.time.ms
  }

  /** @throws whatever the command threw */
  get summary(): Summary {
    if (this.#end === null)
      throw new Error(`"${this.commandLine}" has no summary: it's ${this.state}`)
    if ('error' in this.#end) throw this.#end.error
    if (!('summary' in this.#end)) throw new Error(`"${this.commandLine}" had no rotation`)
    return this.#end.summary
  }

  /** What stopped the command before it had a rotation. @throws any other error of the command */
  get refusal(): LockstepError | null {
    if (this.#end === null || !('error' in this.#end)) return null
    if (this.#end.error instanceof LockstepError) return this.#end.error
    throw this.#end.error
  }

  /** What a `--due` found, if it had nothing to do. */
  get notDue(): NotDue | null {
    return this.#end !== null && 'notDue' in this.#end ? this.#end.notDue : null
  }

  /** What a check found, if it got that far. @throws any error but `INTERRUPTED` */
  get check(): FamilyCheck | null {
    if (this.refusal !== null && this.refusal.problem.code !== 'INTERRUPTED') throw this.refusal
    return this.#end !== null && 'check' in this.#end ? this.#end.check : null
  }

  /** How a failover or a failback has ended, unless it was refused. */
  get recovery(): RecoveryResult | null {
    return this.#end !== null && 'recovery' in this.#end ? this.#end.recovery : null
  }

  get outcome(): Summary['outcome'] | 'killed' | 'asleep' | 'not-due' | 'stopped' {
    if (this.recovery !== null) return this.recovery.outcome
    if (this.notDue !== null) return 'not-due'
    if (this.refusal !== null) return 'refused'
    return this.state === 'killed' || this.state === 'asleep' ? this.state : this.summary.outcome
  }

  get codes(): string[] {
    if (this.notDue !== null) return this.notDue.problem === null ? [] : [this.notDue.problem.code]
    if (this.refusal !== null) return [this.refusal.problem.code]
    return (this.recovery ?? this.summary).problems.map(({ code }) => code)
  }

  /** The calls that have all these words, as in `World.at`. */
  callsOf(words: string): Call[] {
    return this.calls.filter(matcher(words))
  }

  run(work: Promise<Summary | NotDue | FamilyCheck | RecoveryResult>): void {
    work.then(
      (result) => this.#finish(endOf(result)),
      (error) => this.#finish({ error }),
    )
  }

  #finish(end: End): void {
    if (this.state === 'killed') return
    this.#end = end
    this.state = 'ended'
  }

  /** Lets time pass until the process has ended, is killed or sleeps. */
  async stopped(): Promise<this> {
    await this.world.time.passUntil(() => this.state !== 'running')
    return this
  }

  wake(): this {
    if (this.state === 'asleep') this.state = 'running'
    for (const wake of this.#sleepers.splice(0)) wake()
    return this
  }

  kill(): void {
    this.state = 'killed'
    for (const close of this.resources.values()) close()
  }

  /** Calls a port other than an HSM. */
  async call<T>(
    name: CallName,
    subject: Subject,
    effect: () => T | Promise<T>,
    fail = failure<T>(name),
  ): Promise<T> {
    const call = this.begin(name, subject)
    if (call === null) return never()
    let result: T | undefined
    const arrive = async () => {
      result = await effect()
      this.world.tookEffect(call, result === false ? 'refused' : 'done')
    }
    // A first record that is late is only a rotation that begins later, and is killed at once.
    const ofAdmin = this.world.adminStore?.labels(`CO:${subject.user}` as UserKey).pending
    const mayBeLate = STORE_WRITES.includes(name) && Boolean(ofAdmin ?? this.world.storedRecord)
    if ((call.fault === 'kill-late' || call.fault === 'late') && mayBeLate)
      this.world.time.after(this.world.lateness(), () => void arrive())
    else if (!fails(call) || call.fault === 'no-answer') await arrive()
    if (this.state !== 'running') await this.awake()
    return fails(call) ? fail() : (result as T)
  }

  /** Records a call, and applies a process fault. Returns null if the fault prevents the call. */
  begin(name: CallName, subject: Subject): Call | null {
    if (this.calls.length === MAX_CALLS)
      this.#finish({ error: new Error('the command never ends') })
    if (this.state === 'killed' || this.calls.length === MAX_CALLS) return null
    const call: Call = {
      process: this,
      name,
      index: this.world.log.length,
      at: this.world.time.ms,
      ...subject,
    }
    const fault = this.world.faultAt(call)
    if (fault !== undefined) call.fault = fault
    if (fault?.startsWith('kill')) this.kill()
    if (fault === 'kill-before') return null
    if (fault === 'sleep') this.state = 'asleep'
    if (fault === 'ctrl-c') this.interrupt.abort('SIGINT')
    this.calls.push(call)
    this.world.observer?.sent(call)
    return call
  }

  /** Returns when the process can continue: never if it's killed. */
  async awake(): Promise<void> {
    if (this.state === 'asleep') await new Promise<void>((resolve) => this.#sleepers.push(resolve))
    if (this.state === 'killed') await never()
  }

  async wait(ms: number, signal?: AbortSignal): Promise<void> {
    await this.world.time.wait(ms, signal)
    if (this.state !== 'running') await this.awake()
  }
}

const failure =
  <T>(name: CallName) =>
  (): T => {
    if (name.startsWith('lock'))
      throw new LockstepError({ code: 'LOCK_LOST', reason: 'removed', folder: '/locks' })
    if (name.startsWith('store'))
      throw new LockstepError({
        code: 'STORE_UNWRITABLE',
        reason: 'command',
        detail: `${name} failed`,
      })
    throw new LockstepError({ code: 'STATE_UNWRITABLE', reason: 'no-home' })
  }

/** Whether a call has all these words as its name, cluster, HSM, user, password or detail. */
export const matcher = (words: string): ((call: Call) => boolean) => {
  const wanted = words.split(' ').filter((word) => word !== '')
  return ({ name, target, user, password, detail }) =>
    wanted.every(
      (word) =>
        word === name ||
        word === user ||
        word === password ||
        word === detail ||
        word === target?.clusterId ||
        target?.hsms.some(({ hsmId }) => hsmId === word),
    )
}
