import type { Target } from '../hsm/target.js'
import {
  isBehindOn,
  isHalfway,
  openProblem,
  type StoredAdmins,
} from '../rotation/admins/stored-admins.js'
import { error, type Finding, warning } from './findings.js'
import type { AdminAge } from './result.js'

/** What the admins' store knows to be wrong on the targets that answer. It takes no login. */
export const adminFindings = (
  admins: StoredAdmins,
  targets: readonly Target[],
  needsFailback: boolean,
): Finding[] => {
  const open = openProblem(admins, needsFailback)
  if (open !== null) return [error(null, { code: 'PROBLEM', problem: open })]
  const behind = targets
    .filter(({ clusterId }) => admins.some((admin) => isBehindOn(admin, clusterId)))
    .map(({ clusterId, region }) =>
      error(region, { code: 'PROBLEM', problem: { code: 'ADMINS_BEHIND', clusterId } }),
    )
  if (!isHalfway(admins)) return behind
  // Both admins work between their two rotations.
  const problem = {
    code: 'ADMINS_UNFINISHED',
    user: admins[0].user,
    isRepair: false,
    needsFailback,
  } as const
  return [...behind, warning(null, { code: 'PROBLEM', problem })]
}

/** The age of the first admin's password. It's undefined unless lockstep has set that. */
export const adminAgeOf = (admins: StoredAdmins | undefined, now: Date): AdminAge | undefined => {
  const current = admins?.[0].labels.current
  if (!current?.rotationId) return undefined
  const changedAt = current.createdAt
  return { changedAt, ageMs: Math.max(0, now.getTime() - Date.parse(changedAt)) }
}
