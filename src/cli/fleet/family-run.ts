import { LockstepError } from '../../common/errors.js'
import type { Silence } from '../../common/silence.js'
import { formatTime } from '../../common/text.js'
import type { DueOptions } from '../../family/actions/due.js'
import type { Family } from '../../family/family.js'
import type { Host, HostEvent, Preview } from '../../family/host.js'
import type { Settings } from '../../family/settings.js'
import type { RotationState } from '../../rotation/history/state.js'
import { adviseSilences } from '../advice/silence.js'
import { formatNotice } from '../catalog/catalog.js'
import type { ChosenFamily } from '../family-command.js'
import type { Output } from '../output.js'
import type { EventLog } from '../progress/event-log.js'
import { summarizeInterrupted } from '../progress/follow-run.js'
import { Listeners } from '../progress/listeners.js'
import { type Display, openDisplay } from '../tasks/display.js'
import { terminalHost } from '../terminal-host.js'
import { awaitingRemoval } from '../views/events.js'
import { hookWarning, renderPreview } from '../views/plan.js'
import { type FamilyResult, resultOfError, resultOfRun } from './results.js'
import type { SharedScreen } from './shared-screen.js'

/** What the families of one command have in common. */
export interface Shared {
  readonly output: Output
  readonly options: DueOptions
  readonly screen: SharedScreen
  readonly events: EventLog | null
  readonly signal: AbortSignal
}

/** The part of one family in a `rotate start --due` for several. */
export class FamilyRun {
  /** What to open the family with. One that has a mistake is opened only to report that. */
  readonly settings: Settings
  readonly host: Host
  readonly #output: Output
  readonly #display: Display
  readonly #listeners: Listeners
  /** In a terminal, the steps of a few families would push all warnings off the screen. */
  readonly #isBrief: boolean
  #state: RotationState | null = null
  #result: FamilyResult | null = null
  #reported: Promise<void> | null = null
  #onDone = () => {}

  constructor(
    private readonly chosen: ChosenFamily,
    private readonly shared: Shared,
  ) {
    const { name, line } = chosen
    const { screen, events, options, signal } = shared
    this.settings = chosen.problem === null ? chosen.settings : chosen.readable
    this.#isBrief = process.stderr.isTTY === true && !shared.output.verbose
    const write = (text: string) => screen.print(name, text)
    this.#display = openDisplay({ live: false, brief: this.#isBrief, write })
    const { note, aroundHook } = this.#display
    this.#output = { ...shared.output, line, note }

    const log: EventLog | null = events && {
      write: (entry) => events.write({ ...entry, family: name }),
      close: async () => undefined,
    }
    this.#listeners = new Listeners({ due: true, 'dry-run': options.dryRun }, note, log)

    const suspend: Display['suspend'] = (work) =>
      this.#display.suspend(() => screen.ask(name, work))
    const emit = (event: HostEvent) => this.#onEvent(event)
    const onSilences = (silences: readonly Silence[]) => {
      const summary = this.#state && summarizeInterrupted(this.#state)
      const next = adviseSilences(silences, summary, line, this.settings)
      this.#listeners.onSilences(silences, next)
      return next
    }
    const host = terminalHost({ ...this.#output, suspend, onSilences }, { emit, signal })
    this.host = { ...host, aroundHook, onHookOutput: screen.outputOf(name) }
  }

  /** How the family has ended, or how it's left if the program exits now. */
  get result(): FamilyResult {
    if (this.#result !== null) return this.#result
    if (this.#state === null) return resultOfError(new LockstepError(INTERRUPTED), this.chosen)
    const summary = summarizeInterrupted(this.#state)
    return resultOfRun({ summary, preview: null }, this.settings, this.#output, false)
  }

  /**
   * Rotates the family if it's due, and reports how that has ended. It never throws.
   * @param onDone is called if only the wait for its record's removal is left
   */
  async run(family: Family, onDone = () => {}): Promise<void> {
    this.#onDone = onDone
    const result = await this.#rotate(family).catch((error: unknown) => this.#explain(error))
    await this.#report(result)
  }

  /** Only the first result counts: it may have come before the action has returned. */
  #report(result: FamilyResult): Promise<void> {
    this.#result ??= result
    this.#reported ??= this.#end(result)
    return this.#reported
  }

  async #end(result: FamilyResult): Promise<void> {
    await Promise.all([this.#display.end(), this.#listeners.end(result.document, result.exitCode)])
    const ending = `Exit code ${result.exitCode}, ${result.outcome}: ${result.detail}`
    this.#output.note(`${formatTime(new Date().toISOString())} ${ending}`)
    await this.#display.end()
  }

  /** For a program that is about to exit. */
  endNow(): void {
    const { document, exitCode } = this.result
    this.#listeners.endNow(document, exitCode)
  }

  async #rotate(family: Family): Promise<FamilyResult> {
    const { options, signal } = this.shared
    const { problem, line } = this.chosen
    if (signal.aborted) throw new LockstepError(INTERRUPTED)
    const opened = this.#listeners.open(family, line, false)
    if (problem !== null) {
      // The mistake may be why it can't notify, so that is what to report.
      await opened.catch(() => undefined)
      throw new LockstepError(problem)
    }
    await opened
    const result = await family.rotateIfDue(options)
    return resultOfRun(result, this.settings, this.#output, options.dryRun === true)
  }

  #explain(thrown: unknown): FamilyResult {
    const error = thrown instanceof Error ? thrown : new Error(String(thrown))
    const isBug = !(error instanceof LockstepError)
    if (isBug && process.env['DEBUG']) this.#output.note(error.stack ?? '')
    return resultOfError(error, this.chosen)
  }

  #onEvent(event: HostEvent): void {
    if (event.type === 'progress') {
      this.#state = event.state
      if (this.#isBrief && event.entry.event.type === 'run')
        this.#output.note(`${formatTime(event.entry.at)} Started`)
      this.#display.onEvent(event.entry, event.state)
      this.#listeners.onEvent(event.entry, event.state)
    } else if (event.type === 'plan') {
      this.#showPlan(event.preview)
    } else if (event.type === 'done') {
      const { summary, until } = event
      const result = resultOfRun({ summary, preview: null }, this.settings, this.#output, false)
      void this.#report(result).then(() => {
        this.#output.note(awaitingRemoval(until))
        this.#onDone()
      })
    } else if (event.type === 'notice' && event.notice.code === 'LEFT_PAUSED') {
      this.#listeners.notifyOnlyAtEnd()
    }
  }

  /** A dry run shows its plans at the end, and with `--yes` no question is about one. */
  #showPlan(preview: Preview): void {
    const { confirmed, dryRun } = this.shared.options
    const { note, line } = this.#output
    if (this.#isBrief && (confirmed || dryRun)) {
      for (const text of hookWarning(preview.invocation)) note(text)
      for (const warning of preview.warnings) note(formatNotice(warning, line))
    } else {
      note(renderPreview(preview, this.settings, this.#output))
    }
  }
}

const INTERRUPTED = { code: 'INTERRUPTED', reason: 'before-changes' } as const
