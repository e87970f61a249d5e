// With `alternate`, applications switch to another user, who needs the same keys.

import { formatCluster } from '../../clusters/cluster.js'
import { Listing, LockstepError, Message, Quotation, waitForAll } from '../../common/errors.js'
import { formatUser, sameUser } from '../../common/hsm-user.js'
import type { Credential } from '../../common/password.js'
import { counted } from '../../common/text.js'
import { formatKey, isPublic } from '../../regions/keys.js'
import { noKeysError } from '../../regions/logins/login.js'
import { shareOwnKeys } from '../../regions/share-keys.js'
import { credentialsOf } from '../../regions/slots.js'
import type { ActiveClusterWithState } from '../../regions/targets.js'
import { rulesOfLastDecision } from '../../state/decisions.js'
import { generationById } from '../../state/history.js'
import type { RegionGoal } from './goal.js'
import type { StageRun } from './run.js'

/**
 * With `alternate`, makes sure that each Region's next user sees every key that the applications'
 * present user sees. It shares the keys that the present user owns.
 * @throws {LockstepError} `KEYS_MISSING` for a key that it can't share
 */
export async function shareKeys(stage: StageRun): Promise<void> {
  const { family, history, goals } = stage
  const last = history.decisions.at(-1)
  if (!family.settings.alternate || !rulesOfLastDecision(history).needsSameKeys) return
  // If a Region's secret is empty, its applications get their credential in another way. Assume that
  // they have the previous generation's user.
  const [previous] = credentialsOf(family.settings, generationById(history, last?.previous))
  await waitForAll(
    goals.map(async ({ clusters, credentials: [next], published: [published = previous] }) => {
      if (published === undefined || next === undefined || sameUser(published.user, next.user))
        return
      for (const cluster of clusters) await shareOnCluster(stage, cluster, published, next)
    }),
  )
}

/**
 * With `alternate`, adds a finding to the run's progress for each cluster on which the user sees no
 * key at all. The run goes on.
 */
export async function noteKeyless(
  { family, writer, progress }: StageRun,
  { region, clusters, credentials }: RegionGoal,
): Promise<void> {
  if (!family.settings.alternate) return
  for (const cluster of clusters.filter(({ clusterId }) => !progress.bothSeeKeys.has(clusterId))) {
    for (const credential of credentials) {
      if (!(await writer.listKeys(cluster, credential)).every(isPublic)) continue
      const { code, text: message, remedy } = noKeysError(formatUser(credential.user), cluster)
      progress.findings.push({ code, severity: 'error', region: region.name, message, remedy })
    }
  }
}

async function shareOnCluster(
  stage: StageRun,
  cluster: ActiveClusterWithState,
  published: Credential,
  next: Credential,
): Promise<void> {
  const { family, guard, writer, leases, progress } = stage
  // If the cluster refuses the applications' present password, they have no keys to lose there.
  if (!(await guard.tryPassword(cluster, published)).isAccepted) return
  const { needed, unshared, refusals } = await shareOwnKeys(
    { cluster, credential: published },
    {
      operator: family.operator,
      guard,
      user: next.user,
      listTheirs: () => writer.listKeys(cluster, next),
      beforeSend: () => leases.confirm([cluster.region]),
    },
  )
  if (unshared.length > 0) {
    const message = new Message(
      `can't share ${counted(unshared.length, 'key')} with ${formatUser(next.user)} on ${formatCluster(cluster)}`,
      new Listing(
        `Applications still use ${formatUser(published.user)}, which sees`,
        unshared.map(formatKey),
      ),
      ...refusals.map((words) => new Quotation(words)),
    )
    throw new LockstepError(
      'KEYS_MISSING',
      message,
      `Only a key's owner can share it. Ask the owner to share each with ${next.user.name}, on every cluster.`,
    )
  }
  if (needed.length > 0) progress.bothSeeKeys.add(cluster.clusterId)
}
