import { existsSync } from 'node:fs'
import { sharedAbortController } from '../../common/shared-abort.js'
import type { Silence } from '../../common/silence.js'
import { firstLine, formatTime } from '../../common/text.js'
import type { NotDue } from '../../family/actions/due.js'
import type { RotationChoice } from '../../family/actions/locate.js'
import type { RotationResult } from '../../family/actions/run.js'
import { type Family, openFamily } from '../../family/family.js'
import type { HostEvent } from '../../family/host.js'
import type { Settings } from '../../family/settings.js'
import { isFirstRun, type RotationState } from '../../rotation/history/state.js'
import { type Summary, summarize } from '../../rotation/history/summary.js'
import { journalPath } from '../../rotation/journal/journal-directory.js'
import { documentOf, errorOf, type RotationDocument } from '../advice/advise.js'
import { exitCodeOfRotation } from '../advice/exit-code.js'
import { adviseSilences, withSilences } from '../advice/silence.js'
import { renderError } from '../error-report.js'
import { EXIT, type ExitCode } from '../exit-codes.js'
import { leaveOnInterrupt, stopOnInterrupt } from '../interrupts.js'
import type { Output } from '../output.js'
import { type Display, openDisplay } from '../tasks/display.js'
import { noteWorkDone } from '../terminal/output.js'
import { terminalHost } from '../terminal-host.js'
import { awaitingRemoval } from '../views/events.js'
import { type NotDueDocument, notDueDocument } from '../views/not-due.js'
import { renderPreview } from '../views/plan.js'
import { type Past, renderRotation } from '../views/rotation.js'
import { type ListenerFlags, Listeners } from './listeners.js'
import type { FinalDocument } from './notifier.js'

/**
 * Follows one run of the engine: with listr2 tasks, `--events`, `--notify` and signals. Then it
 * shows how the run has ended, and sets the exit code.
 */
export class RunFollower {
  readonly #screen: Output
  readonly #display: Display
  readonly #listeners: Listeners
  readonly #stop = sharedAbortController()
  #state: RotationState | null = null
  /** After an interrupt, it keeps those that the run has given up. */
  #silences: readonly Silence[] = []
  /** It's set if the result came before the action has returned. */
  #shown: Promise<RotationDocument> | null = null
  /** The result, once it's on the screen. */
  #document: RotationDocument | null = null

  constructor(
    output: Output,
    private readonly settings: Settings,
    private readonly flags: ListenerFlags,
  ) {
    const hasEvents = flags.events === '-'
    this.#screen = hasEvents ? { ...output, log: output.note } : output
    this.#display = displayFor(output, hasEvents)
    this.#listeners = new Listeners(flags, this.#display.note)
  }

