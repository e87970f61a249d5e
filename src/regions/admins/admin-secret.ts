import { placeKey } from '../../aws/aws.js'
import { AwsSecret } from '../../aws/secret.js'
import { groupBy } from '../../common/group-by.js'
import type { RegionName } from '../../common/ids.js'
import type { FamilySettings, OpenFamily, PasswordSource } from '../../family/family.js'
import { parseSecretSource } from '../../family/password-source.js'
import { adminPlaces } from '../../family/settings.js'
import type { SecretFormat } from '../secret-text.js'
import { adminFormat } from './admin-secret-text.js'

/** Names the secrets of `admin-password` that `rotate admin` publishes to in a Region. Clusters may share one. */
export function adminSecretsOf(
  { settings, aws }: OpenFamily,
  region: RegionName,
): { secret: AwsSecret; format: SecretFormat }[] {
  const own = usesIn(settings, region)
  // A replica gets its keys only from its primary, so each Region writes those of all clusters.
  const all = [...own, ...settings.regions.flatMap((name) => usesIn(settings, name))]
  const bySecret = groupBy(own, ({ place, id }) => `${placeKey(place)} ${id}`)
  return [...bySecret.values()].map(([{ place, id }]) => ({
    secret: new AwsSecret(aws, place, id),
    format: adminFormat(all.filter((use) => use.id === id).map(({ key }) => key)),
  }))
}

/** Names the sources of `admin-password` that keep the old password. A command's text may be secret. */
export function unpublishedSources({ members }: FamilySettings): string[] {
  const names = members
    .map(({ adminPassword }) => adminPassword)
    .filter((source) => !isSecretName(source))
    .map(({ kind, value }) => (kind === 'prompt' || kind === 'command' ? kind : `${kind}:${value}`))
  return [...new Set(names)]
}

function usesIn(settings: FamilySettings, region: RegionName) {
  return adminPlaces(settings, region)
    .filter(({ adminPassword }) => isSecretName(adminPassword))
    .map((place) => ({ place, ...parseSecretSource(place.adminPassword.value) }))
}

/** An ARN may be another account's secret, so lockstep only reads it. */
function isSecretName({ kind, value }: PasswordSource): boolean {
  return kind === 'secretsmanager' && parseSecretSource(value).region === undefined
}
