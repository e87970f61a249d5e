import { EventEmitter, once } from 'node:events'
import { usageError } from '../../common/errors.js'
import type { Notify } from '../../common/problems/problem.js'
import type { Where } from '../../hsm/target.js'
import { readNotifying } from '../../notifications/notify-form.js'
import type { Outbox } from '../../notifications/outbox.js'
import type { Notification } from '../../notifications/receiver.js'
import type { RotationState } from '../../rotation/history/state.js'
import type { Entry } from '../../rotation/journal/events.js'
import { explainError } from '../advice/advise.js'
import type { CommandLine } from '../advice/command-line.js'
import { forOthers } from '../advice/for-others.js'
import { formatNotice } from '../catalog/catalog.js'
import { currentAws } from '../inputs/aws.js'
import type { SomeFlagValues } from '../options/flags.js'
import type { NotDue } from '../rotate/due-rotation.js'
import { openDisplay } from '../tasks/index.js'
import type { EventLog } from './event-log.js'
import { waitingFor } from './notices.js'
import { type FinalDocument, Notifier, type Sender } from './notifier.js'

/** Progress, `--events` and `--notify` together. None of them throws or delays a run. */
export interface Listeners {
  onEvent(entry: Entry, state: RotationState): void
  onWaiting(where: Where, giveUpAt: Date): void
  /** Prints a line on stderr without disturbing the progress. */
  note(text: string): void
  /** Frees the terminal until the next entry. Call it before you print or ask anything. */
  beforeQuestion(): Promise<void>
  /**
   * For a repeated run that leaves a pause as it is. It announces no progress, only how it ends.
   */
  notifyOnlyAtEnd(): void
  /**
   * Frees the terminal, sends the last event and notification, and waits briefly for them. Later
   * calls send nothing.
   */
  end(document: FinalDocument | NotDue, exitCode: number): Promise<void>
  /** For a program that is about to exit. It sends no notification. */
  endNow(document: FinalDocument, exitCode: number): void
}

interface Options {
  readonly flags: SomeFlagValues<'NOTIFICATIONS' | 'events' | 'dry-run' | 'due' | 'source' | 'AWS'>
  readonly line: CommandLine
  readonly json: boolean
  /** Writes a line to stderr. */
  readonly note: (text: string) => void
}

/**
 * @throws {OperatorError} `EVENTS_AND_JSON`, `EVENTS_UNWRITABLE`, and those of `readNotifying`
 *   (exit 2)
 */
export const openListeners = async ({ flags, line, json, note }: Options): Promise<Listeners> => {
  const isTerminal = process.stdout.isTTY && process.stderr.isTTY && process.env['TERM'] !== 'dumb'
  const display = openDisplay({ live: isTerminal && !json && flags.events !== '-', write: note })
  const nextEntry = new EventEmitter()
  const outboxes = await openOutboxes(flags, display.note)
  let events: EventLog | null = null
  const send = (notification: Notification) => {
    for (const outbox of outboxes) outbox.add(notification)
  }
  let notifier = outboxes.length === 0 ? null : new Notifier(line, send, await senderOf(flags))
  let isQuiet = false

  const printed = new Set<string>()
  const printOnce = (text: string) => {
    if (!printed.has(text)) display.note(text)
    printed.add(text)
  }
  const safely = (what: string, work: () => void) => {
    try {
      work()
    } catch (error) {
      printOnce(`A bug in ${what} didn't stop the rotation: ${(error as Error).message}`)
    }
  }
  const endEvents = (document: FinalDocument | NotDue, exitCode: number) => {
    const log = events
    events = null
    log?.write({
      at: new Date().toISOString(),
      event: { type: 'ended', exitCode, document: forOthers(document) },
    })
    return log?.close()
  }
  const listeners: Listeners = {
    onEvent: (entry, state) => {
      events?.write(entry)
      nextEntry.emit('entry')
      display.onEvent(entry, state)
      if (!isQuiet) safely('--notify', () => notifier?.onEvent(entry, state))
    },
    onWaiting: (where, giveUpAt) => printOnce(waitingFor(where, giveUpAt)),
    note: display.note,
    beforeQuestion: () =>
      new Promise((resolve) => {
        void display.suspend(() => {
          resolve()
          return once(nextEntry, 'entry')
        })
      }),
    notifyOnlyAtEnd: () => {
      isQuiet = true
    },
    end: async (document, exitCode) => {
      const { error } = document
      // A run that isn't due has something to say only if the store knows of something wrong.
      const news = 'dueAt' in document ? error && { error } : document
      if (news) safely('--notify', () => notifier?.end(news, exitCode))
      notifier = null
      // The document goes to stdout, which a job may not keep.
      const lastLine =
        error && `Exit code ${exitCode}, ${error.code}: ${error.message.split('\n')[0]}`
      if (json && lastLine) safely('the progress display', () => display.note(lastLine))
      await Promise.all([
        display.end(),
        endEvents(document, exitCode),
        ...outboxes.map((outbox) => outbox.end()),
      ])
      await display.end()
    },
    endNow: (document, exitCode) => {
      void endEvents(document, exitCode)
      for (const outbox of outboxes) outbox.close()
      display.release()
    },
  }
  try {
    events = await openEvents(flags.events, json, display.note)
  } catch (error) {
    const { report, exitCode } = explainError(error as Error, line)
    await listeners.end({ error: report }, exitCode)
    throw error
  }
  return listeners
}

const senderOf = async (flags: Options['flags']): Promise<Sender> => {
  const { isRehearsal } = await import('../inputs/rehearsal.js')
  return { isDue: flags.due ?? false, isSimulator: await isRehearsal(flags) }
}

const openEvents = async (
  path: string | undefined,
  json: boolean,
  note: (text: string) => void,
): Promise<EventLog | null> => {
  if (path === undefined) return null
  if (path === '-' && json) {
    throw usageError('EVENTS_AND_JSON', '--events - and --json both write to stdout', [
      { text: 'The last event contains the JSON document, so run', flags: { events: '-' } },
    ])
  }
  const { openEventLog } = await import('./event-log.js')
  return openEventLog(path, (reason) =>
    note(`Can't write --events ${path} any more: ${reason}. The run continues.`),
  )
}

const openOutboxes = async (
  flags: Options['flags'],
  note: (text: string) => void,
): Promise<readonly Outbox[]> => {
  const notifying = readNotifying(flags)
  if (notifying.forms.length === 0 || flags['dry-run']) return []
  const { openReceivers } = await import('../../notifications/open-receivers.js')
  const { Outbox } = await import('../../notifications/outbox.js')
  const notify: Notify = (notice) => note(formatNotice(notice))
  const targets = await openReceivers(currentAws(), notifying, notify)
  return targets.map((target) => new Outbox(target, notify))
}
