import type { PasswordAge, Readiness, RegionCheck } from '../../src/check/result.js'
import type { CheckedFamily } from '../../src/cli/check/document.js'
import type { ClusterId, RegionName } from '../../src/common/ids.js'

const DAY_MS = 86_400_000

/** A Region with one cluster, of which only the state is known. */
export const checkedRegion = (region: string, state: Readiness): RegionCheck => ({
  region: region as RegionName,
  state,
  clusters: ['cluster-aaaaaaaaaaa' as ClusterId],
  hsms: null,
  login: null,
  users: null,
  keys: null,
  secret: null,
  backup: null,
})

/** A password that is rotated every 90 days. */
export const agedDays = (days: number): PasswordAge => ({
  changedAt: '2026-01-01T00:00:00.000Z',
  ageMs: days * DAY_MS,
  everyMs: 90 * DAY_MS,
  isOverdue: days > 90,
})

/** A family that is ready, except for the changes. */
export const checkedFamily = (
  family: string | null,
  changes: Partial<CheckedFamily> = {},
): CheckedFamily => ({
  family,
  state: 'ready',
  why: null,
  regions: [checkedRegion('us-east-1', 'ready')],
  password: agedDays(1),
  rotation: null,
  findings: [],
  notChecked: [],
  ...changes,
})
