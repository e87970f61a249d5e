import { groupBy } from '../../common/group-by.js'
import { formatUsers } from '../../common/hsm-user.js'
import { cutShort } from '../../common/text.js'
import type { Defect, Plan } from '../../rotation/record/plan.js'

// What the plan of a repair says about the clusters that need it.

const DEFECTS: Readonly<Record<Defect['reason'], (place: string, users: string) => string>> = {
  behind: (place, users) => `${place} is behind for ${users}`,
  refused: (place, users) => `${place} refused the password of ${users}`,
  'refused-earlier': (place, users) => `${place} refused the password of ${users} earlier`,
  missing: (place, users) => `${place} lacks ${users}`,
  locked: (place, users) => `${place} has locked ${users}`,
  'nearly-locked': (place, users) => `${place} is close to locking ${users}`,
}

/** One line for each cluster and kind of defect. With CMU, it names the HSMs. */
export const formatDefects = ({ defects, utility }: Plan): readonly string[] => {
  if (defects.length === 0)
    return [
      'the password logs in on every cluster that was tried;',
      "it's set anyway, because a login may not reach every HSM",
    ]
  const alike = groupBy(defects, ({ where, reason }) => `${where.clusterId} ${reason}`)
  return [...alike.values()].map((some) => {
    const [{ where, reason }] = some
    const hsmIds = [...new Set(some.flatMap((defect) => defect.where.hsmIds))]
    // The store knows only which cluster is behind.
    const name =
      utility === 'cmu' && reason !== 'behind' ? cutShort(hsmIds, ', ', 1) : where.clusterId
    const users = formatUsers([...new Set(some.map(({ user }) => user))])
    return DEFECTS[reason](name, users)
  })
}

/** Whose applications stop. @param hasHook whether `--before-change` stops them */
export const formatDowntime = ({ defects }: Plan, hasHook: boolean): readonly string[] => {
  if (defects.length === 0) return ['none: applications stay logged in, and no hook runs']
  const regions = cutShort([...new Set(defects.map(({ where }) => where.region))])
  return hasHook
    ? [`--before-change stops applications in ${regions}`]
    : [`applications in ${regions} must log out, or the repair pauses`]
}

/** Names the password that a repair sets. The store may have that of only some users. */
export const formatRepairPassword = ({ unstored, users }: Plan): string => {
  if (unstored === undefined) return "the store's current password"
  return unstored.length === users.length ? 'the given password' : 'the current password'
}

/** Says what a repair adds to the store, and what that means for the schedule. */
export const formatUnstored = ({ unstored }: Plan): readonly string[] =>
  unstored === undefined
    ? []
    : [
        `the store has none for ${formatUsers(unstored)}, and gets the given one;`,
        "its age isn't known, so it counts as due",
      ]
