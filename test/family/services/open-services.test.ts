import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { parseResource } from '../../../src/aws/access.js'
import { SignIn } from '../../../src/aws/sign-in/credentials.js'
import type { Discovery } from '../../../src/clusters/discovery/discovery.js'
import { LockstepError } from '../../../src/common/errors.js'
import { scopeOf } from '../../../src/family/members.js'
import { OpenServices, openContext } from '../../../src/family/services/open-services.js'
import { parseSettings, type Settings, type SettingsText } from '../../../src/family/settings.js'
import type { PendingRecord } from '../../../src/rotation/record/pending-record.js'
import { awsEnvironment } from '../../helpers/aws-environment.js'
import { awsFailure } from '../../helpers/aws-failure.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const configure = awsEnvironment()
const newFolder = tempFolders()
const clusterId = 'cluster-aaaaaaaaaaa'
const source = `eu-west-1/${clusterId}`
const roleArn = 'arn:aws:iam::444455556666:role/Hsm'
const ARN = 'arn:aws:secretsmanager:us-west-2:444455556666:secret:hsm'

const discover = jest.spyOn(OpenServices.prototype, 'discoverIn')
const listSourceAs = (identity: object) =>
  discover.mockResolvedValue({
    clusters: [{ clusterId, region: 'eu-west-1', ...identity }],
  } as unknown as Discovery)

beforeEach(async () => {
  await configure('[profile dev]\nregion = sa-east-1\n[profile prod]\nregion = sa-east-1')
  process.env['AWS_REGION'] = 'sa-east-1'
  const failure = awsFailure('unreachable', 'the Region is down')
  discover.mockRejectedValue(
    new LockstepError({ code: 'DISCOVERY_FAILED', reason: 'one-region', failure }),
  )
})
afterEach(() => void discover.mockReset())

const servicesOf = (settings: Settings) => openContext(settings, {}, new SignIn()).services

const access = (text: SettingsText, name = 'hsm') =>
  servicesOf(parseSettings(text)).aws.accessTo(parseResource(name))

/** Who reads a secret, once a record that has this profile is adopted. */
const accessAfterRecord = async (settings: Settings, profile: string) => {
  const services = servicesOf(settings)
  const clusters = [{ clusterId, region: 'eu-west-1', profile, account: '444455556666' }]
  await services.adopt({ clusters } as unknown as PendingRecord, scopeOf(settings))
  return services.aws.accessTo(parseResource('hsm'))
}

test.each([
  [{ source }, 'hsm', { profile: null, region: 'eu-west-1' }],
  [
    { source, profile: ['prod'], 'role-arn': roleArn },
    'hsm',
    { profile: 'prod', roleArn, region: 'eu-west-1' },
  ],
  [
    { source: `prod:${source}`, profile: ['dev', 'prod'] },
    'hsm',
    { profile: 'prod', region: 'eu-west-1' },
  ],
  [{ source: `prod:${source}` }, ARN, { profile: 'prod', region: 'us-west-2' }],
  [
    { source, profile: ['prod'], 'role-arn': roleArn },
    'hsm?profile=dev',
    { profile: 'dev', region: 'eu-west-1' },
  ],
  [{ region: ['us-east-2'] }, 'hsm', { profile: null, region: 'us-east-2' }],
])('with the settings %j, the secret %s is reached as %j without a call to AWS', async (text, name, expected) => {
  expect(await access(text, name)).toEqual(expected)
  expect(discover).not.toHaveBeenCalled()
})

test('a secret without ARN, source or single Region is refused, although AWS_REGION is set', async () => {
  for (const text of [{}, { region: ['us-east-1', 'us-east-2'] }]) {
    expect(await operatorErrorOf(() => access(text))).toMatchObject({
      code: 'REGION_UNKNOWN',
      exitCode: 2,
    })
  }
})

test("with several profiles, or a source without Region, AWS's list decides", async () => {
  listSourceAs({ profile: 'prod' })
  expect(await access({ source: clusterId, profile: ['dev', 'prod'] })).toEqual({
    profile: 'prod',
    region: 'eu-west-1',
  })
})

test("with several profiles, no profile is guessed if the source is unknown or its Region doesn't answer", async () => {
  const profile = ['dev', 'prod']
  await expect(access({ profile }, ARN)).rejects.toMatchObject({ code: 'IDENTITY_UNKNOWN' })
  const { next } = await operatorErrorOf(() => access({ profile, source }))
  expect(next.at(-1)).toContain('?profile=')
})

test("with an accounts file, the source's role is used, or the role in the ARN's account if the Region is down", async () => {
  const accounts = join(await newFolder(), 'accounts.yaml')
  await writeFile(
    accounts,
    JSON.stringify({ accounts: [{ profile: 'dev' }, { roleArn, externalId: 'x1' }] }),
  )
  expect(await access({ source, accounts }, ARN)).toMatchObject({
    profile: null,
    roleArn,
    externalId: 'x1',
  })
  listSourceAs({ profile: null, roleArn })
  expect(await access({ source, accounts })).toMatchObject({
    profile: null,
    roleArn,
    externalId: 'x1',
  })
  // Only the first can do without the Region's answer.
  expect(discover.mock.calls.map(([, limits]) => limits)).toEqual([{ placeMs: 3_000 }, {}])
})

test.each([
  [{}, 'prod', 'prod'],
  [{}, 'not-on-this-host', null],
  [{ profile: ['dev'] }, 'prod', 'dev'],
  [{ profile: ['dev', 'prod'] }, 'prod', 'prod'],
])('with the settings %j, a rotation that began with profile %s continues with %s', async (text, began, profile) => {
  expect(await accessAfterRecord(parseSettings(text), began)).toEqual({
    profile,
    region: 'eu-west-1',
  })
})

test.each([
  [{ source }, null],
  [{ source, profile: 'dev' }, 'dev'],
])("a record can't choose the profile of the family %j", async (text, profile) => {
  const settings = parseSettings(text, { name: 'payments' })
  expect(await accessAfterRecord(settings, 'prod')).toEqual({ profile, region: 'eu-west-1' })
})

test('the scope of a search has each Region and each profile once', async () => {
  const settings = parseSettings({
    region: ['eu-west-1', 'us-gov-west-1', 'eu-west-1'],
    profile: ['a', 'b', 'a'],
    'role-arn': 'arn:aws-us-gov:iam::111122223333:role/path/HsmReader',
  })
  expect(await servicesOf(settings).readScope()).toEqual({
    regions: ['eu-west-1', 'us-gov-west-1'],
    profiles: ['a', 'b'],
    targets: [],
    roleArn: settings.roleArn,
  })
})
