import type { HsmEndpoint } from '../clusters/cluster.js'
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

/** Lists the users of these targets, which the session must have. */
export const readUserLists = async (
  session: HsmSession,
  targets: readonly Target[],
): Promise<readonly UserList[]> => {
  const users = await session.listUsers()
  return targets.map((target) => userList(target, users.get(target.id) ?? []))
}

/** The HSMs that a `users` command works on. */
export interface ListedHsms {
  readonly client: HsmClient
  /** The source's first. */
  readonly targets: readonly Target[]
  /** Why other HSMs or whole clusters can't be used. */
  readonly problems: readonly TargetProblem[]
}

/** What the HSMs of a `users` command have listed. */
export interface UserLists extends Omit<ListedHsms, 'client'> {
  /** Of the targets that answered, in their order. */
  readonly lists: readonly UserList[]
}

/** One cluster's open session, and what it has listed. */
export interface Connection {
  /** It's null if no target answered. The caller closes it. */
  readonly session: HsmSession | null
  readonly lists: readonly UserList[]
  /** Why other HSMs didn't answer. */
  readonly problems: readonly TargetProblem[]
}

/** Lists the users of every target. A silent one doesn't hide the others. */
export const listUsers = async (hsms: ListedHsms): Promise<UserLists> => {
  const { client, targets } = hsms
  const listCluster = async (cluster: readonly Target[]) => {
    const connection = await connect(client, cluster, new AbortController().signal)
    await connection.session?.close()
    return connection
  }
  const byCluster = groupBy(targets, ({ clusterId }) => clusterId)
  const clusters = await Promise.all([...byCluster.values()].map(listCluster))
  const problems = [...hsms.problems, ...clusters.flatMap((cluster) => cluster.problems)]
  return { targets, lists: clusters.flatMap(({ lists }) => lists), problems }
}

/** Opens a session with as many of one cluster's targets as answer, and lists their users. */
export const connect = async (
  client: HsmClient,
  targets: readonly Target[],
  signal: AbortSignal,
): Promise<Connection> => {
  if (targets.length === 0) return { session: null, lists: [], problems: [] }
  let session: HsmSession | undefined
  try {
    session = await client.open(targets, signal)
    return { session, lists: await readUserLists(session, targets), problems: [] }
  } catch (error) {
    await session?.close()
    if (!(error instanceof HsmFailure)) throw error
    const rest = await connect(client, withoutFaulty(targets, error), signal)
    return { ...rest, problems: [problemOfFailure(error), ...rest.problems] }
  }
}

/**
 * Another session is worth trying only without the HSMs at fault. CloudHSM CLI finds a cluster's
 * HSMs by itself, and would wait for a silent one again.
 */
const withoutFaulty = (targets: readonly Target[], { kind, where }: HsmFailure) => {
  const isFaulty = ({ hsmId }: HsmEndpoint) => where.hsmIds.includes(hsmId)
  if (!targets.some(({ hsms }) => hsms.some(isFaulty))) return []
  return targets.flatMap((target): Target[] => {
    const hsms = target.hsms.filter((hsm) => !isFaulty(hsm))
    if (hsms.length === target.hsms.length) return [target]
    if (hsms.length === 0 || kind !== 'unreachable') return []
    return [{ ...target, hsms, ignored: [...target.ignored, ...where.hsmIds] }]
  })
}
