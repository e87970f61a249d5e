import { hostname } from 'node:os'
import { getOrCreate } from '../core/collections.js'
import { catchExpected, EXIT, type LockstepError, Message } from '../core/errors/errors.js'
import { isoTime } from '../core/io/clock.js'
import type { Skip } from '../core/model/skip.js'
import {
  asUnfinished,
  type CallerIdentities,
  identifyCaller,
  recordRun,
} from '../dr/record/record.js'
import type { IncidentRecord, RunRecord, TimelineEntry } from '../dr/record/record-schema.js'
import { withUnrecordedEnds } from '../dr/record/unrecorded-failback.js'
import type { Families, FamilyOutcome } from '../family/context/families.js'
import { readFamily } from '../family/regions/read-family.js'
import type { CommandResult } from '../family/results/command-result.js'
import { FailedResult, unchangedResult } from '../family/results/command-result.js'
import type { ChangeFlags } from './flags.js'
import { formatFromExtension, requireOutputPath } from './output-files.js'
import { RECORD_FILE_FORMATS, readRuns, requireSameOutage, writeRecord } from './record-file.js'
import { logLines } from './terminal/log-lines.js'
import { Progress } from './terminal/progress.js'
import type { TerminalIo } from './terminal/terminal-io.js'
import { renderError } from './views/errors.js'

/** What the record says about the command that is running. */
export interface RecordedCommand {
  readonly name: RunRecord['command']
  readonly flags: ChangeFlags
  readonly skip: Skip
}

/**
 * The types of timeline entries after which the file is written at once, so that it has them even
 * if the run is killed.
 */
const CHECKPOINT_TYPES = ['plan-confirmed', 'write', 'published', 'hsm-created']

/**
 * How soon a copied key is in the file. Each write may undo that of another command, so a long series
 * of keys is saved only this often.
 */
const KEY_SAVE_INTERVAL_MS = 1000

/**
 * Records a failover or failback for auditors, and adds it to the file of `--out`. A command opens
 * a recorder before it does anything else, lets it `follow` the families, and calls `finish` with
 * their results.
 *
 * The file isn't locked, so if two commands write it at the same moment, one run can be lost. A run
 * that is killed leaves at most its timeline there, and no results.
 */
export class Recorder {
  readonly #timeline: TimelineEntry[] = []
  /** The write of the unfinished run that is under way or due. */
  #saving: Promise<void> = Promise.resolve()
  #isSaveDue = false
  /** Set for a while after a key was saved. The keys that follow are saved when it fires. */
  #keyTimer: NodeJS.Timeout | undefined
  #hasUnsavedKeys = false
  #hasEnded = false
  #families: Families | undefined
  #callers: Promise<FamilyOutcome<CallerIdentities>[]> = Promise.resolve([])

  /**
   * Creates a recorder. It checks and reads the file of `--out`, so that a mistake shows before
   * anything changes.
   * @throws {LockstepError} `USAGE`, `FILE_UNUSABLE`
   */
  static async open(io: TerminalIo, command: RecordedCommand): Promise<Recorder> {
    const { out } = command.flags
    if (out === undefined) return new Recorder(io, command, [])
    formatFromExtension(out, RECORD_FILE_FORMATS)
    await requireOutputPath(out)
    return new Recorder(io, command, await readRuns(out))
  }

  private constructor(
    private readonly io: TerminalIo,
    private readonly command: RecordedCommand,
    private readonly earlierRuns: RunRecord[],
  ) {}

