import { EXIT, NOTHING_CHANGED } from '../../common/errors.js'
import { noteWorkDone } from '../../host/terminal/output.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import type { RotationState } from '../../rotation/history/state.js'
import { type Summary, summarize } from '../../rotation/history/summary.js'
import { documentOf } from '../advice/advise.js'
import type { StoreSettings } from '../advice/applications.js'
import type { CommandLine } from '../advice/command-line.js'
import { exitCodeOfRotation } from '../advice/exit-code.js'
import type { Output } from '../base-command.js'
import { messageOf } from '../catalog/catalog.js'
import { renderError } from '../error-report.js'
import { stopOnInterrupt } from '../graceful-stop.js'
import { leaveOnInterrupt } from '../interrupts.js'
import type { SomeFlagValues } from '../options/flags.js'
import type { NotDue } from '../rotate/due-rotation.js'
import { showRotation } from '../rotate/show-rotation.js'
import { type Listeners, openListeners } from './listeners.js'
import { formatTime } from './notices.js'

const STOPPING = `Stopping after the current command.${process.stdin.isTTY ? ' To exit now, press Ctrl-C again.' : ''}`

/** What a command that runs a rotation uses to report its progress. */
export interface Run {
  readonly line: CommandLine
  readonly output: Output
  readonly listeners: Listeners
  /** From this call on, a signal pauses the engine, instead of ending the program. */
  begin(): Pick<RotationPorts, 'signal' | 'onEvent' | 'describe'>
}

/** Runs `work` with progress, `--events`, `--notify` and signals, and shows how it ended. */
export const withProgress = async (
  output: Output,
  flags: SomeFlagValues<'NOTIFICATIONS' | 'events' | 'dry-run' | 'due' | 'source' | 'AWS'> &
    StoreSettings,
  work: (run: Run) => Promise<Summary | NotDue>,
) => {
  const { line, json, note } = output
  const screen = flags.events === '-' ? { ...output, log: note } : output
  const listeners = await openListeners({ flags, line, json, note })
  let state: RotationState | null = null
  const leave = () => exitNow(screen, flags, listeners, state)
  leaveOnInterrupt(leave)
  const begin: Run['begin'] = () => ({
    signal: stopOnInterrupt(() => listeners.note(STOPPING), leave),
    describe: messageOf,
    onEvent: (entry, latest) => {
      state = latest
      listeners.onEvent(entry, latest)
    },
  })

  let summary: Summary | NotDue
  try {
    summary = await work({ line, output, listeners, begin })
  } catch (error) {
    const { report, exitCode } = await output.describe(error as Error)
    await listeners.end({ error: report }, exitCode)
    throw error
  }
  if (summary.outcome === 'not-due') {
    process.exitCode = summary.error === null ? EXIT.done : EXIT.issues
    await listeners.end(summary, process.exitCode)
    const show = json ? note : screen.log
    show(`${summary.family} isn't due until ${summary.dueAt && formatTime(summary.dueAt)}.`)
    if (summary.error !== null && !json) note(renderError(summary.error))
    return summary
  }
  if (!flags['dry-run']) noteWorkDone()
  await listeners.end(documentOf(summary, line), exitCodeOfRotation(summary))
  // Sets the result apart from the progress above it.
  if (state !== null && process.stderr.isTTY) note('')
  const document = showRotation(screen, summary, flags)
  if (flags['dry-run'] && document.error === null && document.outcome === 'paused') {
    note(
      `Dry run: ${line.command.replace('rotate ', '')} would continue. Logins and HSMs weren't checked.`,
    )
    process.exitCode = EXIT.done
  }
  return document
}

const exitNow = (
  output: Output,
  settings: StoreSettings,
  listeners: Listeners,
  state: RotationState | null,
): never => {
  if (state === null) {
    const error = { code: 'INTERRUPTED', message: NOTHING_CHANGED, next: [] }
    listeners.endNow({ error }, EXIT.interrupted)
    output.logError(error)
    return process.exit(EXIT.interrupted)
  }
  const summary = summarize({
    ...state,
    // The write of the pending record may be in progress.
    begun: state.begun || state.step !== 'preflight' || state.runs.at(-1)?.command !== 'start',
    stopped: state.stopped ?? { problems: [{ code: 'INTERRUPTED' }], at: new Date().toISOString() },
  })
  listeners.endNow(documentOf(summary, output.line), exitCodeOfRotation(summary))
  const document = showRotation(output, summary, settings)
  if (output.json) output.logJson(document)
  return process.exit()
}
