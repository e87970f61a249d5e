// What a failback reports about the clusters of a returning Region. If that Region has its password
// already, nothing is written there, so the plan doesn't require that its HSMs are ACTIVE.

import { catchExpected, LockstepError } from '../../core/errors/errors.js'
import { formatCluster } from '../../core/model/cluster.js'
import { inactiveHsmError, inactiveHsms } from '../../core/model/cluster-health.js'
import { Skip } from '../../core/model/skip.js'
import { followedBy } from '../../core/steps/step.js'
import type { FamilyContext } from '../../family/context/family.js'
import { isPublicKey } from '../../family/keys/keys.js'
import { describeFailedLogins, noKeysError } from '../../family/logins/login.js'
import { type Region, relistClusters } from '../../family/regions/region.js'
import { requireChangeable } from '../../family/regions/targets.js'
import { type Finding, Findings } from '../../family/results/findings.js'
import { inactiveCredential, verifiedCredentials } from '../../family/secrets/credentials.js'
import { isUnusableAnswer } from '../../hsm/api/hsm-client.js'
import type { RegionSnapshot, RejoinContext } from '../../rotation/model/change-kind.js'

/**
 * Returns a finding for each cluster or HSM of a returning Region that isn't ACTIVE, even if it's
 * skipped. If there is none, it asks AWS again, since copying the keys may have taken long. If that
 * call fails, the earlier answer counts.
 */
export async function checkReturningClusters(
  family: FamilyContext,
  region: Region,
): Promise<Finding[]> {
  // An HSM that has become ACTIVE only during the run was never tried, so it still counts.
  const known = await findUnusable(family, region)
  if (known.length > 0) return known
  await catchExpected(relistClusters(family, region))
  return findUnusable(family, region)
}

/**
 * Returns a finding for each cluster of a returning Region on which the inactive alternating user
 * is refused, or the active one sees no key. A comparison of keys would show both, so this is for a
 * failback that makes none.
 * @throws {LockstepError} if a cluster doesn't answer, or refuses the applications' password
 */
export async function checkAlternatingUsers(
  { family, guard, sessions }: RejoinContext,
  { region, clusters, credentials: [active] }: RegionSnapshot,
): Promise<Finding[]> {
  if (!family.settings.alternate || active === undefined) return []
  const findings = new Findings(region.name)
  await sessions.closeBroken(clusters, family.clock, 'user')
  for (const cluster of clusters) {
    const verified = verifiedCredentials(family.settings, region.state.document, cluster.clusterId)
    const inactive = inactiveCredential(verified, [active])
    const login = inactive && (await guard.tryPassword(cluster, inactive))
    if (login && !login.isAccepted) {
      const message = describeFailedLogins(formatCluster(cluster), inactive.user, login.failures)
      findings.add('error', 'LOGIN_REFUSED', message, { needs: 'inactive-password' })
    }
    const keys = await catchExpected(guard.listKeys(cluster, active))
    // `--no-keys` must remain the way past HSMs that answer, but give no usable listing.
    if (isUnusableAnswer(keys)) continue
    if (keys instanceof LockstepError) throw keys
    if (keys.every(isPublicKey)) findings.addError(noKeysError(active.user.name, cluster), 'error')
  }
  return findings.all
}

async function findUnusable(family: FamilyContext, { name, clusters }: Region): Promise<Finding[]> {
  const findings = new Findings(name)
  for (const cluster of clusters) {
    const hsms = inactiveHsms(cluster, Skip.NOTHING)
    for (const hsm of hsms) findings.addError(inactiveHsmError(cluster, hsm))
    if (hsms.length > 0) continue
    await findings.catchAsFinding(() =>
      requireChangeable(family.settings.members, [cluster], Skip.NOTHING),
    )
  }
  const wait = { instruction: "Wait until it's ACTIVE." }
  const check = {
    instruction: 'Before you move the traffic back, check the family:',
    command: family.command('check'),
  }
  return findings.all.map((finding) => ({
    ...finding,
    remedy: followedBy(finding.remedy ?? wait, check),
  }))
}
