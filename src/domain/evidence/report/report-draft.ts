import type { JournalEntry } from '../../rotation/journal-entry.js'
import { RotationLedger } from '../../rotation/ledger.js'
import { rotationDocument } from '../../rotation/outcome.js'
import type { RotationPlan } from '../../rotation/plan.js'
import { currentRow } from '../../rotation/procedure.js'
import type { Provenance } from '../../rotation/provenance.js'
import { rotationOf } from '../../rotation/rotation.js'
import { CourseLog } from './course.js'
import { IncidentLog } from './incidents.js'
import { countStates, matrixOf } from './matrix.js'
import type { Invocation, JournalFile, Report, ReportedCluster, StateCounts } from './report.js'
import { lineInWords } from './told-line.js'
import { verdictOf } from './verdict.js'

/** How many lines are told from the beginning of a journal, and from its end. */
const TOLD = 1_000

/** Follows a journal line by line and writes its report. How much it keeps does not depend on how many lines there are. */
export class ReportDraft {
  readonly #ledger: RotationLedger
  readonly #before: StateCounts
  readonly #course: CourseLog
  readonly #incidents: IncidentLog
  readonly #invocations: Invocation[]
  readonly #first: JournalEntry[]
  #last: JournalEntry[] = []
  #end: JournalEntry

  /** @throws {Error} when `first` is not the `started` entry of a journal */
  constructor(first: JournalEntry) {
    this.#ledger = new RotationLedger(first)
    const { facts } = this.#ledger
    this.#before = countStates(this.#ledger.cells())
    this.#course = new CourseLog(facts, first.at)
    this.#incidents = new IncidentLog(facts, first.at)
    this.#invocations = [
      { at: first.at, act: 'began', ...facts.operator, version: facts.version, ...itsProvenance(facts.provenance) },
    ]
    this.#first = [first]
    this.#end = first
  }

  take(entry: JournalEntry): void {
    const { event, at } = entry
    // Before the ledger follows the line: what was in hand until then is asked of it.
    this.#incidents.take(entry, this.#course.isUnderWay)
    this.#course.take(entry, () => this.#stageNow())
    this.#ledger.apply(entry)
    if (event.type === 'resumed') {
      const act = event.back ? 'rolled back' : 'resumed'
      this.#invocations.push({
        at,
        act,
        ...event.operator,
        version: event.version ?? null,
        ...itsProvenance(event.provenance),
      })
    }
    this.#keep(entry)
  }

  end(file: JournalFile): Report {
    const { facts } = this.#ledger
    const rotation = rotationOf(this.#ledger)
    const whole = rotationDocument(rotation)
    const { cells, journal: _, ...document } = whole
    const { planSha256, passwordPolicy, newCredential } = facts
    return {
      ...document,
      verdict: verdictOf(whole),
      lastAt: this.#end.at,
      clusters: clustersOf(rotation.plan),
      matrix: matrixOf(document.users, cells),
      before: this.#before,
      after: countStates(cells),
      course: this.#course.end(() => this.#stageNow()),
      incidents: this.#incidents.end(rotation.closed ? this.#end.at : null),
      invocations: this.#invocations,
      // Who begins a lost journal anew has the password out of the store, which does not say who made it.
      newCredential: facts.recovered ? 'unknown' : newCredential,
      ...(planSha256 === undefined ? {} : { planSha256 }),
      ...(passwordPolicy === undefined ? {} : { passwordPolicy }),
      lineage: facts.lineage ?? [],
      journal: {
        lines: this.#end.seq,
        ...file,
        told: [...this.#first, ...this.#last.slice(-TOLD)].map(({ seq, at, event }) => ({
          seq,
          at,
          words: lineInWords(event),
        })),
      },
    }
  }

  #stageNow() {
    return currentRow(this.#ledger)?.stage ?? null
  }

  #keep(entry: JournalEntry): void {
    this.#end = entry
    if (this.#first.length < TOLD) {
      this.#first.push(entry)
      return
    }
    this.#last.push(entry)
    if (this.#last.length >= 2 * TOLD) this.#last = this.#last.slice(-TOLD)
  }
}

const itsProvenance = (provenance: Provenance | undefined) => (provenance === undefined ? {} : { provenance })

const clustersOf = ({ source, destinations, roster }: RotationPlan): readonly ReportedCluster[] =>
  [source, ...destinations].map(({ region, clusterId, hsmType }, index) => ({
    role: index === 0 ? 'source' : 'destination',
    region,
    clusterId,
    hsmType,
    hsmIds: roster.flatMap((server) => (server.clusterId === clusterId ? [server.hsmId] : [])),
  }))
