import type { UsedServices } from '../../domain/access-policy.js'
import type { RegionName } from '../../domain/ids.js'
import type { Place } from '../../domain/ports.js'
import type { Host, Job } from './host.js'

const IN_SECRETS_MANAGER = 'secretsmanager:'

/** What of AWS a job uses. */
export const usedServices = (
  { clusters, store, secrets, lock, notifying }: Job,
  places: readonly Place[],
  env: Host['env'],
): UsedServices => ({
  places,
  storeSecret: store?.text.startsWith(IN_SECRETS_MANAGER) ? store.text.slice(IN_SECRETS_MANAGER.length) : null,
  sourceRegion: clusters[0]?.region ?? null,
  readSecrets: secrets.flatMap(({ form }) => (form.kind === 'secretsmanager' ? [form.id] : [])),
  lock,
  topics: notifying.forms.flatMap((form) => (form.kind === 'sns' ? [form.arn] : [])),
  region: (env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || null) as RegionName | null,
})