  /**
   * Starts to record who works on these families, and their events.
   * @throws {LockstepError} `FILE_UNUSABLE` if this run doesn't belong in the file of `--out`
   */
  async follow(families: Families): Promise<void> {
    const { name, flags } = this.command
    if (flags.out && this.earlierRuns.length > 0)
      await requireSameOutage(flags.out, this.earlierRuns, families, {
        io: this.io,
        command: name,
        declaresOutage: Boolean(flags.lost),
      })
    this.#families = families
    const takesLostFromState = name === 'failover' && !flags.lost
    // A private network may have no route to STS, so ask it only if the record will be used.
    if (flags.out || flags.json)
      this.#callers = families.runEach(async (family, skip) =>
        identifyCaller(family, takesLostFromState ? (await readFamily(family, skip)).skip : skip),
      )
    this.#followEvents(families.names.length === 1 ? families.names[0] : undefined)
  }

  get #familyNames(): readonly string[] {
    return this.#families?.names ?? []
  }

  /** Adds a line to the record's timeline. */
  addToTimeline(entry: Omit<TimelineEntry, 'at'>): void {
    this.#timeline.push({ at: isoTime(Date.now()), ...entry })
    if (CHECKPOINT_TYPES.includes(entry.type)) this.#saveUnfinished()
    if (entry.type === 'key') this.#saveKeys()
  }

  /**
   * Adds a plan and its answer to the timeline.
   * @param takesOver the other runs whose leases the plan takes
   */
  addPlan(
    family: string,
    headline: string,
    isConfirmed: boolean,
    takesOver: readonly string[] = [],
  ): void {
    const answer = isConfirmed ? 'confirmed' : 'shown'
    this.addToTimeline({ family, type: `plan-${answer}`, text: `Plan ${answer}: ${headline}` })
    for (const holder of isConfirmed ? takesOver : [])
      this.addToTimeline({
        family,
        type: 'take-over',
        text: `Taking over from another run (${holder})`,
      })
  }

  /**
   * Returns the record with this run, and writes it to `--out`, even if some families have failed.
   */
  async finish(results: readonly CommandResult[]): Promise<IncidentRecord> {
    this.#hasEnded = true
    clearTimeout(this.#keyTimer)
    await this.#saving
    const completed =
      this.#families && this.command.name === 'failback'
        ? await withUnrecordedEnds(this.earlierRuns, this.#families, results)
        : results
    const record = await this.#buildRecord(completed)
    const hasAddedEnd = completed.some((result) => !results.includes(result))
    const { out, 'dry-run': isDryRun } = this.command.flags
    if (out === undefined || isDryRun) return record
    const addition = hasAddedEnd ? ', which now has the time of the earlier failback' : ''
    const error = await catchExpected(writeRecord(out, record))
    // The command has already run. Throwing would give the exit code for "nothing has changed", so
    // only print the error.
    this.io.note(...(error ? renderError(error) : [`Wrote ${out}${addition}`]))
    if (error) process.exitCode ||= EXIT.doneWithIssues
    return record
  }

  /** Records that an error has ended the whole command. A usage error isn't recorded. */
  async fail(error: LockstepError): Promise<void> {
    if (this.#familyNames.length > 0 && error.code !== 'USAGE')
      await this.finish(this.#familyNames.map((family) => new FailedResult(family, error)))
  }

  /** Returns the record of the file's earlier runs, and of this run with these results. */
  async #buildRecord(results: readonly CommandResult[]): Promise<IncidentRecord> {
    const { name, flags, skip } = this.command
    const facts = {
      command: name,
      reason: flags.reason ?? null,
      skipped: skip.flagValues,
      // Despite its type, a boolean flag that wasn't given is undefined.
      dryRun: flags['dry-run'] ?? false,
      host: hostname(),
      startedAt: isoTime(performance.timeOrigin),
      endedAt: isoTime(Date.now()),
      timeline: this.#timeline,
    }
    const callers = await this.#callers
    // Read the file again, because another command may have added its run in the meantime.
    const storedRuns = flags.out ? await readRuns(flags.out).catch(() => this.earlierRuns) : []
    // Leave out what this run has stored while it was unfinished.
    const earlierRuns = storedRuns.filter(
      ({ outcome, host, startedAt }) =>
        outcome !== 'unfinished' || host !== facts.host || startedAt !== facts.startedAt,
    )
    return recordRun(earlierRuns, facts, callers, results, this.io.globalFlags)
  }

  /** Saves the keys so far: at once, or else when `KEY_SAVE_INTERVAL_MS` has passed. */
  #saveKeys(): void {
    if (this.#keyTimer) {
      this.#hasUnsavedKeys = true
      return
    }
    this.#hasUnsavedKeys = false
    this.#saveUnfinished()
    this.#keyTimer = setTimeout(() => {
      this.#keyTimer = undefined
      if (this.#hasUnsavedKeys) this.#saveKeys()
    }, KEY_SAVE_INTERVAL_MS).unref()
  }

  /**
   * Saves this run as unfinished, in the background. All entries that are added during one write
   * share the next write.
   */
  #saveUnfinished(): void {
    const { out } = this.command.flags
    if (out === undefined || this.#isSaveDue || this.#hasEnded) return
    this.#isSaveDue = true
    this.#saving = this.#saving.then(async () => {
      this.#isSaveDue = false
      const record = await this.#buildRecord(
        this.#familyNames.map((family) => unchangedResult(family, 'paused')),
      )
      // If the file can't be written, `finish` says so.
      await catchExpected(writeRecord(out, asUnfinished(record)))
    })
  }

  /**
   * Adds the run's events to the timeline, worded as in the log of `--verbose`.
   * @param onlyFamily the family of events that name none, as in a run with a single family
   */
  #followEvents(onlyFamily: string | undefined): void {
    const progressByFamily = new Map<string | null, Progress>()
    this.io.on('event', (event) => {
      const { type } = event
      const family = event.family ?? onlyFamily ?? null
      const progress = getOrCreate(progressByFamily, family, () => new Progress())
      progress.apply(event)
      // The login behind each `verified` has an event of its own.
      if (type === 'verified') return
      const lines = logLines(progress, event, true)
      if (lines.length === 0 && 'message' in event) lines.push(String(Message.from(event.message)))
      for (const text of lines) this.addToTimeline({ family, type, text })
    })
  }
}
