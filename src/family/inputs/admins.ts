import { type ClusterRef, showClusterRef } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import { requireTypable } from '../../secrets/password.js'
import type { SecretForm } from '../../secrets/secret-form.js'
import type { SecretSource } from '../../secrets/secret-source.js'
import { requireSettings, type Settings } from '../settings.js'
import type { ForCluster } from '../values.js'

/** The admin of one cluster, and where the password comes from. */
export interface ClusterAdmin {
  readonly cluster: ClusterRef
  readonly user: HsmUserRef
  readonly form: SecretForm
  /** Whether the password's setting names this cluster. */
  readonly hasOwnPassword: boolean
}

/** The clusters that an action involves. */
export interface Involved {
  /** Those that need an admin. */
  readonly used: readonly ClusterRef[]
  /** Those that the settings may name. */
  readonly all: readonly ClusterRef[]
}

type AdminOf = RotationPorts['adminOf']

/**
 * Chooses the admin of each cluster.
 * @param canAsk whether a person can enter a password that the settings lack
 * @throws {LockstepError} `FLAG_MISSING`, `FLAG_TWICE`, `ADMIN_FOR_OTHER_CLUSTER`
 */
export const chooseAdmins = (
  settings: Settings,
  { used, all }: Involved,
  canAsk: boolean,
): readonly ClusterAdmin[] => {
  if (!canAsk) requireSettings(settings, 'admins', 'adminPasswords')
  requireSettings(settings, 'admins')
  const users = byCluster('admin', settings.admins, all)
  const forms = byCluster('admin-password', settings.adminPasswords ?? [], all)
  const fallback = canAsk ? ({ kind: 'prompt' } as const) : undefined
  return used.map((cluster) => {
    const { clusterId } = cluster
    const user = users.get(clusterId) ?? users.get(null)
    const form = forms.get(clusterId) ?? forms.get(null) ?? fallback
    if (user === undefined) throw missingFor('admin', clusterId)
    if (form === undefined) throw missingFor('admin-password', clusterId)
    return { cluster, user, form, hasOwnPassword: forms.has(clusterId) }
  })
}

/**
 * Fetches the passwords. One that serves several clusters is fetched once.
 * @throws {LockstepError} `PASSWORD_RULES`, and those of `secrets`
 */
export const fetchAdminPasswords = async (
  admins: readonly ClusterAdmin[],
  secrets: SecretSource,
): Promise<AdminOf> => {
  const logins = new Map<ClusterId, ReturnType<AdminOf>>()
  for (const sharing of groupBy(admins, secretKey).values()) {
    const isForAll = sharing.length === admins.length
    const password = await secrets.resolve(sharing[0].form, {
      kind: 'admin-password',
      admins: adminNames(sharing),
      clusters: isForAll ? [] : sharing.map(({ cluster }) => showClusterRef(cluster)),
    })
    for (const { cluster, user } of sharing) {
      requireTypable(password, `CO:${user.name}`)
      logins.set(cluster.clusterId, { user, password })
    }
  }
  return (clusterId) => {
    const login = logins.get(clusterId)
    if (login === undefined) throw missingFor('admin', clusterId)
    return login
  }
}

/** Each name once. */
export const adminNames = (admins: readonly ClusterAdmin[]): string[] => [
  ...new Set(admins.map(({ user }) => user.name)),
]

const missingFor = (setting: string, scope: string) =>
  new LockstepError({ code: 'FLAG_MISSING', reason: 'for-one', setting, scope })

/** If two references to a cluster both have a Region or a profile, they must agree. */
const canBeSameCluster = (cluster: ClusterRef, named: ClusterRef): boolean =>
  cluster.clusterId === named.clusterId &&
  (named.region ?? cluster.region) === (cluster.region ?? named.region) &&
  (named.profile ?? cluster.profile) === (cluster.profile ?? named.profile)

/** The key null has the value for all clusters that aren't named. */
const byCluster = <Value>(
  setting: string,
  values: readonly ForCluster<Value>[],
  clusters: readonly ClusterRef[],
): ReadonlyMap<ClusterId | null, Value> => {
  const found = new Map<ClusterId | null, Value>()
  for (const { cluster, value } of values) {
    if (cluster !== null && !clusters.some((candidate) => canBeSameCluster(candidate, cluster))) {
      const [named, known] = [showClusterRef(cluster), [...new Set(clusters.map(showClusterRef))]]
      throw new LockstepError({ code: 'ADMIN_FOR_OTHER_CLUSTER', setting, named, known })
    }
    const scope = cluster?.clusterId ?? null
    if (found.has(scope)) throw new LockstepError({ code: 'FLAG_TWICE', setting, scope })
    found.set(scope, value)
  }
  return found
}

/** A prompt for one cluster asks for that cluster; a prompt for all asks once for each admin. */
const secretKey = ({ form, cluster, user, hasOwnPassword }: ClusterAdmin): string =>
  form.kind === 'prompt'
    ? `prompt ${hasOwnPassword ? cluster.clusterId : ''} ${user.name.toLowerCase()}`
    : JSON.stringify(form)
