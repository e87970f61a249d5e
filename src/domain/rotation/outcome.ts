import { EXIT, type ExitCode } from '../errors.js'
import type { HookFailure } from '../hooks.js'
import type { UserKey } from '../hsm-user.js'
import type { ClusterId, RegionName, RotationId } from '../ids.js'
import type { HsmTypeMigration } from '../migration.js'
import type { Packet } from '../signing/packet.js'
import { codeOf } from '../signing/what-to-do.js'
import type { UtilityName } from '../utility/utility.js'
import { type Cell, type CellRef, type Coverage, coverageOf } from './cell.js'
import type { JournalHead } from './journal.js'
import type { Debt, LostCluster, RotationFacts, RotationSummary } from './journal-entry.js'
import type { PaidDebt, SignedPacket } from './ledger.js'
import type { Propagation, UnseenRegion } from './plan.js'
import type { OutcomeWord, Rotation, SettledDebt } from './rotation.js'
import type { Stage } from './stage.js'

/** An HSM that stays behind, or a whole cluster that was out of reach from the start. */
export type ShownDebt =
  | Debt
  | {
      readonly hsmId: null
      readonly clusterId: ClusterId
      readonly region: RegionName | null
      readonly reason: string
    }

/** The document of `rotate start`, `resume`, `rollback`, `status` and `users repair`. Its keys are a contract. */
export interface RotationDocument {
  readonly rotationId: RotationId
  readonly procedure: RotationFacts['procedure']
  /** The name it was begun by in the families file; absent where it had none. */
  readonly family?: string
  /** Where it goes: `back` once a rollback was begun, whoever resumes it. */
  readonly direction: Rotation['direction']
  readonly outcome: OutcomeWord
  /** The first stage not completed; null when all are. */
  readonly stage: Stage | null
  /** The program that speaks to the HSMs; `propagation` is done in its words. */
  readonly utility: UtilityName
  readonly propagation: Propagation | null
  readonly users: readonly UserKey[]
  readonly cells: readonly Cell[]
  readonly coverage: readonly Coverage[]
  readonly startedAt: string
  /** From its beginning to its end, or to what was done last, pauses included. */
  readonly elapsedMs: number
  /** Absent where the end of the journal cannot be read. */
  readonly journal?: JournalHead
  readonly store: string | null
  /** Where a repair copies users from; only in the document of one that does. */
  readonly from?: string
  /** Members of the family that were left on the old credential. */
  readonly leftOut: readonly string[]
  /** Regions that did not answer when it began, nor since, so that members of the family there may have been missed. */
  readonly unseenRegions: readonly UnseenRegion[]
  /** Clusters whose change of HSM type AWS could roll back, and the old password with it; absent where there are none. */
  readonly migrations?: readonly HsmTypeMigration[]
  readonly wayBack: { readonly bySync: boolean; readonly byCurrent: boolean }
  readonly failedLogins: number
  /** Cells that somebody else had written, and that were written all the same, by `--overwrite-other`. */
  readonly overwritten: readonly CellRef[]
  /** Cells that a rollback gave the old password without proof that they held it before. */
  readonly withoutProof: readonly CellRef[]
  /** HSMs that were allowed to stay behind, and, unless it goes back, clusters that were lost when it began. */
  readonly debts: readonly ShownDebt[]
  /** Debts of it that another run paid, and which; absent where there are none. */
  readonly settled?: readonly SettledDebt[]
  /** Every debt that was paid, with its reason; absent where there are none. */
  readonly paid?: readonly PaidDebt[]
  /** HSMs that AWS does not list any more, and without which the operator went on; and lost clusters that exist no more. */
  readonly gone: readonly ShownDebt[]
  /** What was wrong with an earlier journal of this rotation, which was set aside when it was recovered. */
  readonly brokenJournal?: string
  /** What people and programs were asked to sign for it; absent where it was nothing. */
  readonly packets?: readonly ShownPacket[]
  /** Commands of the operator that failed once it was through, or at the ending of the run whose document this is. */
  readonly hookFailures?: readonly HookFailure[]
  readonly error?: {
    readonly code: string
    readonly message: string
    readonly suggestions: readonly string[]
    /** What the utility said last, in several lines; absent where the message says as much. */
    readonly transcript?: string | undefined
  }
}

interface SaidBy {
  readonly name: string
  /** UTC, ISO 8601. */
  readonly at: string
}

/** Something that was to be signed, and what came of it. */
export interface ShownPacket
  extends Pick<Packet, 'number' | 'operation' | 'user' | 'clusterId' | 'region' | 'approvers' | 'needed'> {
  /** Tells it from any other, for people who compare it. */
  readonly code: string
  readonly signedBy: readonly SaidBy[]
  /** What the HSMs answered to what it was for; null where nobody knows. */
  readonly end: SignedPacket['end']
}

