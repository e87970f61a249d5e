import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import type { Ending } from '../advice/ending.js'
import { Failure, unchanged } from '../advice/ending.js'
import { isoTime } from '../common/clock.js'
import { EXIT, LockstepError, Message, orError } from '../common/errors.js'
import { readText, writeFileAtomically } from '../common/files.js'
import type { RegionName } from '../common/ids.js'
import { cached } from '../common/maps.js'
import { formatJson } from '../common/printable.js'
import type { Skip } from '../common/skip.js'
import { addRun, asUnfinished, type Caller, identifyCaller, recordRun } from '../dr/record.js'
import type { RunRecord } from '../dr/record-schema.js'
import { type DrillRecord, parseRecord, type TimelineEntry } from '../dr/record-schema.js'
import type { Families, FamilyOutcome } from '../family/families.js'
import { renderError } from './errors.js'
import { formatOfFile, recordIn, requireOutputPath } from './output-files.js'
import { Progress } from './progress.js'
import type { TerminalOperator } from './terminal-operator.js'
import { renderDrillPage } from './views/drill-page.js'

/** The flags of a recorded command. It has `recordFlags`, and may lack the others. */
export interface RecordedFlags {
  readonly out: string | undefined
  readonly reason: string | undefined
  readonly json?: boolean | undefined
  readonly 'dry-run'?: boolean
  readonly lost?: readonly RegionName[] | undefined
}

/** What the record says about the command that is running. */
interface RecordedCommand {
  /** What the record calls it, such as `failover`. */
  readonly name: string
  readonly flags: RecordedFlags
  readonly skip: Skip
}

const FORMATS = ['html', 'json'] as const

/** The entries after which the file is written at once, so that it has them even if the run is killed. */
const CHANGING_ENTRIES = ['plan-confirmed', 'write', 'published', 'hsm-created']
const KEYS_SAVED_MS = 1000

/**
 * Records a command's run for auditors, and adds it to the file of `--out`. A command opens a recorder
 * before it does anything else, lets it `follow` the families, and calls `finish` with their results.
 */
export class Recorder {
  readonly #timeline: TimelineEntry[] = []
  /** The write of the unfinished run that is under way or due. */
  #saving: Promise<void> = Promise.resolve()
  #isSaveDue = false
  #savedAt = 0
  #hasEnded = false
  #families: readonly string[] = []
  #callers: Promise<FamilyOutcome<Caller>[]> = Promise.resolve([])

  /**
   * Checks the file of `--out`, so that a mistake shows before anything changes.
   * @throws {LockstepError} `USAGE`, `FILE_UNUSABLE`
   */
  static async open(operator: TerminalOperator, command: RecordedCommand): Promise<Recorder> {
    const { out } = command.flags
    if (out === undefined) return new Recorder(operator, command, null)
    formatOfFile(out, FORMATS)
    await requireOutputPath(out)
    return new Recorder(operator, command, await readRecord(out))
  }

  private constructor(
    private readonly operator: TerminalOperator,
    private readonly command: RecordedCommand,
    private readonly earlier: DrillRecord | null,
  ) {}

  /** Starts to record who works on these families, and their events. */
  follow(families: Families): void {
    const { out, json } = this.command.flags
    this.#families = families.names
    // Finding out who ran the command needs a call to STS. A private network may have no route to
    // STS, so make that call only if the record will be written or printed.
    if (out || json) this.#callers = families.readEach(identifyCaller)
    this.#followEvents(families.names.length === 1 ? families.names[0] : undefined)
  }

