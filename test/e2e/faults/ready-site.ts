import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CreateSecretCommand } from '@aws-sdk/client-secrets-manager'
import { OLD_PASSWORD } from '../../helpers/families.js'
import { openSecretSite, REPLICA, SecretId } from '../../helpers/secret-site.js'
import type { SiteOptions } from '../../helpers/site.js'

export type ReadySite = Awaited<ReturnType<typeof openSecretSite>>

/** The value of the family's secret. */
export const secretWith = (password: string): string =>
  JSON.stringify({ username: 'app_crypto', password })

/** A site whose secret has the HSMs' password and a replica, and whose state folder lasts. */
export const openReadySite = async (options: SiteOptions = {}): Promise<ReadySite> => {
  const site = await openSecretSite({ ...options, every: null })
  await mkdir(site.stateDir, { mode: 0o700 })
  await writeFile(join(site.stateDir, 'prepared'), '')
  const value = { SecretString: secretWith(OLD_PASSWORD), AddReplicaRegions: [{ Region: REPLICA }] }
  await site.client().send(new CreateSecretCommand({ Name: SecretId, ...value }))
  return site
}
