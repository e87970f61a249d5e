import type { RunEvent } from '../../src/common/operator.js'
import { LATE_COMMANDS } from '../../src/rotation/steps/waits.js'
import type { Call } from '../world/calls.js'
import { STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import type { Claims, Run } from './commands.js'

/** What the rest of the judge knows of a Region. */
interface Witness {
  /** Returns the run that has written the newest revision of its state. */
  writerOf(region: string): number | undefined
  /** Tells whether others have meddled with its HSMs or its secret since its last repair. */
  isExcused(region: string): boolean
}

type State = NonNullable<ReturnType<World['state']>>

/** Promise 8: a change stops one stage at a time, and doesn't keep a Region stopped for longer than it must. */
export class Stages {
  /** Each Region's newest revision. */
  readonly #states = new Map<string, State>()
  /** For each Region that is stopped, the run that did that, and whether it should be able to undo it. */
  readonly #stops = new Map<string, { pid: number; isUndoable: boolean }>()
  /** The Regions that were pending when their lease was last taken. */
  readonly #pending = new Set<string>()
  /** How often a run has taken another's lease in a Region that was changing. */
  #takeovers = 0

  constructor(
    private readonly world: World,
    private readonly witness: Witness,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Judges a call right after its effect. */
  arrived(call: Call, run: Run): void {
    if (call.name === 'PutSecretValue' && call.secret === STATE) this.#stateWritten(call, run)
    // Exempt: a hook of a run that was taken over can still finish.
    for (const region of call.name === 'before-change' ? (call.regions ?? []) : []) {
      if (this.witness.writerOf(region) === call.pid && !this.#stops.has(region))
        this.fail(`run ${call.pid} stops ${region}, whose state doesn't say so`)
    }
  }

  /** After a single kill, a failover with a secret waits for late commands only in an undo. */
  reported(event: RunEvent, { command, process }: Run): void {
    const { settings, processes, calls } = this.world
    if (command !== 'failover' || settings.secret === undefined) return
    if (event.type !== 'wait-started' || event.what !== LATE_COMMANDS) return
    if (process.events.some(({ type }) => type === 'undo-started')) return
    const troubled = processes.filter(
      ({ pid, state }) =>
        pid !== process.pid &&
        (state !== 'ended' || calls.all.some((call) => call.pid === pid && call.fault)),
    )
    const wasTakenOver = this.#takeovers > 1
    // Exempt: a Region that starts to refuse its password while its standby user is being changed.
    const isHarmed = settings.regions.some(
      (region) => this.witness.isExcused(region) && !this.#stops.has(region),
    )
    if (troubled.length <= 1 && !wasTakenOver && !isHarmed)
      this.fail(`run ${process.pid} is a failover, and waits although it could finish the change`)
  }

  /** If nothing but a logged-in client has made a stage fail, its applications run again. */
  ended({ process: { pid, hasMissedSigner }, skip }: Run, { error }: Claims): void {
    if (error?.code !== 'USER_LOGGED_IN' && error?.code !== 'WRITE_FAILED') return
    const calls = this.world.calls.matching({ pid })
    // Exempt: a run that has lost a lease of its stage, or can't write a state, undoes nothing.
    if (
      calls.some(
        ({ fault, outcome = '' }) => fault || /^(ResourceExists|LimitExceeded)/.test(outcome),
      )
    )
      return
    if (skip.some((word) => word.startsWith('hsm-'))) return
    // Exempt: an undo needs new signatures, as any other write does.
    if (hasMissedSigner) return
    const changing = this.world.settings.regions.filter(
      (region) => this.#states.get(region)?.changing && !skip.includes(region),
    )
    // Exempt: a stage is undone only if all its Regions had a working password that the state knows.
    const isUndoable = changing.every((region) => {
      const stop = this.#stops.get(region)
      const isOwn = stop?.pid === pid && this.witness.writerOf(region) === pid
      return isOwn && stop.isUndoable && this.#isHealthy(region)
    })
    if (changing.length > 0 && isUndoable)
      this.fail(`run ${pid} leaves ${changing} stopped, although it could have gone back`)
  }

  #stateWritten({ region = '', pid }: Call, run: Run): void {
    const before = this.#states.get(region)
    const after = this.world.state(region)
    if (after === null || after.revision === before?.revision) return
    this.#states.set(region, after)
    if (after.lease && after.lease.holder !== before?.lease?.holder)
      this.#leaseTaken(region, before)
    if (!after.changing?.stopped) this.#stops.delete(region)
    else if (!this.#stops.has(region)) {
      this.#stopped(region, run)
      const hasOldPassword = after.serving !== null && after.serving !== after.changing.generation
      const servesAll =
        this.world.served(region).length === this.world.loginsOf(region, after.serving).length
      this.#stops.set(region, { pid, isUndoable: hasOldPassword && servesAll && !before?.changing })
    }
  }

  #leaseTaken(region: string, before: State | undefined): void {
    if (before?.changing && before.lease) this.#takeovers += 1
    const wanted = before?.decisions.at(-1)?.generation
    if (wanted && wanted !== before?.serving && !before?.changing) this.#pending.add(region)
    else this.#pending.delete(region)
  }

  /** Judges the write with which a run is about to stop a Region's applications. */
  #stopped(region: string, { command, process: { pid } }: Run): void {
    const mustLeaveAlone =
      command === 'failover' || (command === 'failback' && this.#pending.has(region))
    if (mustLeaveAlone && this.#isHealthy(region) && this.world.works(region))
      this.fail(`run ${pid} is a ${command}, and stops ${region}, which works`)
    if (command === 'failover') return

    // Another run has stopped those Regions that this one skips, or has lost.
    const others = [...this.#stops.keys()].filter((other) => this.witness.writerOf(other) === pid)
    const other = others.find((one) => this.#stageOf(one) !== this.#stageOf(region))
    if (other) this.fail(`run ${pid} stops ${region} while ${other} is stopped`)
  }

  #isHealthy(region: string): boolean {
    const hsms = this.world.hsms.in(region)
    return !this.witness.isExcused(region) && hsms.every(({ isReachable }) => isReachable)
  }

  /** Names the stage that lockstep.yaml gives a Region. */
  #stageOf(region: string): string {
    const { stages, secret, members } = this.world.settings
    if (stages === undefined && secret === undefined) return 'the only one'
    const named = stages?.find((stage) => stage.some((name) => name === region))
    const isCold = members.every((member) => member.region !== region || member.role === 'cold')
    return named?.join() ?? (isCold ? 'cold' : region)
  }
}
