import {
  CreateSecretCommand,
  GetSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { expect, test } from '@jest/globals'
import { type Host, openFamily, parseSettings } from '../../src/index.js'
import { awsEnvironment } from '../helpers/aws-environment.js'
import { ADMIN_PASSWORD, OLD_PASSWORD, testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const tenant = (name: 'payments' | 'signing', account: string) => ({
  name,
  account,
  accessKeyId: `AKIATEST${account}`,
  password: `TEST-new-${name}`,
  clusters: testFamily(name, { sourceFields: { account }, destinationFields: { account } }),
})
type Tenant = ReturnType<typeof tenant>

const payments = tenant('payments', '111122223333')
const signing = tenant('signing', '444455556666')
const tenants = [payments, signing]

const writeAwsConfig = awsEnvironment()
const fleet = sharedFleet(
  { payments: payments.clusters, signing: signing.clusters },
  { accounts: tenants.map(({ account, accessKeyId }) => ({ account, accessKeyId })) },
)

const secretsOf = ({ accessKeyId }: Tenant) =>
  new SecretsManagerClient({
    region: 'us-east-1',
    endpoint: fleet.running.env['AWS_ENDPOINT_URL'] ?? '',
    credentials: { accessKeyId, secretAccessKey: 'x' },
  })

const profileOf = ({ name, accessKeyId }: Tenant) =>
  `[profile ${name}]\naws_access_key_id = ${accessKeyId}\naws_secret_access_key = x\n`

/** Returns a `confirm` that says yes only when this many callers are waiting in it. */
const confirmTogether = (count: number): NonNullable<Host['confirm']> => {
  const waiting: ((answer: boolean) => void)[] = []
  return () =>
    new Promise((resolve) => {
      waiting.push(resolve)
      if (waiting.length === count) for (const answer of waiting) answer(true)
    })
}

test('two families of two accounts rotate at once, each with its own secret', async () => {
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, ...withoutKeys } = fleet.running.env
  Object.assign(process.env, withoutKeys)
  await writeAwsConfig(tenants.map(profileOf).join(''))
  for (const owner of tenants) await secretsOf(owner).send(new CreateSecretCommand({ Name: 'app' }))
  const confirm = confirmTogether(tenants.length)

  // The user, the secret and the variables have the same names, so only the family parts them.
  const rotate = async ({ name, clusters, password }: Tenant) => {
    const text = {
      profile: name,
      source: clusters.source,
      destination: clusters.destination,
      user: 'CU:app_crypto',
      admin: 'admin',
      'admin-password': 'env:ADMIN',
      'current-password': 'env:OLD',
      'new-password': 'env:NEW',
      store: 'secretsmanager:app',
    }
    const heardOf = new Set<string | null>()
    const family = openFamily(parseSettings(text, { name }), {
      env: { ADMIN: ADMIN_PASSWORD, OLD: OLD_PASSWORD, NEW: password },
      confirm,
      emit: (event) => {
        if (event.type === 'progress') heardOf.add(event.state.record.family)
      },
    })
    return { ...(await family.rotate()), heardOf: [...heardOf] }
  }
  const results = await Promise.all(tenants.map(rotate))

  expect(results.map(({ summary }) => summary.outcome)).toEqual(['completed', 'completed'])
  expect(results.map(({ heardOf }) => heardOf)).toEqual([['payments'], ['signing']])
  for (const owner of tenants) {
    const place = await fleet.at(owner.name)
    expect(await place.holds('CU:app_crypto', owner.password)).toEqual([true, true])
    const secret = await secretsOf(owner).send(new GetSecretValueCommand({ SecretId: 'app' }))
    expect(secret.ARN).toContain(owner.account)
    expect(secret.SecretString).toContain(owner.password)
  }
})
