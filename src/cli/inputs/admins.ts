import { type ClusterRef, showClusterRef } from '../../clusters/cluster.js'
import { usageError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { canAsk } from '../../host/terminal/prompt.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import { requireTypable } from '../../secrets/password.js'
import type { SecretForm } from '../../secrets/secret-form.js'
import type { SecretSource } from '../../secrets/secret-source.js'
import { requireFlags, requireValueFor, type SomeFlagValues } from '../options/flags.js'
import { parseClusterAdmin, parseClusterSecret } from '../options/values.js'

/** The admin of one cluster, and where the password comes from. */
interface ClusterAdmin {
  readonly cluster: ClusterRef
  readonly user: HsmUserRef
  readonly form: SecretForm
  /** Whether `--admin-password` names this cluster. */
  readonly ownPassword: boolean
}

type AdminOf = RotationPorts['adminOf']

/**
 * Reads `--admin [CLUSTER=]NAME` and `--admin-password [CLUSTER=]SECRET`. On a terminal, the
 * password defaults to `prompt`.
 * @param skipped clusters that the flags may name, but that need no admin
 * @throws {OperatorError} exit 2: `FLAG_MISSING`, `FLAG_TWICE`, `ADMIN_FOR_OTHER_CLUSTER`, and
 *   those of malformed values
 */
export const readAdmins = (
  flags: SomeFlagValues<'ADMIN'>,
  clusters: readonly ClusterRef[],
  skipped: readonly ClusterRef[] = [],
): readonly ClusterAdmin[] => {
  const all = [...clusters, ...skipped]
  if (!canAsk()) requireFlags(flags, 'admin', 'admin-password')
  requireFlags(flags, 'admin')
  const names = flags.admin.map(parseClusterAdmin)
  const secrets = (flags['admin-password'] ?? []).map((text) =>
    parseClusterSecret(text, '--admin-password'),
  )
  const [users, forms] = [
    byCluster('--admin', names, all),
    byCluster('--admin-password', secrets, all),
  ]
  return clusters.map((cluster) => {
    const { clusterId } = cluster
    const user = users.get(clusterId) ?? users.get(null)
    const form =
      forms.get(clusterId) ??
      forms.get(null) ??
      (canAsk() ? { kind: 'prompt' as const } : undefined)
    return {
      cluster,
      user: requireValueFor(user, 'admin', clusterId),
      form: requireValueFor(form, 'admin-password', clusterId),
      ownPassword: forms.has(clusterId),
    }
  })
}

/**
 * Fetches the passwords. A SECRET that serves several clusters is fetched once.
 * @throws {OperatorError} `PASSWORD_RULES` (exit 2), and those of the source
 */
export const resolveAdmins = async (
  admins: readonly ClusterAdmin[],
  source: SecretSource,
): Promise<AdminOf> => {
  const logins = new Map<ClusterId, ReturnType<AdminOf>>()
  for (const sharing of groupBy(admins, secretKey).values()) {
    const names = [...new Set(sharing.map(({ user }) => user.name))].join(', ')
    const clusters = sharing.map(({ cluster }) => showClusterRef(cluster)).join(', ')
    const what = `password of admin "${names}"${sharing.length === admins.length ? '' : ` on ${clusters}`}`
    const password = await source.resolve(sharing[0].form, {
      flag: '--admin-password',
      what,
      ofUser: true,
    })
    for (const { cluster, user } of sharing) {
      requireTypable(password, `CO:${user.name}`)
      logins.set(cluster.clusterId, { user, password })
    }
  }
  return (clusterId) => requireValueFor(logins.get(clusterId), 'admin', clusterId)
}

/**
 * Whether two references can mean the same cluster. If both have a Region or a profile, they must
 * agree.
 */
export const canBeSameCluster = (cluster: ClusterRef, named: ClusterRef): boolean =>
  cluster.clusterId === named.clusterId &&
  (named.region ?? cluster.region) === (cluster.region ?? named.region) &&
  (named.profile ?? cluster.profile) === (cluster.profile ?? named.profile)

/** The key null has the value for all clusters that aren't named. */
const byCluster = <T>(
  flag: string,
  values: readonly { readonly cluster: ClusterRef | null; readonly value: T }[],
  clusters: readonly ClusterRef[],
): ReadonlyMap<ClusterId | null, T> => {
  const found = new Map<ClusterId | null, T>()
  for (const { cluster, value } of values) {
    if (cluster !== null && !clusters.some((candidate) => canBeSameCluster(candidate, cluster))) {
      throw usageError(
        'ADMIN_FOR_OTHER_CLUSTER',
        `${flag} names ${showClusterRef(cluster)}, which isn't involved`,
        [`The clusters are ${clusters.map(showClusterRef).join(', ')}.`],
      )
    }
    const key = cluster?.clusterId ?? null
    if (found.has(key))
      throw usageError('FLAG_TWICE', `${flag} is given twice for ${key ?? 'all clusters'}`)
    found.set(key, value)
  }
  return found
}

/** A prompt for one cluster asks for that cluster; a prompt for all asks once for each admin. */
const secretKey = ({ form, cluster, user, ownPassword }: ClusterAdmin): string =>
  form.kind === 'prompt'
    ? `prompt ${ownPassword ? cluster.clusterId : ''} ${user.name.toLowerCase()}`
    : JSON.stringify(form)
