// What a failback reports about the clusters of a returning Region. If that Region has its password
// already, nothing is written there, so the plan doesn't require that its HSMs are ACTIVE.

import { catchExpected } from '../../core/errors/errors.js'
import { inactiveHsmError, inactiveHsms } from '../../core/model/cluster-health.js'
import { Skip } from '../../core/model/skip.js'
import { followedBy } from '../../core/steps/step.js'
import type { FamilyContext } from '../../family/context/family.js'
import { type Region, relistClusters } from '../../family/regions/region.js'
import { requireChangeable } from '../../family/regions/targets.js'
import { type Finding, Findings } from '../../family/results/findings.js'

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
