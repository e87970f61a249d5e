import { groupBy } from '../common/group-by.js'
import { type HsmUser, indexByName } from '../common/hsm-user.js'
import type { TargetProblem } from '../common/problems/rotation.js'
import { type HsmClient, HsmFailure, type HsmSession } from '../hsm/hsm-client.js'
import { problemOfFailure } from '../hsm/session-pool.js'
import type { Target } from '../hsm/target.js'

/** The users that one target lists. */
export interface UserList {
  readonly target: Target
  readonly users: readonly HsmUser[]
  /** Finds a user under any role. If the name is listed twice, it's the crypto user. */
  readonly findName: (name: string) => HsmUser | undefined
}

/** Indexes the users, because a comparison looks each of them up on every target. */
export const userList = (target: Target, users: readonly HsmUser[]): UserList => {
  const rowsNamed = indexByName(users)
  const findName = (name: string) => {
    const rows = rowsNamed(name)
    return rows.find(({ type }) => type === 'CU') ?? rows[0]
  }
  return { target, users, findName }
}

/** The HSMs that a `users` command works on. */
export interface ListedHsms {
  readonly client: HsmClient
  /** The source's first. */
  readonly targets: readonly Target[]
  /** Why other HSMs or whole clusters can't be used. */
  readonly problems: readonly TargetProblem[]
}

export interface Visited<T> extends Omit<ListedHsms, 'client'> {
  /** Of the targets that answered, in their order. */
  readonly results: readonly T[]
}

export const listUsers = (hsms: ListedHsms): Promise<Visited<UserList>> =>
  visitTargets(hsms, (list) => list)

/**
 * Visits each target at most once, with one session for each cluster. A silent target doesn't hide
 * the others.
 */
export const visitTargets = async <T>(
  { client, targets, problems: listedProblems }: ListedHsms,
  visit: (list: UserList, session: HsmSession) => T | Promise<T>,
): Promise<Visited<T>> => {
  const visitCluster = async (cluster: readonly Target[]) => {
    const results: T[] = []
    const problems: TargetProblem[] = []
    let left = cluster
    while (left.length > 0) {
      const opened = left
      let session: HsmSession | undefined
      try {
        session = await client.open(opened, new AbortController().signal)
        const lists = await session.listUsers()
        for (const target of opened) {
          left = left.slice(1)
          results.push(await visit(userList(target, lists.get(target.id) ?? []), session))
        }
      } catch (error) {
        if (!(error instanceof HsmFailure)) throw error
        problems.push(problemOfFailure(error))
        left = worthAnotherSession(opened, left, error)
      } finally {
        await session?.close()
      }
    }
    return { results, problems }
  }

  const clusters = await Promise.all(
    [...groupBy(targets, ({ clusterId }) => clusterId).values()].map(visitCluster),
  )
  const problems = [...listedProblems, ...clusters.flatMap((cluster) => cluster.problems)]
  return { targets, results: clusters.flatMap(({ results }) => results), problems }
}

/** Another session is worth trying only without the HSMs at fault. */
const worthAnotherSession = (
  opened: readonly Target[],
  left: readonly Target[],
  failure: HsmFailure,
): readonly Target[] => {
  const isAtFault = ({ hsms }: Target) =>
    hsms.some(({ hsmId }) => failure.where.hsmIds.includes(hsmId))
  return opened.some(isAtFault) ? left.filter((target) => !isAtFault(target)) : []
}
