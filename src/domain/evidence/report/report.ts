import type { UserKey } from '../../hsm-user.js'
import type { ClusterId, HsmId, RegionName } from '../../ids.js'
import type { Cell, CellState } from '../../rotation/cell.js'
import type { RotationFacts } from '../../rotation/journal-entry.js'
import type { RotationDocument } from '../../rotation/outcome.js'
import type { Descent, PasswordPolicy, Provenance } from '../../rotation/provenance.js'
import type { Stage } from '../../rotation/stage.js'

/**
 * A rotation as somebody reads it who was not there: all of it follows from the lines of its journal. What `rotate status` says has
 * the names that it has there. Its keys are a contract: `docs/report.schema.json` describes them. Nothing secret.
 */
export interface Report extends Omit<RotationDocument, 'cells' | 'journal'> {
  readonly verdict: Verdict
  /** When the last line was written, UTC: the report says how things stood then. */
  readonly lastAt: string
  /** Those that have HSMs in it, the source first. */
  readonly clusters: readonly ReportedCluster[]
  /** What each HSM holds. */
  readonly matrix: readonly AlikeUsers[]
  /** Cells by their state, when the journal was begun and at its last line; states that no cell has are left out. */
  readonly before: StateCounts
  readonly after: StateCounts
  readonly course: Course
  readonly incidents: readonly Incident[]
  readonly invocations: readonly Invocation[]
  /** Of the plan file; absent where there was none. */
  readonly planSha256?: string
  readonly newCredential: RotationFacts['newCredential']
  readonly passwordPolicy?: PasswordPolicy
  /** How the clusters descend from one another, what comes first before what was made from it; empty where nobody wrote it down. */
  readonly lineage: readonly Descent[]
  readonly journal: ReportedJournal
}

/** The answer to what everybody asks first. */
export interface Verdict {
  /**
   * `done`: nothing is left to do; `owed`: it is through but for debts; `open`: it stands still, or somebody works on it.
   */
  readonly standing: 'done' | 'owed' | 'open'
  /** One sentence, which never says more than was seen. */
  readonly sentence: string
  /** What must not be overlooked beside it, a sentence each. */
  readonly remarks: readonly string[]
}

export interface ReportedCluster {
  readonly role: 'source' | 'destination'
  readonly region: RegionName
  readonly clusterId: ClusterId
  readonly hsmType: string
  readonly hsmIds: readonly HsmId[]
}

/** Users, and what each HSM holds of all of them. Where there are few users each stands alone. */
export interface AlikeUsers {
  readonly users: readonly UserKey[]
  readonly cells: readonly AlikeCells[]
}

/** What one HSM holds of users that are alike there. */
export interface AlikeCells extends Pick<Cell, 'hsmId' | 'state' | 'proof' | 'evidence'> {
  /** When that was seen of the first of them and of the last, UTC; null where it never was. */
  readonly from: string | null
  readonly until: string | null
}

export type StateCounts = Readonly<Partial<Record<CellState, number>>>

/** What was done when. */
export interface Course {
  readonly stages: readonly StageSpan[]
  readonly turns: readonly TurnSpan[]
}

interface Span {
  /** UTC. */
  readonly from: string
  readonly until: string
}

export interface StageSpan extends Span {
  /** Null where the journal does not say which one it was. */
  readonly stage: Stage | null
  /** `cut-off`: the process that worked on it wrote down no end; `open`: the journal ends in it. */
  readonly end: 'completed' | 'paused' | 'cut-off' | 'open'
}

/** Work on HSMs that one command reaches, within a stage. */
export interface TurnSpan extends Span {
  readonly stage: Stage | null
  readonly hsmIds: readonly HsmId[]
  /** Writes that were done, and logins that were accepted and refused. */
  readonly written: number
  readonly accepted: number
  readonly refused: number
}

/** Something that went wrong, or was done in spite of something. */
export interface Incident {
  readonly at: string
  readonly what: string
  /** What came of it; null where nothing did up to the last line. */
  readonly remedy: { readonly at: string; readonly what: string } | null
}

/** Somebody who began the rotation, or took it up again. */
export interface Invocation {
  readonly at: string
  readonly act: 'began' | 'resumed' | 'rolled back'
  readonly user: string
  readonly host: string
  readonly pid: number
  /** Of this program; null where the journal does not say it. */
  readonly version: string | null
  /** Absent where the journal has none. */
  readonly provenance?: Provenance
}

/** By what the journal is known, and what its lines say. */
export interface ReportedJournal {
  readonly lines: number
  /** Of its last line, which names the one before it and so on; null where the end cannot be read. */
  readonly sha256: string | null
  /** Its last line was cut off while it was written, and is left out. */
  readonly isTorn: boolean
  /** In words; those in the middle of a long journal are left out. */
  readonly told: readonly ToldLine[]
}

export interface ToldLine {
  readonly seq: number
  readonly at: string
  readonly words: string
}

/** What is known of the file of a journal beside its lines. */
export type JournalFile = Omit<ReportedJournal, 'lines' | 'told'>