const shownPackets = ({ packets }: Rotation): Pick<RotationDocument, 'packets'> => {
  if (packets.length === 0) return {}
  return {
    packets: packets.map(({ packet, signatures, end }) => {
      const { number, operation, user, clusterId, region, approvers, needed } = packet
      const signedBy = signatures.map(({ by, at }) => ({ name: by, at }))
      const code = codeOf(packet)
      return { number, operation, user, clusterId, region, approvers, needed, code, signedBy, end }
    }),
  }
}

/** What scripts are told of a rotation. */
export const rotationDocument = (rotation: Rotation): RotationDocument => {
  const { facts, plan, pause } = rotation
  const family = facts.settings?.['family']
  const [lost, goneClusters] = [rotation.lostClusters.map(asDebt), rotation.goneClusters.map(asDebt)]
  return {
    rotationId: facts.rotationId,
    procedure: facts.procedure,
    ...(typeof family === 'string' ? { family } : {}),
    direction: rotation.direction,
    outcome: rotation.outcome,
    stage: rotation.stage,
    utility: plan.utility,
    propagation: rotation.propagation,
    users: plan.users.map((user) => user.key),
    cells: rotation.cells,
    coverage: coverageOf(rotation.cells),
    startedAt: rotation.startedAt,
    elapsedMs: rotation.elapsedMs,
    store: facts.store,
    ...(facts.from === null ? {} : { from: facts.from }),
    leftOut: [
      ...new Set(
        [...plan.leftOut, ...rotation.lostClusters, ...rotation.goneClusters].map(({ clusterId }) => clusterId),
      ),
    ],
    unseenRegions: rotation.unseenRegions,
    ...(rotation.migrations.length === 0 ? {} : { migrations: rotation.migrations }),
    wayBack: rotation.wayBack,
    failedLogins: rotation.failedLogins,
    overwritten: rotation.overwritten,
    withoutProof: rotation.withoutProof,
    // A cluster that took no part holds what it held before.
    debts: rotation.direction === 'back' ? rotation.debts : [...rotation.debts, ...lost],
    ...(rotation.settled.length === 0 ? {} : { settled: rotation.settled }),
    ...(rotation.paid.length === 0 ? {} : { paid: rotation.paid }),
    gone: [...rotation.gone, ...goneClusters],
    ...(facts.brokenJournal === undefined ? {} : { brokenJournal: facts.brokenJournal }),
    ...shownPackets(rotation),
    ...(rotation.hookFailures.length === 0 ? {} : { hookFailures: rotation.hookFailures }),
    ...(pause === null ? {} : { error: errorOf(pause) }),
  }
}

/** A rotation in short. */
export const summaryOf = (rotation: Rotation): RotationSummary => {
  const { startedAt, outcome, stage, procedure, direction, users, cells, coverage, debts } = rotationDocument(rotation)
  return {
    startedAt,
    outcome,
    stage,
    procedure,
    direction,
    users,
    clusterIds: coverage.map(({ clusterId }) => clusterId),
    new: coverage.reduce((sum, cluster) => sum + cluster.new, 0),
    old: coverage.reduce((sum, cluster) => sum + cluster.old, 0),
    total: cells.length,
    debts: debts.length,
    closed: rotation.closed,
  }
}

const errorOf = ({ stage: _, ...error }: NonNullable<Rotation['pause']>) => error

const asDebt = ({ clusterId, region, reason }: LostCluster): ShownDebt => ({ hsmId: null, clusterId, region, reason })

/** Exit code of a command that ends with this document. */
export const exitCodeFor = ({
  outcome,
  withoutProof,
  debts,
  hookFailures = [],
}: Pick<RotationDocument, 'outcome' | 'withoutProof' | 'debts' | 'hookFailures'>): ExitCode => {
  switch (outcome) {
    case 'completed':
      // Applications that were not told use the old password still.
      return hookFailures.length === 0 ? EXIT.done : EXIT.differences
    case 'rolled-back':
      return withoutProof.length + debts.length + hookFailures.length === 0 ? EXIT.done : EXIT.differences
    case 'completed-with-debt':
      return EXIT.differences
    case 'paused':
      return EXIT.paused
  }
}

/** The truth in one line: how many cells hold the credential that they are to hold, and which do not. */
export const oneLine = (cells: readonly Cell[], wanted: 'new' | 'old'): string => {
  const total = cells.length
  const done = cells.filter((cell) => cell.state === wanted).length
  const rest = new Map<string, Set<string>>()
  for (const cell of cells) {
    if (cell.state === wanted) continue
    const where = `${cell.region} ${cell.hsmId}`
    rest.set(cell.state, (rest.get(cell.state) ?? new Set()).add(where))
  }
  const named = [...rest].map(([state, places]) => {
    const list = [...places]
    const shown = list.slice(0, 3).join(', ')
    return `${shown}${list.length > 3 ? ` and ${list.length - 3} more` : ''} ${state}`
  })
  return [`${wanted} ${done}/${total}`, ...named].join(', ')
}
