import type { ClusterRef } from '../clusters/cluster.js'
import { backedUpIn } from '../clusters/lineage/backup.js'
import type { ClusterId, RegionName } from '../common/ids.js'
import type { Schedule } from '../rotation/due.js'
import { secretsOf } from '../rotation/record/alternate.js'
import { clusterIdsOf } from '../rotation/record/pending-record.js'
import { lastSetAt } from '../rotation/record/skips.js'
import type { UserList } from '../users/list.js'
import { countHsms, type ListedCluster, type Survey } from './clusters.js'
import { error, type Finding } from './findings.js'
import type { Outcome } from './logins.js'
import type {
  AdminAge,
  ColdCluster,
  OpenRotation,
  PasswordAge,
  Readiness,
  RegionCheck,
} from './result.js'
import { copyStateIn, type StoreReading } from './store.js'

/** What a check says about a family. */
export interface FamilyCheck {
  /** When it began: UTC, ISO 8601. */
  readonly checkedAt: string
  readonly state: Readiness
  /** The source's comes first. */
  readonly regions: readonly RegionCheck[]
  /** It's null without a store, or if that can't be read. Then `rotation` isn't known either. */
  readonly password: PasswordAge | null
  /** It's there if the admin's login was asked for, and lockstep has rotated that password. */
  readonly adminPassword?: AdminAge
  readonly rotation: OpenRotation | null
  /** It's set if other Regions weren't searched for clones. */
  readonly searchedOnly?: readonly RegionName[] | undefined
  /** The most severe come first. */
  readonly findings: readonly Finding[]
}

/** All that a check has seen. */
export interface Seen {
  readonly checkedAt: string
  readonly request: {
    readonly clusters: readonly ClusterRef[]
    readonly schedule: Schedule
    readonly hasStore: boolean
    readonly login: boolean
    readonly adminLogin: boolean
    readonly keys: boolean
  }
  readonly survey: Survey | null
  readonly cold: readonly ListedCluster[]
  readonly regions: readonly RegionName[]
  /** Of the targets that answered. */
  readonly lists: readonly UserList[]
  readonly reading: StoreReading | null
  readonly rotation: OpenRotation | null
  readonly outcomes: readonly Outcome[]
}

/**
 * A Region is ready only if all that was asked for was seen there. So a part that failed without a
 * finding of that Region can't leave it green.
 */
export const judge = (seen: Seen, findings: readonly Finding[]): FamilyCheck => {
  const { checkedAt, reading, rotation } = seen
  const regions = seen.regions.map((region) => judgeRegion(seen, region, findings))
  const running = regions.filter(({ state }) => state !== 'cold')
  const isComplete = running.length > 0 && running.every(({ state }) => state === 'ready')
  const state = readinessOf(findings, isComplete)
  return {
    checkedAt,
    state,
    regions,
    password: reading?.age ?? null,
    rotation,
    searchedOnly: seen.survey?.searchedOnly,
    findings,
  }
}

const readinessOf = (findings: readonly Finding[], isComplete: boolean): Readiness => {
  if (findings.some(({ severity }) => severity === 'error')) return 'not-ready'
  const isKnown = isComplete && findings.every(({ severity }) => severity !== 'unknown')
  return isKnown ? 'ready' : 'unknown'
}

const judgeRegion = (seen: Seen, region: RegionName, all: readonly Finding[]): RegionCheck => {
  const { request, survey, reading } = seen
  const isHere = (place: { readonly region?: RegionName | null }) => place.region === region
  const findings = all.filter(isHere)
  const lists = seen.lists.filter(({ target }) => isHere(target))
  const outcomes = seen.outcomes.filter(({ target }) => isHere(target))

  const hsms = hsmsOf(survey?.clusters.filter(isHere).map(countHsms), lists)
  const login = loginOf(seen, lists, outcomes, findings)
  const hasAdmins = acceptAll(lists, 1, outcomes, true)
  const keys = keysOf(seen, findings)
  const clusters = (survey?.clusters ?? request.clusters).filter(isHere)
  const cold = seen.cold.filter(isHere).map((cluster) => coldClusterOf(cluster, reading))
  const isCold = cold.length === clusters.length
  const isComplete =
    hsms !== null &&
    hsms.answered === hsms.listed &&
    (!request.login || login === 'accepted') &&
    (!request.keys || keys === 'same') &&
    (!request.adminLogin || hasAdmins) &&
    (!request.hasStore || isSettled(reading, all))
  const state = readinessOf(findings, isCold || isComplete)
  return {
    region,
    state: isCold && state === 'ready' ? 'cold' : state,
    clusters: clusters.map(({ clusterId }) => clusterId),
    cold,
    hsms,
    login,
    users: usersOf(lists, findings),
    keys: isCold ? null : keys,
    secret: reading && copyStateIn(reading, region),
    backup: backupOf(survey?.backups.filter(isHere) ?? [], reading),
  }
}

const coldClusterOf = (
  { clusterId, region, profile = null, roleArn, zones = [], backups = [] }: ListedCluster,
  reading: StoreReading | null,
): ColdCluster => ({
  clusterId,
  region,
  profile,
  ...(roleArn && { roleArn }),
  zones,
  backup: backupOf(backups, reading),
  isBehind: reading?.behind.some((row) => row.clusterId === clusterId) ?? false,
})

