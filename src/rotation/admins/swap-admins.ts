import { showCluster } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import { sameUser } from '../../common/hsm-user.js'
import type { Login } from '../../common/password.js'
import type { OpenFamily } from '../../family/family.js'
import type { HsmSession } from '../../hsm/hsm-client.js'
import { whereOf } from '../../hsm/target.js'
import { setUserRecord } from '../../state/document.js'
import { generationWith } from '../../state/history.js'
import type { AdminGuard } from '../logins/admin-guard.js'
import type { RunningCluster } from '../regions/targets.js'

/** The change of both admins on one cluster. */
interface Swap {
  readonly family: OpenFamily
  readonly cluster: RunningCluster
  readonly session: HsmSession
  readonly guard: AdminGuard
  /** The two new passwords. */
  readonly logins: readonly Login[]
  /** Sets and verifies a password on the whole cluster, as the admin that the session has logged in. */
  set(login: Login): Promise<void>
}

/**
 * Lets two admins set each other's password. An admin never sets its own: if that reached only some
 * HSMs, no admin could log in. This way the state always knows one, wherever the run stops.
 */
export async function swapAdmins(swap: Swap): Promise<void> {
  const { cluster, session, guard } = swap
  const first = await guard.logIn(session, cluster)
  const second = await setOtherAdmin(swap, first)
  await requireNoNewHsm(swap)
  await guard.logInAs(session, cluster, second)
  await setOtherAdmin(swap, second)
}

/** Returns the other admin's new login. `actor` is logged in before, and logged out after. */
async function setOtherAdmin(
  { cluster, session, logins, set }: Swap,
  actor: Login,
): Promise<Login> {
  const other = logins.find(({ user }) => !sameUser(user, actor.user))
  if (other === undefined) throw new Error('a generation of the admins lacks one of them')
  await cluster.state.update((draft) => {
    const generation = generationWith(draft, [actor])?.id ?? null
    setUserRecord(draft, cluster.clusterId, actor.user, { generation })
    setUserRecord(draft, cluster.clusterId, other.user, { generation: null })
  })
  await set(other)
  // HSMs refuse to change a user who is logged in.
  await session.logout()
  return other
}

/** An HSM that has joined may lack the password that was just set, so the first admin must keep its own. */
async function requireNoNewHsm({ family, cluster }: Swap): Promise<void> {
  const known = cluster.targets.flatMap((target) => whereOf(target).hsmIds)
  const listed = await family.listClusters(cluster.region)
  const hsms = listed.find(({ clusterId }) => clusterId === cluster.clusterId)?.hsms ?? []
  const added = hsms.find(({ hsmId }) => !known.includes(hsmId))
  if (added === undefined) return
  throw new LockstepError(
    'CLUSTER_UNUSABLE',
    `AWS has added ${added.hsmId} to ${showCluster(cluster)}`,
    { hints: ['Go on once it is ACTIVE.'] },
  )
}
