import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { isoTime } from '../common/clock.js'
import {
  EXIT,
  LockstepError,
  Message,
  orError,
  tryOrNull,
  withoutErrors,
} from '../common/errors.js'
import { readText } from '../common/files.js'
import { parseJson } from '../common/json.js'
import { cached } from '../common/maps.js'
import { formatJson } from '../common/printable.js'
import { addRun, type DrillRecord, identifyCaller, type RunFacts, recordRun } from '../dr/record.js'
import type { Recovery } from '../dr/recovery.js'
import type { Families, FamilyOutcome } from '../family/families.js'
import type { ChangeRequest, ChangeResult, PlanSummary } from '../rotation/change.js'
import { ChangeCommand, type ChangeFlags } from './change-command.js'
import { renderError } from './errors.js'
import { drawLines, type Line } from './lines.js'
import { Progress } from './progress.js'
import { extractRecordJson, PLAN_CONFIRMED, renderDrillPage } from './views/drill-page.js'
import { headlineOf } from './views/plan.js'
import { failureNotice } from './views/results.js'

interface DrillFlags extends ChangeFlags {
  readonly reason: string | undefined
  readonly out: string | undefined
}

/** The parts of `drill` that differ between a failover and a failback. */
interface DrillSteps<Result extends Recovery> {
  run(
    families: Families,
    request: Omit<ChangeRequest, 'action' | 'skip'>,
  ): Promise<FamilyOutcome<Result>[]>
  /** Renders the final screen. Also called with a single result, for that family's notification. */
  render(results: readonly Result[]): Line[]
}

/**
 * The base class of `dr failover` and `dr failback`. Each run produces a record for auditors, which
 * `--json` prints and `--out` adds to a file. "Drill" here covers a real outage too.
 */
export abstract class DrillCommand extends ChangeCommand {
  protected override readonly formats = ['html', 'json'] as const
  protected override readonly continuesRecord = true
  readonly #steps: RunFacts['steps'][number][] = []

  /**
   * Runs the failover or failback and shows its result. With `--out`, it writes the record even if
   * some families have failed.
   */
  protected async drill<Result extends Recovery & { change: ChangeResult | null }>(
    command: RunFacts['command'],
    name: string | undefined,
    flags: DrillFlags,
    { run, render }: DrillSteps<Result>,
  ): Promise<DrillRecord> {
    const earlier = await readRecord(flags.out)
    const { families, request } = await this.prepareChange(name, flags)
    this.#recordEvents(flags.all ? undefined : families.names[0])
    // The record says who ran the command, which needs a call to STS. A private network may have no
    // route to STS, so make that call only if the record will be written or printed.
    const callers = flags.out || this.jsonEnabled() ? families.atOnce(identifyCaller) : []
    const confirm = async (plan: PlanSummary) => {
      const isConfirmed = await request.confirm(plan)
      this.recordStep(
        plan.family,
        `${isConfirmed ? PLAN_CONFIRMED : 'Plan shown'}: ${headlineOf(plan)}`,
      )
      for (const holder of isConfirmed ? plan.takesOver : [])
        this.recordStep(plan.family, `Taking over from another run (${holder})`)
      return isConfirmed
    }
    const ends = await run(families, { ...request, confirm })
    const endedAt = isoTime(Date.now())
    const recoveries = await this.#announceEnds(ends, render)
    for (const { change } of withoutErrors(ends.map(({ result }) => result)))
      if (change) this.suggestDelivery(families, change)

    const { reason = null, lost = [], 'dry-run': dryRun } = flags
    const skipped = this.skip.names
    const startedAt = isoTime(performance.timeOrigin)
    const facts = { command, reason, lost, skipped, dryRun, host: hostname(), startedAt, endedAt }
    const steps = this.#steps
    const own = recordRun({ ...facts, steps, callers: await callers }, recoveries)
    // Read the file again, because another command may have added its run in the meantime.
    const record = addRun(await readRecord(flags.out).catch(() => earlier), own)
    if (flags.out !== undefined) await this.#writeRecord(record)
    return record
  }

