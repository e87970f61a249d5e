// Keeps a family's first change from overwriting another family's secret, as it would after
// lockstep.yaml was copied for staging. Unlike a state, a secret doesn't say whose it is. The only
// sign is whether the family's HSMs accept its password.

import { LockstepError, Message } from '../../core/errors/errors.js'
import { confirmInteractively } from '../../core/io/io.js'
import type { Credential } from '../../core/model/password.js'
import { capitalize, formatList } from '../../core/text/format.js'
import type { Region } from '../../family/regions/region.js'
import type { ActiveClusterWithState } from '../../family/regions/targets.js'
import {
  type AppIdentity,
  credentialFor,
  credentialsOf,
  includesCredential,
} from '../../family/secrets/credentials.js'
import {
  type ConfirmedCredential,
  type DesiredPasswords,
  type LeasedContext,
  storedHistory,
} from './change-context.js'

/**
 * Asks a person before a family without a history overwrites a secret whose password every running
 * Region refuses. `--yes` doesn't answer that. Nor does `--current-password`: whoever runs staging
 * knows staging's password, which says nothing about the secret.
 * @param confirmed what the kind's `verifyCurrentPasswords` has returned
 * @throws {LockstepError} `APPROVAL_NEEDED` if the answer is no, or there is no terminal
 */
export async function requireOwnSecrets(
  context: LeasedContext,
  { byRegion }: DesiredPasswords,
  confirmed: readonly ConfirmedCredential[],
): Promise<void> {
  if (storedHistory(context).decisions.length > 0) return
  const { settings, io } = context.family
  const toOverwrite = context.regions.flatMap(({ region }) => {
    const credentials = credentialsOf(settings, byRegion.get(region.name))
    return region.secrets.filter(
      (secret) => credentials.length > 0 && !secret.hasOneOf(credentials),
    )
  })
  const refusedNames = new Set<string>()
  for (const { secret, appIdentity, credential } of toOverwrite) {
    if (credential && (await isRefusedEverywhere(context, appIdentity, credential, confirmed)))
      refusedNames.add(secret.name)
  }
  if (refusedNames.size === 0) return

  const names = formatList([...refusedNames])
  const refusal = `no HSM of ${settings.name} accepts the password in ${names}`
  const risk =
    settings.publishesTo === 'admin-password'
      ? `"admin-password" in lockstep.yaml may name another family's secret. Overwriting it would lose the password of that family's admin.`
      : `"secret" in lockstep.yaml may name another family's secret. Overwriting it would lock that family's applications out.`
  if (await confirmInteractively(io, `${capitalize(refusal)}. ${risk} Overwrite ${names}?`)) return
  throw new LockstepError(
    'APPROVAL_NEEDED',
    new Message(refusal, risk),
    `If it's another family's, give ${settings.name} a secret of its own in lockstep.yaml. Otherwise run lockstep by hand in a terminal, and answer its question.`,
  )
}

/**
 * Tells whether every Region with HSMs refuses the password in its own secret of this identity.
 * @param fallback the password to try in a Region whose own secret is empty
 */
async function isRefusedEverywhere(
  context: LeasedContext,
  appIdentity: AppIdentity,
  fallback: Credential,
  confirmed: readonly ConfirmedCredential[],
): Promise<boolean> {
  for (const { region, clusters } of context.regions) {
    const credential = credentialIn(region, appIdentity) ?? fallback
    for (const cluster of clusters)
      if (await isAcceptedOn(context, cluster, credential, confirmed)) return false
  }
  return true
}

function credentialIn({ secrets }: Region, appIdentity: AppIdentity): Credential | undefined {
  return credentialFor(
    appIdentity,
    secrets.flatMap(({ credential }) => credential ?? []),
  )
}

/**
 * Tells whether any of a cluster's HSMs accepts a password. A refusal that the state remembers
 * counts, and isn't tried again. In `rotate admin`, the admin has just logged in on every cluster.
 * Any other password than that login's is known to be wrong, and isn't tried at all.
 */
async function isAcceptedOn(
  { guard }: LeasedContext,
  cluster: ActiveClusterWithState,
  credential: Credential,
  confirmed: readonly ConfirmedCredential[],
): Promise<boolean> {
  const knownPasswords = confirmed.filter(({ clusterId }) => clusterId === cluster.clusterId)
  if (knownPasswords.length > 0) return includesCredential(knownPasswords, credential)
  return (await guard.tryPassword(cluster, credential)).accepted.length > 0
}