/** With these, applications in any Region may get another login than the one that was tried. */
const OTHER_LOGIN: readonly Finding['code'][] = [
  'PASSWORD_NOT_STORED',
  'SECRET_CHANGED',
  'SECRET_KEYS_DISAGREE',
  'STORE_HAS_OTHER_PASSWORD',
]

/** Whether the store says which password every Region's applications get, and HSMs should have. */
const isSettled = (reading: StoreReading | null, findings: readonly Finding[]): boolean =>
  reading?.open === null && !findings.some(({ code }) => OTHER_LOGIN.includes(code))

const hsmsOf = (
  counts: readonly (number | null)[] | undefined,
  lists: readonly UserList[],
): RegionCheck['hsms'] => {
  if (counts === undefined || counts.includes(null)) return null
  return {
    listed: counts.reduce((sum: number, count) => sum + (count ?? 0), 0),
    answered: lists.reduce((sum, { target }) => sum + target.hsms.length, 0),
  }
}

/** Whether each target has accepted this many logins. */
const acceptAll = (
  lists: readonly UserList[],
  count: number,
  outcomes: readonly Outcome[],
  isAdmin: boolean,
): boolean => {
  const accepted = outcomes.filter(
    ({ isAccepted, trial }) => isAccepted && trial.isAdmin === isAdmin,
  )
  return accepted.length > 0 && accepted.length === lists.length * count
}

const loginOf = (
  { request }: Seen,
  lists: readonly UserList[],
  outcomes: readonly Outcome[],
  findings: readonly Finding[],
): RegionCheck['login'] => {
  if (findings.some(({ code }) => code === 'LOGIN_REFUSED')) return 'refused'
  if (findings.some(({ code }) => code === 'CLUSTER_BEHIND')) return 'behind'
  return acceptAll(lists, secretsOf(request.schedule).length, outcomes, false) ? 'accepted' : null
}

/** A cluster whose keys weren't listed may have some that all others lack. */
const keysOf = (
  { request, cold, outcomes }: Seen,
  findings: readonly Finding[],
): RegionCheck['keys'] => {
  if (findings.some(({ code }) => code.startsWith('KEYS_'))) return 'different'
  const listed = outcomes.filter(({ keys }) => keys !== undefined).length
  const wanted = (request.clusters.length - cold.length) * secretsOf(request.schedule).length
  return listed > 0 && listed === wanted ? 'same' : null
}

const isAboutUser = (finding: Finding): boolean => {
  const { code } = finding.code === 'PROBLEM' ? finding.problem : finding
  return code.startsWith('USER_') || code === 'ADMIN_NOT_FOUND'
}

const usersOf = (
  lists: readonly UserList[],
  findings: readonly Finding[],
): RegionCheck['users'] => {
  if (lists.length === 0) return null
  if (findings.some(({ code }) => code === 'USER_MISSING')) return 'missing'
  if (findings.some(({ code }) => code === 'USER_LOCKED')) return 'locked'
  return findings.some(isAboutUser) ? 'different' : 'same'
}

/** Returns the newest of these backups. */
const backupOf = (
  backups: Survey['backups'],
  reading: StoreReading | null,
): RegionCheck['backup'] => {
  const [newest] = backups.toSorted((a, b) => (b.createdAt ?? '').localeCompare(a.createdAt ?? ''))
  if (!newest?.createdAt) return null
  const { backupId, createdAt } = newest
  const clusterId = backedUpIn(newest) as ClusterId
  if (reading === null) return { backupId, createdAt, mayHaveOlderPasswords: null }
  // A cluster that was cold, skipped or restored gets the password only with its repair.
  const isBehind = reading.behind.some((row) => row.clusterId === clusterId)
  const changes = [reading.age.changedAt, lastSetAt(reading.lastEnding, clusterId)]
  const isOlder = changes.some((at) => at && Date.parse(createdAt) < Date.parse(at))
  if (isBehind || isOlder) return { backupId, createdAt, mayHaveOlderPasswords: true }
  return {
    backupId,
    createdAt,
    mayHaveOlderPasswords: reading.age.changedAt === null ? null : false,
  }
}

/**
 * Adds the lost Regions to a check of the others. The family isn't ready until its failback.
 * @param lost by Region, whether it answers again
 * @param clusters all of the family's
 */
export const withLostRegions = (
  check: FamilyCheck,
  lost: ReadonlyMap<RegionName, boolean>,
  clusters: readonly ClusterRef[],
): FamilyCheck => {
  if (lost.size === 0) return check
  const unseen = { hsms: null, login: null, users: null, keys: null, secret: null, backup: null }
  const rows = [...lost.keys()].map((region): RegionCheck => {
    const here = clusters.filter((cluster) => cluster.region === region)
    return {
      region,
      state: 'lost',
      clusters: clusterIdsOf({ clusters: here }),
      cold: [],
      ...unseen,
    }
  })
  const placeOf = ({ region }: RegionCheck) => clusters.findIndex((one) => one.region === region)
  const findings = [...lost].map(([region, answers]) =>
    error(region, { code: 'REGION_LOST', answers }),
  )
  return {
    ...check,
    state: 'not-ready',
    regions: [...check.regions, ...rows].sort((first, second) => placeOf(first) - placeOf(second)),
    findings: [...findings, ...check.findings],
  }
}
