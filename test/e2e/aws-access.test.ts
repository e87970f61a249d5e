import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { expect, test } from '@jest/globals'
import { ADMIN_PASSWORD, testFamily } from '../helpers/families.js'
import { lockTables } from '../helpers/lock-tables.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet({
  access: testFamily('access'),
  newer: testFamily('newer', { third: 1, thirdFields: { region: 'ap-north-7' } }),
})
const tables = lockTables()

test("--profile alone reaches the store, a password's secret, the lock table and SNS, and the report says where", async () => {
  const place = await fleet.at('access')
  const { AWS_ENDPOINT_URL: endpoint = '', AWS_ACCESS_KEY_ID: accessKeyId = '' } = place.env
  const credentials = { accessKeyId, secretAccessKey: 'x' }
  const secrets = new SecretsManagerClient({ region: 'us-east-1', endpoint, credentials })
  await secrets.send(new CreateSecretCommand({ Name: 'app' }))
  await secrets.send(new CreateSecretCommand({ Name: 'admin', SecretString: ADMIN_PASSWORD }))
  const config = `
[profile prod]\naws_access_key_id = ${accessKeyId}\naws_secret_access_key = x\nendpoint_url = ${endpoint}\nservices = own
[services own]\ndynamodb =\n  endpoint_url = ${tables.env['AWS_ENDPOINT_URL_DYNAMODB']}`
  const env = {
    AWS_CONFIG_FILE: await place.write('aws-config', config),
    AWS_ACCESS_KEY_ID: 'AKIAOFANOTHERACCOUNT',
    AWS_ENDPOINT_URL: '',
    AWS_REGION: 'sa-east-1',
  }
  const table = await tables.create()

  const { exitCode, stderr } = await place.run(
    [
      ...[
        'rotate',
        'start',
        ...place.clusterFlags,
        '--user=CU:app_crypto',
        '--admin=admin',
        '--yes',
      ],
      ...[
        '--current-password=env:OLD',
        '--new-password=env:NEW',
        '--admin-password=secretsmanager:admin',
      ],
      ...['--profile=prod', '--store=secretsmanager:app', `--lock=dynamodb:${table}`],
      '--notify=sns:arn:aws:sns:eu-west-1:111122223333:hsm',
    ],
    { env },
  )
  expect([exitCode, stderr]).toEqual([0, expect.not.stringMatching(/notif/i)])
  const location = { account: '111122223333', profile: 'prod', isSimulator: true }
  expect(JSON.parse((await place.run(['report', '--format=json'])).stdout).locations).toMatchObject(
    {
      clusters: [location, location],
      store: { ...location, region: 'us-east-1' },
      lock: { ...location, isSimulator: false, table },
    },
  )
})

test("clusters list finds a clone in a Region that AWS has and lockstep's list lacks", async () => {
  const { json } = await (await fleet.at('newer')).run(['clusters', 'list', '--json'])
  expect(json['clusters']).toContainEqual(expect.objectContaining({ region: 'ap-north-7' }))
})
