// Fills the admin's empty secrets for `lockstep init`, from `admin-state` or with a typed password.
import { randomUUID } from 'node:crypto'
import { scopeKey } from '../aws/aws.js'
import type { AwsSecret } from '../aws/secret.js'
import { groupBy } from '../core/collections.js'
import { LockstepError } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { withReprompt } from '../core/io/reprompt.js'
import { formatCluster } from '../core/model/cluster.js'
import { canonicalUser } from '../core/model/hsm-user.js'
import { Skip } from '../core/model/skip.js'
import { formatList } from '../core/text/format.js'
import { Secret } from '../core/text/secret.js'
import { AdminPasswords } from '../family/context/admin-passwords.js'
import type { FamilyContext } from '../family/context/family.js'
import { logInAdmin } from '../family/logins/admin-login.js'
import { type AdminScope, adminScopeOf } from '../family/logins/admin-scope.js'
import { readAdminDocuments } from '../family/logins/admin-state.js'
import { activeClusters } from '../family/regions/targets.js'
import { PROMPT_SOURCE, parseSecretSource } from '../family/settings/password-source.js'
import {
  type ClusterOrRegionSettings,
  type ClusterSettings,
  clusterAndRegionSettingsOf,
} from '../family/settings/settings.js'
import { generationById, mergeHistories } from '../family/state/history.js'
import { readListings } from '../hsm/api/hsm-client.js'
import { requireAdmin } from '../hsm/users/listed-users.js'

/** What would happen to an admin's password that a person types. */
export interface AdminPasswordOffer {
  /** The name of the secret that would get it, in each of `regions`. */
  readonly name: string
  readonly regions: readonly RegionName[]
  /** The cluster that must accept it first. */
  readonly cluster: string
}

/**
 * Stores the admin's password in `emptySecrets`. That is the password of the last finished
 * `rotate admin`. If there is none, it asks for the password, which the source must accept.
 * Clusters with an `admin` or `admin-password` of their own get their own question, and the first
 * of them must accept the answer.
 * @param offer returns whether a person can be asked
 * @param filled a list to which each secret is added as soon as it has the password, so that the
 *   caller can report it even after an error
 * @throws {LockstepError} `SECRET_UNUSABLE` if no password was typed, `ADMIN_REFUSED`, and the
 *   errors of AWS and the utility
 */
export async function storeAdminPasswords(
  family: FamilyContext,
  emptySecrets: readonly AwsSecret[],
  offer: (offer: AdminPasswordOffer) => boolean,
  filled: AwsSecret[],
): Promise<void> {
  const { settings } = family
  const localSettings = clusterAndRegionSettingsOf(settings)
  for (const [member] of groupBy(settings.members, credentialKey).values()) {
    const { id: name, key } = parseSecretSource(member.adminPassword.value)
    const scopes = localSettings
      .filter((local) => credentialKey(local) === credentialKey(member))
      .map(scopeKey)
    const secrets = emptySecrets.filter(
      (secret) => secret.name === name && scopes.includes(scopeKey(secret.scope)),
    )
    if (secrets.length === 0) continue

    const regions = secrets.map(({ scope }) => scope.region)
    let password = await readRotatedPassword(family, member)
    if (password === null && offer({ name, regions, cluster: formatCluster(member) }))
      password = await askAndVerify(family, member)
    if (password === null) {
      throw new LockstepError('SECRET_UNUSABLE', `${name} is empty in ${formatList(regions)}`, {
        instruction: "To store the admin's password there, run this in a terminal:",
        command: family.command('init'),
      })
    }
    const text = key ? new Secret(JSON.stringify({ [key]: password.reveal() })) : password
    for (const secret of secrets) {
      // Another run may have filled the secret while the person was typing.
      if ((await secret.read()) !== null) continue
      await secret.put({ id: randomUUID(), text })
      filled.push(secret)
    }
  }
}

/** Returns a map key that is equal for clusters whose admins have the same password. */
function credentialKey({ admin, adminPassword }: ClusterOrRegionSettings): string {
  return JSON.stringify([admin.name, adminPassword])
}

/**
 * Returns the password that the last finished `rotate admin` has set, or null if no readable state
 * knows of one. It reads every Region, since the state of a new Region is empty too.
 */
async function readRotatedPassword(
  family: FamilyContext,
  { admin }: ClusterSettings,
): Promise<Secret | null> {
  const { documents, error } = await readAdminDocuments(family, family.settings.regions)
  const history = mergeHistories(documents)
  const rotation = history.decisions.findLast(({ kind, endedAt }) => kind === 'rotate' && endedAt)
  if (error && !rotation)
    family.io.report({
      type: 'warning',
      message: error.text.withPrefix("Can't read admin-state: "),
    })
  return generationById(history, rotation?.generation)?.passwords[canonicalUser(admin)] ?? null
}

/** Returns a typed password that a cluster has accepted, or null if the person types none. */
async function askAndVerify(
  family: FamilyContext,
  member: ClusterSettings,
): Promise<Secret | null> {
  const { io, aws, settings } = family
  const { admin, region, clusterId } = member
  const clusters = await family.listClusters(region)
  const client = await family.openClient(clusters)
  const [cluster] = activeClusters([member], clusters, client.utility, Skip.NOTHING)
  if (cluster === undefined) {
    const message = `${formatCluster(member)} has no HSM on which to try the admin's password`
    throw new LockstepError('CLUSTER_UNUSABLE', message)
  }
  const { targets } = cluster
  // Only the typed password may be tried, and so none from `admin-state`.
  const prompted = { ...cluster, adminPassword: PROMPT_SOURCE, state: null }
  const adminPasswords = new AdminPasswords(clusterId, [prompted], [], {
    io,
    aws,
    mayBeEmpty: true,
  })
  const scope: AdminScope = {
    ...adminScopeOf(family, prompted),
    adminPasswords,
    adminContext: null,
  }

  return withReprompt(io, async (typo) => {
    if (typo) adminPasswords.forget()
    const password = await adminPasswords.read(prompted)
    if (password.reveal() === '') return null
    const session = await client.open(targets, io.signal)
    try {
      // A login needs no quorum.
      for (const listing of await readListings(session, targets))
        requireAdmin(listing, admin, 0, settings.signers)
      await logInAdmin(scope, session, prompted)
      return password
    } finally {
      await session.close()
    }
  })
}
