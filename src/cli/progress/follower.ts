import { sharedAbortController } from '../../common/shared-abort.js'
import type { Silence } from '../../common/silence.js'
import { firstLine } from '../../common/text.js'
import { type Family, openFamily } from '../../family/family.js'
import type { Host, HostEvent } from '../../family/host.js'
import type { Settings } from '../../family/settings.js'
import type { RotationState } from '../../rotation/history/state.js'
import { errorOf } from '../advice/advise.js'
import type { NextStep } from '../error-report.js'
import { EXIT, type ExitCode } from '../exit-codes.js'
import { leaveOnInterrupt, stopOnInterrupt } from '../interrupts.js'
import type { Output } from '../output.js'
import type { Display } from '../tasks/display.js'
import type { ScreenOptions } from '../tasks/screen.js'
import { terminalHost } from '../terminal-host.js'
import type { NotDueDocument } from '../views/not-due.js'
import { type ListenerFlags, Listeners } from './listeners.js'
import type { FinalDocument } from './notifier.js'

/** The list is redrawn only if nothing else writes to the terminal. */
export const screenOptionsOf = ({ json, note }: Output, flags: ListenerFlags): ScreenOptions => {
  const isTerminal = process.stdout.isTTY && process.stderr.isTTY && process.env['TERM'] !== 'dumb'
  return { live: isTerminal && !json && flags.events !== '-', write: note }
}

/** Follows an action that changes HSMs: with listr2 tasks, `--events`, `--notify` and signals. */
export abstract class Follower<Shown extends Display = Display> {
  protected readonly output: Output
  protected readonly listeners: Listeners
  protected readonly stop = sharedAbortController()
  /** That of the engine's latest run. */
  protected state: RotationState | null = null
  /** After an interrupt, it keeps those that the run has given up. */
  protected silences: readonly Silence[] = []
  protected hasBegun = false

  constructor(
    output: Output,
    protected readonly settings: Settings,
    protected readonly flags: ListenerFlags,
    protected readonly display: Shown,
  ) {
    this.output = flags.events === '-' ? { ...output, log: output.note } : output
    this.listeners = new Listeners(flags, display.note)
  }

  /** Shows the events that only this kind of action has. */
  protected abstract onEvent(event: HostEvent): void

  /** Returns what you can do instead of waiting. */
  protected abstract adviseSilences(silences: readonly Silence[]): NextStep | null

  /** Says how things are left, and exits. */
  protected abstract exitNow(): never

  /** Runs the action. If it throws, the listeners hear of that. */
  protected async follow<Result>(action: (family: Family) => Promise<Result>): Promise<Result> {
    const { line, json, explain } = this.output
    const family = openFamily(this.settings, this.host())
    leaveOnInterrupt(() => this.exitNow())
    try {
      await this.listeners.open(family, line, json)
      return await action(family)
    } catch (error) {
      const { report, exitCode } = await explain(error as Error)
      await this.end({ error: report }, exitCode)
      throw error
    }
  }

  protected host(): Host {
    const { note, suspend, aroundHook } = this.display
    const onSilences = (silences: readonly Silence[]) => {
      const next = this.adviseSilences(silences)
      this.listeners.onSilences(silences, next)
      return next
    }
    const own = { emit: (event: HostEvent) => this.#emit(event), signal: this.stop.signal }
    return { ...terminalHost({ ...this.output, note, suspend, onSilences }, own), aroundHook }
  }

  #emit(event: HostEvent): void {
    if (event.type === 'progress') {
      this.state = event.state
      this.display.onEvent(event.entry, event.state)
      this.listeners.onEvent(event.entry, event.state)
    } else if (event.type === 'silence') {
      const givenUp = this.stop.signal.aborted ? this.silences : []
      this.silences = [...new Set([...givenUp, ...event.silences])]
      this.display.countDown(event.silences)
    } else if (event.type === 'begun' && !this.hasBegun) {
      this.hasBegun = true
      stopOnInterrupt(this.stop, this.display.note, () => this.exitNow())
    }
    this.onEvent(event)
  }

  protected async end(document: FinalDocument | NotDueDocument, exitCode: ExitCode): Promise<void> {
    this.noteExitCode(document.error, exitCode)
    await Promise.all([this.display.end(), this.listeners.end(document, exitCode)])
    // A receiver that failed has added a note.
    await this.display.end()
  }

  /** The document goes to stdout, which a job may not keep. */
  protected noteExitCode(error: FinalDocument['error'], exitCode: ExitCode): void {
    if (this.output.json && error !== null)
      this.display.note(`Exit code ${exitCode}, ${error.code}: ${firstLine(error.message)}`)
  }

  /** Exits with a result that people have been shown. */
  protected exitWith(document: object): never {
    if (this.output.json) this.output.logJson(document)
    return process.exit()
  }

  /** Exits for an interrupt that has come before any change. */
  protected exitUnchanged(): never {
    const error = errorOf({ code: 'INTERRUPTED', reason: 'before-changes' }, this.output.line)
    this.listeners.endNow({ error }, EXIT.interrupted)
    this.output.logError(error)
    return process.exit(EXIT.interrupted)
  }
}
