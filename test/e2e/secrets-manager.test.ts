import { DescribeSecretCommand, GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { expect, test } from '@jest/globals'
import { OLD_PASSWORD } from '../helpers/families.js'
import { endOf, openSite, USER } from '../helpers/site.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const SecretId = 'hsm/app_crypto'

test('an application reads the old password from Secrets Manager until another host has finished', async () => {
  await using site = await openSite({ fleet: { secrets: [SecretId] } })
  const client = new SecretsManagerClient({
    region: 'us-east-1',
    endpoint: site.fleet.ready.endpoint,
    credentials: { accessKeyId: site.env['AWS_ACCESS_KEY_ID'] ?? '', secretAccessKey: 'simulated' },
  })
  const read = async () => JSON.parse((await client.send(new GetSecretValueCommand({ SecretId }))).SecretString ?? '')
  const flags = [
    ...[...site.clusterFlags, `--user=${USER}`, '--admin=admin', '--admin-password=env:ADMIN'],
    ...['--store=secretsmanager:hsm/{user}', '--yes', '--json'],
  ]

  const passwords = ['--current-password=env:OLD', '--new-password=env:NEW']
  await site.run(['rotate', 'start', ...flags, ...passwords, '--pause-before=finalize'])
  expect(await site.passwords()).toBe('new new')
  expect(await read()).toMatchObject({ username: 'app_crypto', password: OLD_PASSWORD })

  expect(endOf(await site.run(['rotate', 'resume', ...flags], site.machineB))).toBe('0 completed')
  expect(await read()).toMatchObject({ username: 'app_crypto', password: NEW_PASSWORD })
  const { VersionIdsToStages = {} } = await client.send(new DescribeSecretCommand({ SecretId }))
  expect(Object.values(VersionIdsToStages).flat()).not.toContain('AWSPENDING')
  client.destroy()
})
