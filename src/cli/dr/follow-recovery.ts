import type { Notice } from '../../common/problems/problem.js'
import type { Silence } from '../../common/silence.js'
import { firstLine, formatList } from '../../common/text.js'
import type { RecoveryPlan, RecoveryResult, TaskResult } from '../../dr/result.js'
import type { Family } from '../../family/family.js'
import type { Host, HostEvent } from '../../family/host.js'
import type { Settings } from '../../family/settings.js'
import { adviseSilences, withSilences } from '../advice/silence.js'
import { formatNotice } from '../catalog/catalog.js'
import { step } from '../catalog/row.js'
import type { Called } from '../check/row.js'
import { EXIT } from '../exit-codes.js'
import type { Output } from '../output.js'
import { summarizeInterrupted } from '../progress/follow-run.js'
import { Follower, screenOptionsOf } from '../progress/follower.js'
import type { ListenerFlags } from '../progress/listeners.js'
import { noteWorkDone } from '../terminal/output.js'
import {
  exitCodeOfRecovery,
  headlineOfRecovery,
  type RecoveryDocument,
  recoveryDocument,
  renderEarlyCheck,
  renderRecovery,
} from './document.js'
import { renderRecoveryPlan } from './plan-view.js'
import { TaskList } from './task-list.js'
import { usableIn } from './verdict.js'

const LATE_COMMAND = 'an earlier command may still arrive'

/** The advice if a silent cluster can't be skipped, as when it's the only one left. */
const KEEP_WAITING = step(
  'Keep waiting: CloudHSM CLI can take 87 s to give up on an HSM, even a skipped one.',
)

/** Follows a failover or a failback. Then it shows how it has ended, and sets the exit code. */
export class RecoveryFollower extends Follower<TaskList> {
  readonly #called: Called
  readonly #tasks: TaskResult[] = []
  /** By secret, the Regions that AWS has yet to replicate it to. */
  readonly #awaited = new Map<string, readonly string[]>()
  #plan: RecoveryPlan | null = null
  #result: RecoveryResult | null = null
  #isSimulator = false

  constructor(output: Output, settings: Settings, flags: ListenerFlags) {
    super(output, settings, flags, new TaskList(screenOptionsOf(output, flags)))
    this.#called = { line: output.line, settings }
  }

  /** Runs the action, and returns its JSON. */
  async run(action: (family: Family) => Promise<RecoveryResult>): Promise<RecoveryDocument> {
    const ended = await this.follow(async (family) => {
      this.#isSimulator = await family.usesSimulator()
      this.display.note('Asking every Region. Nothing changes yet.')
      return action(family)
    })
    const result = { ...ended, runs: ended.runs.map((run) => withSilences(run, this.silences)) }
    this.#result = result
    if (result.outcome !== 'planned') noteWorkDone()
    await this.display.end()
    // A receiver that fails adds a note, which must not come after the verdict.
    await this.#notify(result)
    return this.#show(result)
  }

  protected override host(): Host {
    const host = super.host()
    const emit = (event: HostEvent) =>
      event.type === 'notice' ? this.#onNotice(event.notice) : host.emit?.(event)
    return { ...host, emit }
  }

  #onNotice(notice: Notice): void {
    // These are headings of the lists of `repair`.
    if (notice.code === 'CHANGING_ADMIN' || notice.code === 'ADMINS_REPAIRED') return
    // Its own words say that nothing has changed yet.
    if (notice.code === 'AWAITS_LAST_ROTATION') this.display.show(LATE_COMMAND, notice.until)
    else this.display.noteOnce(formatNotice(notice, this.output.line))
  }

  protected onEvent(event: HostEvent): void {
    const list = this.display
    if (event.type === 'recovery-plan') {
      this.#plan = event.plan
      list.note(renderRecoveryPlan(event.plan, this.#called, this.#isSimulator))
    } else if (event.type === 'begun') {
      list.begin(this.#plan?.tasks ?? [])
    } else if (event.type === 'task-ended') {
      this.#tasks.push(event.task)
      this.#awaited.clear()
      list.finish(event.task)
      this.listeners.write({ type: 'task', ...event.task })
    } else if (event.type === 'linking') {
      this.#awaited.set(event.name, event.regions)
      const regions = [...new Set([...this.#awaited.values()].flat())].sort()
      if (regions.length > 0)
        list.show(`Waiting for AWS to replicate to ${formatList(regions)}, which can take minutes`)
      for (const region of event.failed) list.noteOnce(renderFailedOverwrite(region))
    } else if (event.type === 'early-check') {
      const usable = usableIn(event.check.regions, this.#openRun())
      list.note(renderEarlyCheck(event, usable, this.#called))
      this.listeners.write({ type: 'ready', regions: usable.ready, degraded: usable.degraded })
    } else if (event.type === 'done') {
      list.show(LATE_COMMAND, event.until)
    }
  }

  /** Outside a run, only a check waits: briefly, and also for what is skipped. */
  protected adviseSilences(silences: readonly Silence[]) {
    const run = this.#openRun()
    if (run === null) return null
    const isUnnamed = silences.some(
      (one) => one.kind === 'hsm' && one.suspects.some(({ hsmIds }) => hsmIds.length === 0),
    )
    return (
      adviseSilences(silences, run, this.output.line, this.settings) ??
      (isUnnamed ? KEEP_WAITING : null)
    )
  }

  #openRun() {
    const { state } = this
    return state?.stopped === null && state.finished === null ? summarizeInterrupted(state) : null
  }

  #notify(result: RecoveryResult): Promise<void> {
    const document = recoveryDocument(result, this.#called)
    const { error, plan, outcome } = document
    const text = [headlineOfRecovery(document), error && firstLine(error.message)]
      .filter(Boolean)
      .join('. ')
    // Their commands may have a hook in them, which only the operator may see.
    const { check: _check, next: _next, ...withoutCommands } = document
    const exitCode = exitCodeOfRecovery(result)
    const event = `${plan.action}-${outcome}${exitCode === EXIT.issues ? '-with-issues' : ''}`
    this.noteExitCode(error, exitCode)
    return this.listeners.endAs(event, text, withoutCommands, exitCode)
  }

  #show(result: RecoveryResult): RecoveryDocument {
    const { json, log, note } = this.output
    const print = json ? note : log
    const document = recoveryDocument(result, this.#called)
    process.exitCode = exitCodeOfRecovery(result)
    if (result.outcome === 'planned')
      print(renderRecoveryPlan(result.plan, this.#called, this.#isSimulator))
    else print(json ? headlineOfRecovery(document) : `\n${renderRecovery(document, this.#called)}`)
    return document
  }

  protected exitNow(): never {
    this.display.release()
    if (!this.hasBegun || this.#plan === null) return this.exitUnchanged()
    const run = this.#openRun()
    const result = this.#result ?? {
      outcome: 'stopped',
      plan: this.#plan,
      tasks: this.#tasks,
      runs: run === null ? [] : [run],
      problems: run?.problems ?? [{ code: 'INTERRUPTED' }],
      check: null,
    }
    const document = this.#show(result)
    const { error } = document
    if (error !== null) this.listeners.endNow({ error }, exitCodeOfRecovery(result))
    return this.exitWith(document)
  }
}

const renderFailedOverwrite = (region: string): string =>
  `AWS has failed to overwrite a secret in ${region}. It may still be removing the old replica, so lockstep keeps trying for some minutes.\nFor the reason, see "If AWS refuses to overwrite a copy" in docs/disaster-recovery.md.`