  /** Adds a line to the record's timeline. */
  addToTimeline(entry: Omit<TimelineEntry, 'at'>): void {
    this.#timeline.push({ at: isoTime(Date.now()), ...entry })
    // Each write may undo that of another command, so a long series of keys is saved only now and then.
    const isDue =
      entry.type === 'key'
        ? Date.now() - this.#savedAt >= KEYS_SAVED_MS
        : CHANGING_ENTRIES.includes(entry.type)
    if (isDue) this.#saveUnfinished()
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
   * Call it once the command has set its exit code.
   */
  async finish(endings: readonly Ending[]): Promise<DrillRecord> {
    this.#hasEnded = true
    await this.#saving
    const record = await this.#recordWith(await this.#runWith(endings))
    const { out } = this.command.flags
    if (out === undefined) return record
    const error = await orError(writeRecord(out, record))
    // The command has already run. Throwing would give the exit code for "nothing has changed", so
    // only print the error.
    this.operator.note(...(error ? renderError(error) : [`Wrote ${out}`]))
    if (error) process.exitCode ||= EXIT.doneWithIssues
    return record
  }

  /** Records that an error has ended the whole command. A mistake in the command line isn't a run. */
  async fail(error: LockstepError): Promise<void> {
    if (this.#families.length > 0 && error.code !== 'USAGE')
      await this.finish(this.#families.map((family) => new Failure(family, error)))
  }

  async #runWith(endings: readonly Ending[]): Promise<RunRecord> {
    const { name, flags, skip } = this.command
    const facts = {
      command: name,
      reason: flags.reason ?? null,
      lost: [...(flags.lost ?? [])],
      skipped: skip.names,
      dryRun: flags['dry-run'] ?? false,
      host: hostname(),
      startedAt: isoTime(performance.timeOrigin),
      endedAt: isoTime(Date.now()),
      timeline: this.#timeline,
    }
    return recordRun(facts, await this.#callers, endings, this.operator.repeated)
  }

  async #recordWith(run: RunRecord): Promise<DrillRecord> {
    const { out } = this.command.flags
    if (out === undefined) return addRun(null, run)
    // Read the file again, because another command may have added its run in the meantime.
    return addRun(await readRecord(out).catch(() => this.earlier), run)
  }

  /** Writes in the background, and only once for all entries that come during a write. */
  #saveUnfinished(): void {
    const { out } = this.command.flags
    if (out === undefined || this.#isSaveDue || this.#hasEnded) return
    this.#isSaveDue = true
    this.#savedAt = Date.now()
    this.#saving = this.#saving.then(async () => {
      this.#isSaveDue = false
      const run = await this.#runWith(this.#families.map((family) => unchanged(family, 'paused')))
      // If the file can't be written, `finish` says so.
      await orError(writeRecord(out, await this.#recordWith(asUnfinished(run))))
    })
  }

  /**
   * Adds the run's events to the timeline, worded as in the log of `--verbose`.
   * @param onlyFamily the family of events that name none, as in a run with a single family
   */
  #followEvents(onlyFamily: string | undefined): void {
    const progresses = new Map<string | null, Progress>()
    this.operator.on('event', (event) => {
      const { type } = event
      const family = event.family ?? onlyFamily ?? null
      const progress = cached(progresses, family, () => new Progress())
      progress.apply(event)
      // These events would add nothing: the start of the next phase shows that a phase has ended, and
      // the login behind each `verified` has an event of its own.
      if (type === 'phase-ended' || type === 'verified') return
      const message = 'message' in event ? String(Message.from(event.message)) : null
      const text = progress.describeEvent(event, true) ?? message
      if (text !== null) this.addToTimeline({ family, type, text })
    })
  }
}

function writeRecord(path: string, record: DrillRecord): Promise<void> {
  const isPage = formatOfFile(path, FORMATS) === 'html'
  return writeFileAtomically(path, isPage ? renderDrillPage(record) : formatJson(record))
}

/**
 * Reads the record that this run will be added to. Returns null if the file is missing or empty.
 * @throws {LockstepError} `FILE_UNUSABLE` if the file has any other content, which may be audit
 *   evidence that must not be overwritten
 */
async function readRecord(path: string): Promise<DrillRecord | null> {
  const text = existsSync(path) ? await readText(path) : ''
  if (text === '') return null
  const json = recordIn(text)
  const parsed = json === null ? "exists, and isn't the record of a drill" : parseRecord(json)
  if (typeof parsed !== 'string') return parsed
  throw new LockstepError('FILE_UNUSABLE', `${path} ${parsed}`, 'In --out, name another file.')
}
