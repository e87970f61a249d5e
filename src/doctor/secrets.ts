import { catchExpected, hasCode, LockstepError, Message, settleAll } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { formatList } from '../core/text/format.js'
import type { FamilyContext } from '../family/context/family.js'
import { type PublishedSecret, readSecret, secretsOf } from '../family/secrets/published-secret.js'
import { parseSecretSource, readPassword } from '../family/settings/password-source.js'
import { type ClusterOrRegionSettings, settingsIn } from '../family/settings/settings.js'
import { STATE_KINDS } from '../family/settings/state-location.js'
import { OWN_LABELS } from '../family/state/secrets-manager-backend.js'
import { type CheckMessage, type DoctorCheck, runCheck } from './doctor-check.js'

/** Checks a Region's state, its applications' secrets and the admin's password. */
export function diagnoseSecrets(family: FamilyContext, region: RegionName): Promise<DoctorCheck[]> {
  return Promise.all([
    runCheck('state', region, checkStateAndLabels(family, region)),
    ...secretsOf(family, region).map((secret) =>
      runCheck('secret', region, readSecret(secret).then(checkSecret)),
    ),
    ...(family.adminContext
      ? [runCheck('admin', region, checkState(family.adminContext, region))]
      : []),
    ...settingsIn(family.settings, region).map((scope) => {
      const isInRegion = scope.adminPassword.kind === 'secretsmanager'
      return runCheck('admin', isInRegion ? region : null, checkAdminPassword(family, scope))
    }),
  ])
}

/** Checks the state, and reads its secret's other labels. lockstep works without those, so a denial only warns. */
async function checkStateAndLabels(
  family: FamilyContext,
  region: RegionName,
): Promise<CheckMessage> {
  const message = await checkState(family, region)
  const { kind, value } = family.settings.state
  if (!STATE_KINDS[kind].isAwsSecret) return message
  const secret = family.secretNamed(value, family.scopeOf(region))
  const error = await catchExpected(settleAll(OWN_LABELS.map((label) => secret.read(label))))
  if (!(error instanceof LockstepError)) return message
  if (!hasCode(error, 'AWS_DENIED')) throw error
  return {
    unchecked: new Message(
      `a policy denies other labels than AWSCURRENT of ${secret.label}`,
      `Allow ${formatList(OWN_LABELS)}. Otherwise a deleted key may come back, the history lacks runs, and a damaged state is harder to restore.`,
    ),
  }
}

async function checkState(family: FamilyContext, region: RegionName): Promise<string> {
  const { kind, value } = family.settings.state
  if (STATE_KINDS[kind].isOnHost) {
    // Only test that the folder is writable, because reading the state would ask for its
    // passphrase.
    await family.states.backendOf(region).requireWritable({ id: '', text: null })
    return `this account can write the folder ${value}`
  }
  await family.states.read(region)
  return `${value} can be read`
}

function checkSecret(published: PublishedSecret): string {
  const { secret, credential, description } = published
  // A primary's list of replicas may be outdated, so a shared secret is only reported in the Region
  // that has the replica.
  if (description.primaryRegion) published.requireNotShared([], [])
  secret.requireNoAwsRotation(description)
  return credential
    ? `${secret.name} can be read`
    : `${secret.name} exists, and is empty until a rotation or a repair fills it`
}

async function checkAdminPassword(
  family: FamilyContext,
  scope: ClusterOrRegionSettings,
): Promise<CheckMessage> {
  const { aws, io } = family
  const { admin: user, adminPassword: source } = scope
  const init = family.command('init')
  const options = { label: "the admin's password", user, io, aws, scope, init }
  if (source.kind === 'prompt' || source.kind === 'command')
    return {
      unchecked: `the admin's password wasn't checked, since it comes from a ${source.kind}`,
    }
  await readPassword(source, options)
  const isSecret = source.kind === 'secretsmanager'
  return `${isSecret ? parseSecretSource(source.value).id : "the admin's password"} can be read`
}
