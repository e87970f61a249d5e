import { printable } from '../../adapters/terminal/printable.js'
import { showCluster } from '../../domain/cluster.js'
import { cutShort } from '../../domain/cut-short.js'
import { durationInWords } from '../../domain/duration.js'
import type { HsmId, UnitId } from '../../domain/ids.js'
import { revivalsInWords } from '../../domain/migration.js'
import { pathLengths } from '../../domain/rotation/critical-path.js'
import { expectedRefusals, refusalsInWords } from '../../domain/rotation/expected-refusals.js'
import { type ExpectedSignatures, signaturesInWords } from '../../domain/rotation/expected-signatures.js'
import type { LostCluster } from '../../domain/rotation/journal-entry.js'
import { nameUnit, type RotationPlan, spreadOf, unitsOf } from '../../domain/rotation/plan.js'
import { pointOfNoReturn, rehearsalWrites, wayBackInDoubt } from '../../domain/rotation/way-back.js'
import { capabilitiesOf } from '../../domain/utility/capabilities.js'
import { labelled } from './labelled.js'
import { unseenRegionsInWords } from './words.js'

/** What is known beside a plan. */
export interface PlanContext {
  /** Whether the current credential is a way back. */
  readonly byCurrent?: boolean
  /** Clusters that are left out until they are back. */
  readonly lost?: readonly LostCluster[] | undefined
  /** HSMs that cannot be reached and stay behind. */
  readonly behind?: readonly HsmId[]
  /** What is going to be signed. */
  readonly signatures?: readonly ExpectedSignatures[] | undefined
  /** How carefully it is going to go from wave to wave. */
  readonly bakeMs?: number | undefined
}

type Entry = readonly [label: string, text: string]

/**
 * The plan in words, for the question before the first change.
 * @param width how many characters a line may have; that of the terminal behind stderr where it is not said
 */
export const renderPlan = (
  plan: RotationPlan,
  { byCurrent = false, lost = [], behind = [], signatures = [], bakeMs = 0 }: PlanContext = {},
  width?: number,
): string => {
  const { parts, roster, unseenRegions = [] } = plan
  const where = (unitId: UnitId) => nameUnit(roster, unitId)
  const noReturn = pointOfNoReturn(plan, byCurrent)
  const doubt = wayBackInDoubt(plan, byCurrent)
  const leftOut = plan.leftOut.map(showCluster).join(', ')
  const entries: Entry[] = [
    ['users', cutShort(plan.users.map((user) => user.key))],
    ['first', where(parts.first)],
    ...(parts.canary === parts.first ? [] : [['canary', where(parts.canary)] as const]),
    ...parts.waves.map(({ name, units }, index): Entry => [`wave ${index + 1}`, `${name}: ${units.join(', ')}`]),
    ...(parts.restorePoint === parts.first ? [] : [['restore point', where(parts.restorePoint)] as const]),
    ['length', lengthInWords(plan)],
    ...bakeInWords(bakeMs, plan),
    ...rehearsal(plan, byCurrent, behind),
    ['logins', expectedLogins(plan, behind)],
    ['refused logins', refusalsInWords(expectedRefusals(plan, byCurrent, behind))],
    ...signaturesInWords(signatures).map((one): Entry => ['signatures', one]),
    ...(noReturn === null
      ? []
      : [
          ['way back', `none without the current password, from the store or --current-password: ${noReturn}`] as const,
        ]),
    ...(noReturn !== null || doubt === null ? [] : [['way back', doubt] as const]),
    ...(behind.length === 0 ? [] : [['stays behind', behind.join(', ')] as const]),
    ...(leftOut === '' ? [] : [['left out', leftOut] as const]),
    ...(unseenRegions.length === 0
      ? []
      : [['not seen', `${unseenRegionsInWords(unseenRegions)}: members of the family there are missed`] as const]),
    ...revivalsInWords(plan.migrations ?? [], new Date()).map((sentence): Entry => ['migration', printable(sentence)]),
    ...lost.map(
      ({ clusterId, region, reason }): Entry => [
        'lost',
        `${region === null ? '' : `${region}/`}${clusterId}, a debt until it is back: ${printable(reason)}`,
      ],
    ),
  ]
  // A command that is longer than a line begins one, to be copied as a whole.
  return labelled(entries, width)
}

const bakeInWords = (bakeMs: number, { utility }: RotationPlan): Entry[] => {
  if (bakeMs === 0) return []
  const sign = capabilitiesOf(utility).countsFailures
    ? 'by their failed logins'
    : `by users that get locked, since ${utility} shows no failed logins`
  return [['before a wave', `${durationInWords(bakeMs)} to see clients that still use the old password, ${sign}`]]
}

/** How long it is, in what an HSM does one after the other, and how long with the other spread where that differs. */
const lengthInWords = (plan: RotationPlan): string => {
  const lengths = pathLengths(plan)
  const its = lengths.find(({ spread }) => spread === spreadOf(plan))?.operations
  const others = lengths.filter(({ operations }) => operations !== its)
  return [
    `at least ${its} HSM operations, one after the other`,
    ...others.map(({ spread, operations }) => `${operations} with --spread ${spread}`),
  ].join('; ')
}

/** A rehearsal is a write: it gives the canary what its origin holds, and nobody can tell whether that stood there. */
const rehearsal = (plan: RotationPlan, byCurrent: boolean, behind: readonly HsmId[]): Entry[] => {
  const copy = rehearsalWrites(plan, behind)
  if (copy === null) return []
  const { words } = capabilitiesOf(plan.utility)
  const proof = byCurrent ? '' : '; whether that is what it held before is not proved'
  return [['rehearsal', `${words.copy} of the unchanged users from ${copy.from} to ${copy.to}: a write${proof}`]]
}

/** How many logins prove the new credential. Whether each HSM can be asked alone shows only in a session. */
const expectedLogins = ({ roster: planned, users, utility }: RotationPlan, behind: readonly HsmId[]): string => {
  const roster = planned.filter(({ hsmId }) => !behind.includes(hsmId))
  const perHsm = `one per user and HSM with the new credential, ${roster.length * users.length} in all`
  if (capabilitiesOf(utility).writeReach === 'hsm') return perHsm
  const clusters = unitsOf(roster, utility).length
  return `${perHsm}; where ${utility} reaches the whole cluster at once, one per user and cluster, ${clusters * users.length} in all`
}