  /** Runs an action, and returns its JSON and the plan that it has made. */
  async run(action: (family: Family) => Promise<RotationResult | NotDue>) {
    const result = await this.#follow(action)
    if (!('summary' in result)) return { preview: null, document: await this.#showNotDue(result) }
    return {
      preview: result.preview,
      document: await (this.#shown ?? this.#showRotation(result.summary)),
    }
  }

  /** Runs an action that starts a rotation or a repair. A dry run shows and returns its plan. */
  async runNew(action: (family: Family) => Promise<RotationResult | NotDue>) {
    const { document, preview } = await this.run(action)
    if (!this.flags['dry-run']) return document

    if (preview !== null && document.outcome === 'planned') {
      const { json, log, note } = this.#screen
      const show = json ? note : log
      show(renderPreview(preview, this.settings, this.#screen))
    }
    return {
      ...document,
      plan: preview?.plan ?? null,
      ...(preview?.admins && { admins: preview.admins }),
    }
  }

  async #follow<Result>(action: (family: Family) => Promise<Result>): Promise<Result> {
    const { line, json, explain } = this.#screen
    const { note, suspend, aroundHook } = this.#display
    const own = { emit: (event: HostEvent) => this.#onEvent(event), signal: this.#stop.signal }
    const onSilences = (silences: readonly Silence[]) => this.#adviseSilences(silences)
    const host = terminalHost({ ...this.#screen, note, suspend, onSilences }, own)
    const family = openFamily(this.settings, { ...host, aroundHook })
    leaveOnInterrupt(() => this.#exitNow())
    try {
      await this.#listeners.open(family, line, json)
      return await action(family)
    } catch (error) {
      const { report, exitCode } = await explain(error as Error)
      await this.#end({ error: report }, exitCode)
      throw error
    }
  }

  #onEvent(event: HostEvent): void {
    if (event.type === 'progress') {
      this.#state = event.state
      this.#display.onEvent(event.entry, event.state)
      this.#listeners.onEvent(event.entry, event.state)
    } else if (event.type === 'plan') {
      this.#display.note(renderPreview(event.preview, this.settings, this.#screen))
    } else if (event.type === 'silence') {
      const givenUp = this.#stop.signal.aborted ? this.#silences : []
      this.#silences = [...new Set([...givenUp, ...event.silences])]
      this.#display.countDown(event.silences)
    } else if (event.type === 'begun') {
      stopOnInterrupt(this.#stop, this.#display.note, () => this.#exitNow())
    } else if (event.type === 'done') {
      stopOnInterrupt(
        this.#stop,
        () => undefined,
        () => this.#exitNow(),
      )
      this.#shown ??= this.#showRotation(event.summary).finally(() => {
        if (!this.#stop.signal.aborted) this.#screen.note(`\n${awaitingRemoval(event.until)}`)
      })
    } else if (event.type === 'notice' && event.notice.code === 'LEFT_PAUSED') {
      this.#listeners.notifyOnlyAtEnd()
    }
  }

  #adviseSilences(silences: readonly Silence[]) {
    const summary = this.#state && summarizeInterrupted(this.#state)
    const next = adviseSilences(silences, summary, this.#screen.line, this.settings)
    this.#listeners.onSilences(silences, next)
    return next
  }

  async #end(document: FinalDocument | NotDueDocument, exitCode: ExitCode): Promise<void> {
    const { error } = document
    // The document goes to stdout, which a job may not keep.
    if (this.#screen.json && error !== null) {
      this.#display.note(`Exit code ${exitCode}, ${error.code}: ${firstLine(error.message)}`)
    }
    await Promise.all([this.#display.end(), this.#listeners.end(document, exitCode)])
    // A receiver that failed has added a note.
    await this.#display.end()
  }

  async #showRotation(ended: Summary): Promise<RotationDocument> {
    const summary = withSilences(ended, this.#silences)
    const { line, note } = this.#screen
    const isDryRun = this.flags['dry-run']
    if (!isDryRun) noteWorkDone()
    await this.#end(documentOf(summary, line), exitCodeOfRotation(summary))
    // This sets the result apart from the progress above it.
    if (this.#state !== null && process.stderr.isTTY) note('')
    const document = showRotation(this.#screen, summary, this.settings)
    this.#document = document
    if (isDryRun && document.error === null && document.outcome === 'paused') {
      const verb = summary.ofAdmin ? line.command : line.command.replace('rotate ', '')
      note(`Dry run: ${verb} would continue. Logins and HSMs weren't checked.`)
      process.exitCode = EXIT.done
    }
    return document
  }

  async #showNotDue(result: NotDue): Promise<NotDueDocument> {
    const { line, json, log, note } = this.#screen
    const document = notDueDocument(result, this.settings, line)
    const exitCode = document.error === null ? EXIT.done : EXIT.issues
    process.exitCode = exitCode
    await this.#end(document, exitCode)
    const show = json ? note : log
    show(`${line.family} isn't due until ${result.dueAt && formatTime(result.dueAt)}.`)
    if (document.error !== null && !json) note(renderError(document.error))
    return document
  }

  #exitNow(): never {
    if (this.#document !== null) return this.#exitWith(this.#document)
    const [screen, state] = [this.#screen, this.#state]
    this.#display.release()
    if (state === null) {
      const error = errorOf({ code: 'INTERRUPTED', reason: 'before-changes' }, screen.line)
      this.#listeners.endNow({ error }, EXIT.interrupted)
      screen.logError(error)
      return process.exit(EXIT.interrupted)
    }
    const summary = summarizeInterrupted(state)
    this.#listeners.endNow(documentOf(summary, screen.line), exitCodeOfRotation(summary))
    return this.#exitWith(showRotation(screen, summary, this.settings))
  }

  #exitWith(document: RotationDocument): never {
    if (this.#screen.json) this.#screen.logJson(document)
    return process.exit()
  }
}

/** How a rotation is left if the program exits now. */
export const summarizeInterrupted = (state: RotationState): Summary =>
  summarize({
    ...state,
    // The write of the pending record may be in progress.
    begun: state.begun || state.step !== 'preflight' || !isFirstRun(state.runs.at(-1)),
    stopped: state.stopped ?? { problems: [{ code: 'INTERRUPTED' }], at: new Date().toISOString() },
  })

/** The list is redrawn only if nothing else writes to the terminal. */
export const isLive = ({ json }: Output, hasEvents = false): boolean => {
  const isTerminal = process.stdout.isTTY && process.stderr.isTTY && process.env['TERM'] !== 'dumb'
  return isTerminal && !json && !hasEvents
}

const displayFor = (output: Output, hasEvents = false): Display =>
  openDisplay({ live: isLive(output, hasEvents), write: output.note })

/** Prints a rotation for people, sets the exit code, and returns the JSON. */
export const showRotation = (
  output: Output,
  summary: Summary,
  settings: Settings,
  past?: Past,
): RotationDocument => {
  const { line, verbose } = output
  process.exitCode = exitCodeOfRotation(summary)
  if (!output.json && summary.outcome !== 'planned') {
    const path = journalPath(summary.rotationId)
    const journal = existsSync(path) ? path : undefined
    const show = summary.outcome === 'refused' ? output.note : output.log
    show(renderRotation(summary, { settings, line, verbose, journal, past }))
  }
  return documentOf(summary, line)
}

/** Shows the tasks of a rotation that another process runs. Ctrl-C ends only this program. */
export const watchRotation = async (output: Output, settings: Settings, choice: RotationChoice) => {
  const display = displayFor(output)
  const emit = (event: HostEvent) => {
    if (event.type === 'progress') display.onEvent(event.entry, event.state)
  }
  leaveOnInterrupt(() => {
    display.release()
    output.logError(errorOf({ code: 'INTERRUPTED', reason: 'watching' }, output.line))
    process.exit(EXIT.interrupted)
  })
  const host = terminalHost({ ...output, note: display.note, suspend: display.suspend }, { emit })
  await openFamily(settings, host).watch(choice).finally(display.end)
}
