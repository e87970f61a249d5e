import { existsSync } from 'node:fs'
import type { Silence } from '../../common/silence.js'
import { formatTime } from '../../common/text.js'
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
import { EXIT } from '../exit-codes.js'
import { leaveOnInterrupt, stopOnInterrupt } from '../interrupts.js'
import type { Output } from '../output.js'
import { openDisplay } from '../tasks/display.js'
import { noteWorkDone } from '../terminal/output.js'
import { terminalHost } from '../terminal-host.js'
import { awaitingRemoval } from '../views/events.js'
import { type NotDueDocument, notDueDocument } from '../views/not-due.js'
import { renderPreview } from '../views/plan.js'
import { type Past, renderRotation } from '../views/rotation.js'
import { Follower, screenOptionsOf } from './follower.js'
import type { ListenerFlags } from './listeners.js'

/** Follows one run of the engine. Then it shows how the run has ended, and sets the exit code. */
export class RunFollower extends Follower {
  /** It's set if the result came before the action has returned. */
  #shown: Promise<RotationDocument> | null = null
  /** The result, once it's on the screen. */
  #document: RotationDocument | null = null

  constructor(output: Output, settings: Settings, flags: ListenerFlags) {
    super(output, settings, flags, openDisplay(screenOptionsOf(output, flags)))
  }

  /** Runs an action, and returns its JSON and the plan that it has made. */
  async run(action: (family: Family) => Promise<RotationResult | NotDue>) {
    const result = await this.follow(action)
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
      const { json, log, note } = this.output
      const show = json ? note : log
      show(renderPreview(preview, this.settings, this.output))
    }
    return {
      ...document,
      plan: preview?.plan ?? null,
      ...(preview?.admins && { admins: preview.admins }),
    }
  }

  protected onEvent(event: HostEvent): void {
    if (event.type === 'plan') {
      this.display.note(renderPreview(event.preview, this.settings, this.output))
    } else if (event.type === 'done') {
      stopOnInterrupt(
        this.stop,
        () => undefined,
        () => this.exitNow(),
      )
      this.#shown ??= this.#showRotation(event.summary).finally(() => {
        if (!this.stop.signal.aborted) this.output.note(`\n${awaitingRemoval(event.until)}`)
      })
    } else if (event.type === 'notice' && event.notice.code === 'LEFT_PAUSED') {
      this.listeners.notifyOnlyAtEnd()
    }
  }

  protected adviseSilences(silences: readonly Silence[]) {
    const summary = this.state && summarizeInterrupted(this.state)
    return adviseSilences(silences, summary, this.output.line, this.settings)
  }

  async #showRotation(ended: Summary): Promise<RotationDocument> {
    const summary = withSilences(ended, this.silences)
    const { line, note } = this.output
    const isDryRun = this.flags['dry-run']
    if (!isDryRun) noteWorkDone()
    await this.end(documentOf(summary, line), exitCodeOfRotation(summary))
    // This sets the result apart from the progress above it.
    if (this.state !== null && process.stderr.isTTY) note('')
    const document = showRotation(this.output, summary, this.settings)
    this.#document = document
    if (isDryRun && document.error === null && document.outcome === 'paused') {
      const verb = summary.ofAdmin ? line.command : line.command.replace('rotate ', '')
      note(`Dry run: ${verb} would continue. Logins and HSMs weren't checked.`)
      process.exitCode = EXIT.done
    }
    return document
  }

  async #showNotDue(result: NotDue): Promise<NotDueDocument> {
    const { line, json, log, note } = this.output
    const document = notDueDocument(result, this.settings, line)
    const exitCode = document.error === null ? EXIT.done : EXIT.issues
    process.exitCode = exitCode
    await this.end(document, exitCode)
    const show = json ? note : log
    show(`${line.family} isn't due until ${result.dueAt && formatTime(result.dueAt)}.`)
    if (document.error !== null && !json) note(renderError(document.error))
    return document
  }

  protected exitNow(): never {
    if (this.#document !== null) return this.exitWith(this.#document)
    const { output, state } = this
    this.display.release()
    if (state === null) return this.exitUnchanged()
    const summary = summarizeInterrupted(state)
    this.listeners.endNow(documentOf(summary, output.line), exitCodeOfRotation(summary))
    return this.exitWith(showRotation(output, summary, this.settings))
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
  const display = openDisplay(screenOptionsOf(output, {}))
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
