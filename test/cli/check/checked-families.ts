import type { RegionCheck } from '../../../src/check/result.js'
import type { CheckDocument, CheckedFamily } from '../../../src/cli/check/document.js'
import type { ClusterId, RegionName } from '../../../src/common/ids.js'

const DAY_MS = 86_400_000

const regionOf = (name: string, letter: string, changes: Partial<RegionCheck>): RegionCheck => ({
  region: name as RegionName,
  state: 'ready',
  clusters: [`cluster-${letter.repeat(11)}` as ClusterId],
  cold: [],
  hsms: { listed: 2, answered: 2 },
  login: 'accepted',
  users: 'same',
  keys: null,
  secret: 'replica',
  backup: { backupId: 'backup-a', createdAt: '2026-12-25T03:00:00Z', mayHaveOlderPasswords: false },
  ...changes,
})

/** A family in three Regions. `europe` changes the second of them. */
export const readyFamily = (family: string, europe: Partial<RegionCheck> = {}): CheckedFamily => ({
  family,
  state: 'ready',
  why: null,
  users: ['CU:app_crypto'],
  regions: [
    regionOf('us-east-1', 'a', { secret: 'primary' }),
    regionOf('eu-west-1', 'b', europe),
    regionOf('ap-southeast-2', 'd', {}),
  ],
  password: {
    changedAt: '2026-12-02T03:00:00Z',
    ageMs: 24 * DAY_MS,
    everyMs: 90 * DAY_MS,
    isOverdue: false,
  },
  rotation: null,
  findings: [],
  notChecked: ['keys (--keys)', "the admin's password (--admin-login)"],
})

/** A family that isn't ready, because eu-west-1 was skipped. */
export const familyBehind = (family: string): CheckedFamily => ({
  ...readyFamily(family, { state: 'not-ready', login: 'behind' }),
  state: 'not-ready',
  why: 'eu-west-1 is behind',
  findings: [
    {
      code: 'BEHIND',
      severity: 'error',
      region: 'eu-west-1' as RegionName,
      message: "eu-west-1 doesn't have the current password\nIt was skipped on 2026-12-02.",
      next: [{ text: 'Set the password there', command: `lockstep repair ${family}` }],
    },
  ],
})

/** A family whose settings can't be read. */
export const brokenFamily = (family: string, message: string): CheckedFamily => ({
  family,
  state: 'unknown',
  why: message,
  users: [],
  regions: [],
  password: null,
  rotation: null,
  findings: [{ code: 'BAD_VALUE', severity: 'unknown', region: null, message, next: [] }],
  notChecked: [],
})

/** A check of these families. */
export const checkOf = (...families: readonly CheckedFamily[]): CheckDocument => ({
  schemaVersion: 1,
  checkedAt: '2026-12-26T09:14:07.000Z',
  families,
})

/** A family whose password should have been rotated ten days ago. */
export const overdueFamily = (family: string): CheckedFamily => ({
  ...readyFamily(family),
  state: 'not-ready',
  why: 'the password is overdue',
  password: {
    changedAt: '2026-09-17T03:00:00Z',
    ageMs: 100 * DAY_MS,
    everyMs: 90 * DAY_MS,
    isOverdue: true,
  },
})
