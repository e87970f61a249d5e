import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { parseResource } from '../../../src/aws/access.js'
import { sourceOf } from '../../../src/cli/inputs/source-access.js'
import type { KnownCluster } from '../../../src/clusters/cluster.js'
import { clusterSource } from '../../../src/clusters/cluster-source.js'
import type { Discovery } from '../../../src/clusters/discovery/discovery.js'
import { refusal } from '../../../src/common/errors.js'
import { awsContext } from '../../helpers/aws-context.js'
import { awsEnvironment } from '../../helpers/aws-environment.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const configure = awsEnvironment()
const newFolder = tempFolders()
const clusterId = 'cluster-aaaaaaaaaaa'
const source = `eu-west-1/${clusterId}`
const roleArn = 'arn:aws:iam::444455556666:role/Hsm'
const ARN = 'arn:aws:secretsmanager:us-west-2:444455556666:secret:hsm'
const recordedWith = (profile: string) =>
  [
    { clusterId, region: 'eu-west-1', profile, account: '444455556666' },
  ] as unknown as KnownCluster[]

const discover = jest.spyOn(clusterSource, 'discover')
const listSourceAs = (identity: object) =>
  discover.mockResolvedValue({
    clusters: [{ clusterId, region: 'eu-west-1', ...identity }],
  } as unknown as Discovery)

beforeEach(async () => {
  await configure('[profile dev]\nregion = sa-east-1\n[profile prod]\nregion = sa-east-1')
  process.env['AWS_REGION'] = 'sa-east-1'
  discover.mockRejectedValue(refusal('DISCOVERY_FAILED', 'the Region is down'))
})
afterEach(() => void discover.mockReset())

const access = (
  flags: Parameters<typeof sourceOf>[0],
  name = 'hsm',
  recorded: KnownCluster[] = [],
) => {
  return sourceOf(flags, () => recorded).then((source) =>
    awsContext(source).accessTo(parseResource(name)),
  )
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
])('with the flags %j, the secret %s is reached as %j without a call to AWS', async (flags, name, expected) => {
  expect(await access(flags, name)).toEqual(expected)
  expect(discover).not.toHaveBeenCalled()
})

test('a secret without ARN, source or single --region is refused, although AWS_REGION is set', async () => {
  for (const flags of [{}, { region: ['us-east-1', 'us-east-2'] }]) {
    expect(await operatorErrorOf(() => access(flags))).toMatchObject({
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
  await expect(access({ profile, source })).rejects.toMatchObject({
    next: [expect.stringContaining('?profile=')],
  })
})

test("with --accounts, the source's role is used, or the role in the ARN's account if the Region is down", async () => {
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
})

test.each([
  [{}, 'prod', 'prod'],
  [{}, 'not-on-this-host', null],
  [{ profile: ['dev'] }, 'prod', 'dev'],
  [{ profile: ['dev', 'prod'] }, 'prod', 'prod'],
])('with the flags %j, a rotation that began with profile %s continues with %s', async (flags, began, profile) => {
  expect(await access(flags, 'hsm', recordedWith(began))).toEqual({ profile, region: 'eu-west-1' })
})
