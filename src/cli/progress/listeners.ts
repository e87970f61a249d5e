import { LockstepError } from '../../common/errors.js'
import type { Silence } from '../../common/silence.js'
import type { Family } from '../../family/family.js'
import type { Outbox } from '../../notifications/outbox.js'
import type { RotationState } from '../../rotation/history/state.js'
import type { Entry } from '../../rotation/journal/events.js'
import { forOthers, stepForOthers } from '../advice/for-others.js'
import type { CommandLine } from '../command-line.js'
import type { NextStep } from '../error-report.js'
import type { NotDueDocument } from '../views/not-due.js'
import { type EventLog, openEventLog } from './event-log.js'
import { type AnyDocument, type FinalDocument, Notifier } from './notifier.js'

/** The flags that say who follows a run. */
export interface ListenerFlags {
  readonly events?: string | undefined
  readonly due?: boolean | undefined
  readonly 'dry-run'?: boolean | undefined
}

/**
 * Opens `--events`, if it was given.
 * @throws {LockstepError} `EVENTS_AND_JSON`, `EVENTS_UNWRITABLE`
 */
export const openEvents = (
  path: string | undefined,
  json: boolean,
  note: (text: string) => void,
): EventLog | null => {
  if (path === undefined) return null
  if (path === '-' && json) throw new LockstepError({ code: 'EVENTS_AND_JSON' })
  return openEventLog(path, (reason) =>
    note(`Can't write --events ${path} any more: ${reason}. The run continues.`),
  )
}

/** Feeds `--events` and `--notify`. Neither throws or delays a run. */
export class Listeners {
  #log: EventLog | null
  #outboxes: readonly Outbox[] = []
  #notifier: Notifier | null = null
  #isQuiet = false

  /**
   * @param note prints a line on stderr
   * @param log is used instead of opening `--events`
   */
  constructor(
    private readonly flags: ListenerFlags,
    private readonly note: (text: string) => void,
    log: EventLog | null = null,
  ) {
    this.#log = log
  }

  /**
   * The receivers come first, so that they hear of a file that can't be written.
   * @throws {LockstepError} `EVENTS_AND_JSON`, `EVENTS_UNWRITABLE`
   */
  async open(family: Family, line: CommandLine, json: boolean): Promise<void> {
    const { due: isDue = false } = this.flags
    if (!this.flags['dry-run']) this.#outboxes = await family.openNotifications()
    if (this.#outboxes.length > 0) {
      const sender = { isDue, isSimulator: await family.usesSimulator() }
      const send = (message: Parameters<Outbox['add']>[0]) => {
        for (const outbox of this.#outboxes) outbox.add(message)
      }
      this.#notifier = new Notifier(line, send, sender)
    }
    this.#log ??= openEvents(this.flags.events, json, this.note)
  }

  onEvent(entry: Entry, state: RotationState): void {
    this.#log?.write(entry)
    if (!this.#isQuiet) this.#notify((notifier) => notifier.onEvent(entry, state))
  }

  /** Says in `--events` who is silent, and which command continues without them. */
  onSilences(silences: readonly Silence[], next: NextStep | null): void {
    this.write({ type: 'silence', silences, next: next === null ? [] : [stepForOthers(next)] })
  }

  /** Adds an event to `--events` that no journal has. */
  write(event: { readonly type: string; readonly [fact: string]: unknown }): void {
    this.#log?.write({ at: new Date().toISOString(), event })
  }

  /** A repeated run that leaves a pause as it is announces no progress, only how it ends. */
  notifyOnlyAtEnd(): void {
    this.#isQuiet = true
  }

  /** Sends the last event and notification, and waits briefly for them. */
  async end(document: FinalDocument | NotDueDocument, exitCode: number): Promise<void> {
    const { error } = document
    // A run that isn't due has something to say only if the store knows of something wrong.
    const news = 'dueAt' in document ? error && { error } : document
    if (news) this.#notify((notifier) => notifier.end(news, exitCode))
    await this.#close(document, exitCode)
  }

  /** The same for a command that isn't one run, and has its own event and text. */
  async endAs(event: string, text: string, document: AnyDocument, exitCode: number): Promise<void> {
    this.#notify((notifier) => notifier.endAs(event, text, document, exitCode))
    await this.#close(document, exitCode)
  }

  async #close(document: AnyDocument, exitCode: number): Promise<void> {
    const outboxes = this.#outboxes.map((outbox) => outbox.end())
    await Promise.all([this.#endLog(document, exitCode), ...outboxes])
  }

  /** For a program that is about to exit. It sends no notification. */
  endNow(document: FinalDocument | NotDueDocument, exitCode: number): void {
    void this.#endLog(document, exitCode)
    for (const outbox of this.#outboxes) outbox.close()
  }

  #endLog(document: AnyDocument, exitCode: number) {
    const log = this.#log
    this.#log = null
    const event = { type: 'ended', exitCode, document: forOthers(document) }
    log?.write({ at: new Date().toISOString(), event })
    return log?.close()
  }

  #notify(work: (notifier: Notifier) => void): void {
    try {
      if (this.#notifier !== null) work(this.#notifier)
    } catch (error) {
      this.note(`A bug in --notify didn't stop the rotation: ${(error as Error).message}`)
    }
  }
}