  /** Adds a timestamped line to the record's timeline. */
  protected recordStep(family: string | null, text: string): void {
    this.#steps.push({ at: isoTime(Date.now()), family, text: text })
  }

  /**
   * Adds the run's events to the record's timeline, worded as in the log of `--verbose`.
   * @param onlyFamily the family of events that name none, as in a run with a single family
   */
  #recordEvents(onlyFamily: string | undefined): void {
    const progresses = new Map<string | null, Progress>()
    this.operator.on('event', (event) => {
      const family = event.family ?? onlyFamily ?? null
      const progress = cached(progresses, family, () => new Progress())
      progress.apply(event)
      // These events would add nothing: the start of the next step shows that a step has ended, and
      // the login behind each `verified` has an event of its own.
      if (event.type === 'step-ended' || event.type === 'verified') return
      const line =
        progress.logLine(event, true) ??
        ('message' in event ? String(Message.from(event.message)) : null)
      if (line !== null) this.recordStep(family, line.replace(/^- /, ''))
    })
  }

  /**
   * Prints each family's result, sends its notification, and sets the exit code.
   * @returns a result for every family, with the outcome `failed` for a family that threw an error
   */
  async #announceEnds<Result extends Recovery>(
    ends: readonly FamilyOutcome<Result>[],
    render: DrillSteps<Result>['render'],
  ): Promise<Recovery[]> {
    await this.operator.endProgress()
    const results = withoutErrors(ends.map(({ result }) => result))
    const shown = results.filter(({ outcome }) => outcome !== 'declined')
    if (shown.length > 0) {
      this.operator.note('')
      this.print(...render(shown))
    }
    for (const result of shown) {
      const { family, outcome, error } = result
      if (outcome !== 'declined')
        this.outbox.send(
          { outcome, code: error?.code ?? null, lines: drawLines(render([result])) },
          family,
        )
    }
    const recoveries = ends.map(({ family, result }): Recovery => {
      if (!(result instanceof LockstepError)) return result
      const prefix = ends.length > 1 ? `${family}: ` : ''
      this.operator.note(...renderError(result, prefix))
      this.outbox.send(failureNotice(result), family)
      return { family, outcome: 'failed', error: result, regions: [], findings: [] }
    })
    for (const { family } of results.filter((result) => !shown.includes(result)))
      if (this.dryRunPlans.length === 0)
        this.operator.note(`Canceled. Nothing has changed for ${family}.`)
    this.exitWithWorst(recoveries)
    return recoveries
  }

  async #writeRecord(record: DrillRecord): Promise<void> {
    const text = this.format === 'html' ? renderDrillPage(record) : formatJson(record)
    const error = await orError(this.writeDocument(text))
    if (error === undefined) return
    // The failover or failback has already run. Throwing would give the exit code for "nothing has
    // changed", so only print the error.
    this.operator.note(...renderError(error))
    process.exitCode ||= EXIT.doneWithIssues
  }
}

/**
 * Reads the existing record that this run will be added to. Returns null if the file is missing or
 * empty.
 * @throws {LockstepError} `FILE_UNUSABLE` if the file has any other content, which may be audit
 *   evidence that must not be overwritten
 */
async function readRecord(path: string | undefined): Promise<DrillRecord | null> {
  const text = path !== undefined && existsSync(path) ? await readText(path) : ''
  if (text === '') return null
  const record = parseJson(extractRecordJson(text) ?? text) as DrillRecord
  // Earlier runs are only used for the page, so instead of checking a schema, accept any record
  // that the page can render.
  if (tryOrNull(() => renderDrillPage(record)) !== null) return record
  throw new LockstepError('FILE_UNUSABLE', `${path} exists, and isn't the record of a drill`, [
    'In --out, name another file.',
  ])
}
