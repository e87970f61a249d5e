import { sharedAbortController } from '../../common/shared-abort.js'
import { firstLine, formatList, formatTime } from '../../common/text.js'
import type { RecoveryPlan, RecoveryResult } from '../../dr/recovery.js'
import { type Family, openFamily } from '../../family/family.js'
import type { Host, HostEvent } from '../../family/host.js'
import type { Settings } from '../../family/settings.js'
import type { Entry } from '../../rotation/journal/events.js'
import { errorOf } from '../advice/advise.js'
import { headlineOf } from '../catalog/catalog.js'
import type { Called } from '../check/row.js'
import { EXIT } from '../exit-codes.js'
import { leaveOnInterrupt, stopOnInterrupt } from '../interrupts.js'
import type { Output } from '../output.js'
import { isLive } from '../progress/follow-run.js'
import { type ListenerFlags, Listeners } from '../progress/listeners.js'
import { noteWorkDone } from '../terminal/output.js'
import { terminalHost } from '../terminal-host.js'
import { noticeOf, WAITS } from '../views/events.js'
import {
  exitCodeOfRecovery,
  headlineOfRecovery,
  type RecoveryDocument,
  readyIn,
  recoveryDocument,
  renderEarlyCheck,
  renderRecovery,
} from './document.js'
import { renderRecoveryPlan } from './plan-view.js'
import { TaskList } from './task-list.js'

/**
 * Follows a failover or a failback: with listr2 tasks, `--events`, `--notify` and signals. Then it
 * shows how it has ended, and sets the exit code.
 */
export class RecoveryFollower {
  readonly #list: TaskList
  readonly #listeners: Listeners
  readonly #called: Called
  readonly #stop = sharedAbortController()
  /** Each of its runs opens the store, and would repeat the same warnings. */
  readonly #notices = new Set<string>()
  #plan: RecoveryPlan | null = null
  #hasBegun = false
  #isSimulator = false

  constructor(
    private readonly output: Output,
    settings: Settings,
    private readonly flags: ListenerFlags,
  ) {
    this.#list = new TaskList({ live: isLive(output, flags.events === '-'), write: output.note })
    this.#listeners = new Listeners(flags, this.#list.note)
    this.#called = { line: output.line, settings }
  }

  /** Runs the action, and returns its JSON. */
  async run(action: (family: Family) => Promise<RecoveryResult>): Promise<RecoveryDocument> {
    const { line, json, explain } = this.output
    const family = openFamily(this.#called.settings, this.#host())
    leaveOnInterrupt(() => this.#exitNow())
    try {
      this.#isSimulator = await family.usesSimulator()
      await this.#listeners.open(family, line, json)
      this.#list.note('Asking every Region. Nothing changes yet.')
      return await this.#show(await action(family).finally(() => this.#list.end()))
    } catch (error) {
      const { report, exitCode } = await explain(error as Error)
      await this.#listeners.end({ error: report }, exitCode)
      throw error
    }
  }

  #host(): Host {
    const { note, suspend } = this.#list
    const own = { emit: (event: HostEvent) => this.#onEvent(event), signal: this.#stop.signal }
    const host = terminalHost({ ...this.output, note, suspend }, own)
    return {
      ...host,
      emit: (event) => {
        if (event.type !== 'notice' || this.#isNew(JSON.stringify(event.notice))) host.emit?.(event)
      },
      aroundHook: (run, hook) => {
        note(`Running --${hook}`)
        return suspend(run)
      },
    }
  }

  #isNew(notice: string): boolean {
    const isNew = !this.#notices.has(notice)
    this.#notices.add(notice)
    return isNew
  }

  #onEvent(event: HostEvent): void {
    const list = this.#list
    if (event.type === 'recovery-plan') {
      this.#plan = event.plan
      list.note(renderRecoveryPlan(event.plan, this.#called, this.#isSimulator))
    } else if (event.type === 'begun' && !this.#hasBegun) {
      this.#hasBegun = true
      stopOnInterrupt(this.#stop, list.note, () => this.#exitNow())
      list.begin(this.#plan?.tasks ?? [])
    } else if (event.type === 'task-ended') {
      list.finish(event.task)
      this.#listeners.write({ type: 'task', ...event.task })
    } else if (event.type === 'linking') {
      list.show(`Waiting for AWS to replicate to ${formatList(event.regions)}`)
    } else if (event.type === 'early-check') {
      list.note(renderEarlyCheck(event.check, event.until, event.isUnconfirmed, this.#called))
      list.show(`Waiting until ${formatTime(event.until)}`)
      this.#listeners.write({ type: 'ready', regions: readyIn(event.check) })
    } else if (event.type === 'progress') {
      this.#listeners.onEvent(event.entry, event.state)
      this.#follow(event.entry)
    }
  }

  #follow({ at, event }: Entry): void {
    const list = this.#list
    if (event.type === 'wait')
      list.show(`Waiting until ${formatTime(event.until)}: ${WAITS[event.reason]}`)
    else if (event.type === 'write')
      list.show(`${event.where.region}: setting the password of ${event.user}`)
    else if (event.type === 'problem') list.note(headlineOf(event.problem))
    else {
      const notice = noticeOf(at, event)
      if (notice !== null) list.note(notice)
    }
  }

  async #show(result: RecoveryResult): Promise<RecoveryDocument> {
    const { json, log, note } = this.output
    const print = json || this.flags.events === '-' ? note : log
    const document = recoveryDocument(result, this.#called)
    const exitCode = exitCodeOfRecovery(result)
    process.exitCode = exitCode
    if (result.outcome === 'planned')
      print(renderRecoveryPlan(result.plan, this.#called, this.#isSimulator))
    else {
      noteWorkDone()
      print(json ? headlineOfRecovery(document) : `\n${renderRecovery(document, this.#called)}`)
    }
    const { error, plan, outcome } = document
    const text = [headlineOfRecovery(document), error && firstLine(error.message)]
      .filter(Boolean)
      .join('. ')
    // Their commands may have a hook in them, which only the operator may see.
    const { check: _check, next: _next, ...forOthers } = document
    await this.#listeners.endAs(`${plan.action}-${outcome}`, text, forOthers, exitCode)
    return document
  }

  #exitNow(): never {
    this.#list.release()
    const problem = this.#hasBegun
      ? ({ code: 'INTERRUPTED' } as const)
      : ({ code: 'INTERRUPTED', reason: 'before-changes' } as const)
    const error = errorOf(problem, this.output.line)
    const exitCode = this.#hasBegun ? EXIT.paused : EXIT.interrupted
    this.#listeners.endNow({ error }, exitCode)
    this.output.logError(error)
    return process.exit(exitCode)
  }
}
