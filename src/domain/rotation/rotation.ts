import type { HookFailure } from '../hooks.js'
import type { HsmId, RotationId } from '../ids.js'
import type { HsmTypeMigration } from '../migration.js'
import type { Cell, CellRef } from './cell.js'
import type { Debt, LostCluster, RotationFacts, RotationSummary } from './journal-entry.js'
import type { PaidDebt, PauseFacts, RotationLedger, SignedPacket, Unanswered, Worker } from './ledger.js'
import type { Participants } from './participants.js'
import type { Propagation, RotationPlan, UnseenRegion } from './plan.js'
import { procedureOf } from './procedure.js'
import type { Stage } from './stage.js'
import { type WayBack, wayBackOf } from './way-back.js'

/** How a rotation stands in one word. */
export type OutcomeWord = RotationSummary['outcome']

/** A debt that another run paid, by which. */
export type SettledDebt =
  | { readonly hsmId: HsmId; readonly by: RotationId }
  | {
      readonly hsmId: null
      readonly clusterId: LostCluster['clusterId']
      readonly region: LostCluster['region']
      readonly by: RotationId
    }

/** A rotation as its journal tells it. Derived, never stored. */
export interface Rotation {
  readonly facts: RotationFacts
  /** The plan with the HSMs that were added since. */
  readonly plan: RotationPlan
  readonly startedAt: string
  /** From the first line of its journal to the last, pauses included, in milliseconds. */
  readonly elapsedMs: number
  readonly outcome: OutcomeWord
  /** Nothing is left to do, not even a debt. */
  readonly closed: boolean
  /** The stage of the first row that is not done; null when all are, but for debts. */
  readonly stage: Stage | null
  readonly cells: readonly Cell[]
  /** Null until it is settled. */
  readonly propagation: Propagation | null
  readonly wayBack: WayBack
  /** Back from the rollback on; forward again where it was given up because nothing can give the old credential back. */
  readonly direction: 'forward' | 'back'
  /** Something but reading was begun: the store was about to be written, or an HSM. */
  readonly hasChanged: boolean
  /** PENDING may have become CURRENT: there is no going back from here. */
  readonly promoting: boolean
  /** HSMs that stay behind with the operator's consent; of a rotation that goes back, those it went on without. */
  readonly debts: readonly Debt[]
  readonly lostClusters: readonly LostCluster[]
  /** Regions that have not said since it began which clusters they have. */
  readonly unseenRegions: readonly UnseenRegion[]
  /** Clusters that AWS could give their former HSM type back, and their old users with it. */
  readonly migrations: readonly HsmTypeMigration[]
  /** Debts of it that another run paid. */
  readonly settled: readonly SettledDebt[]
  /** Every debt that was paid, by whichever run, with its reason. */
  readonly paid: readonly PaidDebt[]
  /** HSMs that are gone from their cluster, and without which the operator went on. */
  readonly gone: readonly Debt[]
  /** Clusters that were lost from the start and do not exist any more. */
  readonly goneClusters: readonly LostCluster[]
  /** Cells of a rollback that may hold something else than before, see `RotationLedger.isAsBefore`; but for debts. */
  readonly withoutProof: readonly CellRef[]
  readonly pause: PauseFacts | null
  readonly worker: Worker
  /** Commands of the operator that failed once it was through. */
  readonly hookFailures: readonly HookFailure[]
  readonly failedLogins: number
  /** Cells that somebody else had written, and that were written with the operator's consent. */
  readonly overwritten: readonly CellRef[]
  readonly unanswered: readonly Unanswered[]
  /** What people and programs were asked to sign. */
  readonly packets: readonly SignedPacket[]
}

/** How a rotation stands after the last line that its ledger followed. Linear in the number of cells. */
export const rotationOf = (ledger: RotationLedger): Rotation => {
  const row = procedureOf(ledger).find((candidate) => !candidate.isDone(ledger))
  const direction = ledger.rollback === null ? 'forward' : 'back'
  const { participants } = ledger
  const cells = ledger.cells()
  const outcome = outcomeOf(row?.otherwise, direction)
  return {
    facts: ledger.facts,
    plan: ledger.plan,
    startedAt: ledger.startedAt,
    elapsedMs: Date.parse(ledger.lastAt) - Date.parse(ledger.startedAt),
    outcome,
    closed: row === undefined,
    stage: outcome === 'paused' ? (row?.stage ?? null) : null,
    cells,
    propagation: ledger.propagation,
    wayBack: wayBackOf(ledger),
    direction,
    hasChanged: ledger.hasChanged,
    promoting: ledger.promote !== null,
    debts: [...(direction === 'back' ? participants.owedBack : participants.debts)].map(([hsmId, reason]) => ({
      hsmId,
      reason,
    })),
    lostClusters: [...participants.lostClusters.values()],
    unseenRegions: participants.unseenRegions,
    migrations: ledger.migrations,
    settled: settledElsewhere(participants),
    paid: ledger.paid,
    gone: participants.gone,
    goneClusters: participants.goneClusters,
    withoutProof: direction === 'forward' ? [] : notAsBefore(ledger, cells),
    pause: ledger.pause,
    worker: ledger.worker,
    hookFailures: ledger.hookFailures,
    failedLogins: ledger.failedLogins,
    overwritten: ledger.overwritten,
    unanswered: ledger.unanswered,
    packets: ledger.packets,
  }
}

const outcomeOf = (undone: 'pause' | 'debt' | undefined, direction: Rotation['direction']): OutcomeWord => {
  if (undone === 'pause') return 'paused'
  if (direction === 'back') return 'rolled-back'
  return undone === 'debt' ? 'completed-with-debt' : 'completed'
}

const settledElsewhere = ({ paidElsewhere, clustersPaidElsewhere }: Participants): readonly SettledDebt[] => [
  ...[...paidElsewhere].map(([hsmId, by]) => ({ hsmId, by })),
  ...clustersPaidElsewhere.map(({ clusterId, region, by }) => ({ hsmId: null, clusterId, region, by })),
]

const notAsBefore = (ledger: RotationLedger, cells: readonly Cell[]): readonly CellRef[] =>
  cells.flatMap(({ user, hsmId }) =>
    ledger.isAsBefore(user, hsmId) || ledger.participants.owedBack.has(hsmId) ? [] : [{ user, hsmId }],
  )
