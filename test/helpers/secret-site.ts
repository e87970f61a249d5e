import {
  DescribeSecretCommand,
  GetSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { openSite, type SiteOptions, USER } from './site.js'

export const SecretId = 'hsm/app_crypto'
export const [PRIMARY, REPLICA] = ['us-east-1', 'eu-west-1']
export const OLD = '--current-password=env:OLD'
export const NEW = '--new-password=env:NEW'

/**
 * A site whose family `payments` keeps its password in Secrets Manager. The secret doesn't exist
 * yet.
 */
export const openSecretSite = async ({
  every = '30d',
  ...options
}: SiteOptions & { every?: string | null } = {}) => {
  const site = await openSite(options)
  const [source, destination] = site.clusterFlags.map((flag) => flag.split('=')[1])
  const payments = {
    source,
    destination: [destination],
    user: [USER],
    store: 'secretsmanager:hsm/{user}',
  }
  const defaults = {
    admin: 'admin',
    'admin-password': 'env:ADMIN',
    region: [PRIMARY, REPLICA],
    ...(every !== null && { every }),
  }
  await site.write(
    'lockstep.yaml',
    JSON.stringify({ version: 1, defaults, families: { payments } }),
  )
  const credentials = {
    accessKeyId: site.env['AWS_ACCESS_KEY_ID'] ?? '',
    secretAccessKey: 'simulated',
  }
  const client = (region = PRIMARY) =>
    new SecretsManagerClient({
      region,
      endpoint: site.fleet.ready.endpoint,
      credentials,
      maxAttempts: 1,
    })
  return {
    ...site,
    client,
    /** `lockstep rotate COMMAND payments --yes --json`. */
    rotate: (command: string, ...flags: string[]) =>
      site.run(['rotate', command, 'payments', '--yes', '--json', ...flags]),
    /** What an application gets, if it asks as the SDKs' caching clients do. */
    application: async (region = PRIMARY) => {
      const { VersionIdsToStages = {} } = await client(region).send(
        new DescribeSecretCommand({ SecretId }),
      )
      const VersionId = Object.keys(VersionIdsToStages).find((id) =>
        VersionIdsToStages[id]?.includes('AWSCURRENT'),
      )
      const { SecretString = '' } = await client(region).send(
        new GetSecretValueCommand({ SecretId, VersionId }),
      )
      return JSON.parse(SecretString)
    },
  }
}
