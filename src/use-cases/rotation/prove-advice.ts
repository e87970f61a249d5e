import { clusterFlags, type KnownCluster, showCluster } from '../../domain/cluster.js'
import { OperatorError } from '../../domain/errors.js'
import { type HsmUserRef, officerType, userKey } from '../../domain/hsm-user.js'
import type { Roster } from '../../domain/roster.js'
import type { JournalShelf } from '../../domain/rotation/journal.js'
import { unitsOf } from '../../domain/rotation/plan.js'
import type { Rotation } from '../../domain/rotation/rotation.js'
import { capabilitiesOf } from '../../domain/utility/capabilities.js'
import type { UtilityName } from '../../domain/utility/utility.js'
import { HAS_FACTOR, isWithheld, NO_SUCH_USER, type PasswordProof } from '../prove-password.js'

/** What was asked, and where. */
export interface ProofFacts {
  readonly proofs: readonly PasswordProof[]
  readonly user: HsmUserRef
  readonly config: {
    readonly clusters: readonly KnownCluster[]
    readonly roster: Roster
    readonly utility: UtilityName
    /** The family that names them, which knows officer and store; null where none does. */
    readonly family: string | null
    /** Words of a command that name the HSMs. */
    readonly named: string
  }
}

/**
 * What can be done where not every HSM was shown to hold a password; empty where each does. A rotation that is not finished
 * there, or owes it to an HSM, comes first: it keeps a repair off, or is what gives it.
 */
export const proofAdvice = async (facts: ProofFacts, shelf: JournalShelf): Promise<readonly string[]> => {
  const { proofs, config } = facts
  const without = proofs.filter(({ match, evidence }) => match === false || (match === null && evidence !== null))
  const lacking = proofs.filter(({ reason }) => reason === NO_SUCH_USER)
  const rest = proofs.filter((proof) => proof.match !== true && !without.includes(proof) && !lacking.includes(proof))
  const counted = rest.filter(isWithheld)
  const signed = rest.filter(({ reason }) => reason === HAS_FACTOR)
  const later = rest.filter((proof) => !counted.includes(proof) && !signed.includes(proof))
  // On no HSM at all, it is the name that is wrong.
  const meant = lacking.length === proofs.length ? [...new Set(lacking.flatMap(({ near = [] }) => near))] : []
  if (meant.length > 0) return meant.map((key) => `did you mean --user ${key}?`)
  return [
    ...(without.length === 0 ? [] : await whatGivesIt(facts, without, shelf)),
    ...(lacking.length === 0
      ? []
      : [`no such user on ${namesOf(lacking)}: lockstep users drift ${config.named}   says what brings it there`]),
    ...(counted.length === 0 ? [] : [`nothing is known of ${namesOf(counted)}: ${clearsTheCount(config.utility)}`]),
    ...(signed.length === 0
      ? []
      : [
          `nothing is known of ${namesOf(signed)}: a rotation with --current-password and --user-mfa logs in there before it changes anything`,
        ]),
    ...(later.length === 0
      ? []
      : [`nothing is known of ${namesOf(later)}: the same command again once the reason shown is gone`]),
  ]
}

const namesOf = (proofs: readonly PasswordProof[]): string => proofs.map(({ hsmId }) => hsmId).join(', ')

const clearsTheCount = (utility: UtilityName): string => {
  const { countsFailures, words } = capabilitiesOf(utility)
  // Where no count is shown, only what is remembered here speaks against another login.
  const again = countsFailures
    ? 'the same command again'
    : 'the same command again, with a higher --lockout-limit where that does not ask yet'
  return `an officer clears the failed logins by ${words.change}, to the password that is right; then ${again}`
}

const whatGivesIt = async (
  facts: ProofFacts,
  without: readonly PasswordProof[],
  shelf: JournalShelf,
): Promise<readonly string[]> => {
  let open: readonly Rotation[]
  try {
    open = await shelf.openRotations(facts.config.clusters.map(({ clusterId }) => clusterId))
  } catch (error) {
    // A journal that cannot be read keeps a repair off as well.
    if (error instanceof OperatorError) return [`${error.message}: ${error.suggestions[0] ?? 'lockstep rotate list'}`]
    throw error
  }
  const unfinished = open.find(({ outcome }) => outcome === 'paused')
  if (unfinished !== undefined) {
    const { rotationId } = unfinished.facts
    return [
      `${rotationId} is not finished there: lockstep rotate status --rotation ${rotationId}   tells what was seen there last, and rotate resume asks again`,
    ]
  }
  const owing = open.filter(({ debts }) => debts.some(({ hsmId }) => without.some((proof) => proof.hsmId === hsmId)))
  return [
    ...owing.map(
      ({ facts: { rotationId }, debts }) =>
        `${debts.map(({ hsmId }) => hsmId).join(', ')} stayed behind in ${rotationId}: lockstep rotate resume --rotation ${rotationId}   gives what it gave the others`,
    ),
    ...repairs(facts, without),
  ]
}

const repairs = ({ user, config, proofs }: ProofFacts, without: readonly PasswordProof[]): readonly string[] => {
  const { clusters, roster, utility, family } = config
  const places = [
    family ?? clusterFlags(clusters),
    `--user ${userKey({ ...user, type: officerType(user.type) })}`,
  ].join(' ')
  const officer = family === null ? ['--officer NAME --officer-password prompt'] : []
  const repairBy = (...what: readonly string[]) => ['lockstep users repair', places, ...what].join(' ')
  const current = repairBy('--to-current', ...(family === null ? ['--store STORE'] : []), ...officer, '--dry-run')
  const from = originOf(roster, config, proofs)
  const unit =
    capabilitiesOf(utility).writeReach === 'hsm'
      ? 'HSM was shown to hold it'
      : 'cluster was shown to hold it as a whole'
  return [
    from === null
      ? `no ${unit}: check --password first`
      : `where this password is right: ${repairBy(`--from ${from} --password prompt`, ...officer)}   gives it to ${namesOf(without)}`,
    `where the store has the right one: ${current}   shows who holds that`,
  ]
}

/** A unit on each of whose HSMs a login succeeded. */
const originOf = (
  roster: Roster,
  { utility }: ProofFacts['config'],
  proofs: readonly PasswordProof[],
): string | null => {
  const holds = new Set(proofs.filter(({ match }) => match === true).map(({ hsmId }) => hsmId))
  const unit = unitsOf(roster, utility).find(({ servers }) => servers.every(({ hsmId }) => holds.has(hsmId)))
  if (unit === undefined) return null
  const [{ clusterId, region }] = unit.servers
  return unit.unitId === clusterId ? showCluster({ clusterId, region }) : unit.unitId
}
