import { adminType, type HsmUser, UNREADABLE } from '../common/hsm-user.js'
import type { Target } from '../hsm/target.js'
import { isLocked } from '../locks/failed-logins/login-gate.js'
import type { UserList } from './list.js'

export type DriftField =
  | 'role'
  | 'missing'
  | 'locked'
  | 'mfa'
  | 'quorumKey'
  | 'userId'
  | 'failedLogins'

/** One attribute in which one user differs between HSMs. */
export interface Difference {
  /** As the first target that has it lists it. */
  readonly user: HsmUser
  readonly field: DriftField
  /** With CloudHSM CLI, it may be true of only one HSM of such a target. */
  readonly targets: readonly Target[]
}

/** Whether only some HSMs of a cluster have the user. */
export const isPartial = (user: HsmUser): boolean => user.inconsistent.includes('cluster-coverage')

/** Each user once, as the first target that has it lists it. */
export const distinctUsers = (lists: readonly UserList[]): readonly HsmUser[] => {
  const byName = new Map<string, HsmUser>()
  for (const { users } of lists) {
    for (const user of users)
      if (!byName.has(user.name.toLowerCase())) byName.set(user.name.toLowerCase(), user)
  }
  return [...byName.values()]
}

/**
 * Compares each user with the first target that has it. Passwords aren't listed, so they aren't
 * compared. The order is the one in which AWS recommends fixing them (User Guide,
 * `troubleshoot-sdk5-inconsistent-value`): admins first, and then role, coverage, lock and MFA.
 */
export const findDrift = (
  lists: readonly UserList[],
  lockoutLimit: number,
): readonly Difference[] =>
  distinctUsers(lists)
    .toSorted((first, second) => Number(first.type === 'CU') - Number(second.type === 'CU'))
    .flatMap((user) => {
      const rows = lists.map((list) => list.findName(user.name))
      // A value that lockstep can't read is no reason to advise deleting the user.
      const isReadable = !rows.some((row) => row?.inconsistent.includes(UNREADABLE))
      const tests: Record<DriftField, (row: HsmUser) => boolean> = {
        role: (row) =>
          (isReadable && adminType(row.type) !== adminType(user.type)) ||
          row.inconsistent.includes('role'),
        missing: isPartial,
        locked: (row) => isLocked(row, lockoutLimit),
        mfa: (row) => (isReadable && row.mfa !== user.mfa) || row.inconsistent.includes('mfa'),
        quorumKey: (row) =>
          (isReadable && row.mofnPubKey !== user.mofnPubKey) || row.inconsistent.includes('quorum'),
        userId: (row) => row.userId !== user.userId,
        failedLogins: (row) => (row.loginFailureCount ?? 0) > 0 && !isLocked(row, lockoutLimit),
      }
      return (Object.keys(tests) as DriftField[]).flatMap((field) => {
        const differs = (row?: HsmUser) =>
          row === undefined ? field === 'missing' : tests[field](row)
        const targets = lists.filter((_, index) => differs(rows[index])).map(({ target }) => target)
        return targets.length === 0 ? [] : [{ user, field, targets }]
      })
    })
