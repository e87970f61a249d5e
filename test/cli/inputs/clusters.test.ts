import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import { discoveryScope } from '../../../src/cli/inputs/clusters.js'
import { parseClusterRef } from '../../../src/cli/options/values.js'
import { scopeForClusters } from '../../../src/clusters/discovery/scope.js'
import { everywhere, ref, refusalOf } from '../../helpers/aws-fixtures.js'

describe('discovery flags', () => {
  test('the AWS flags become a scope with each value once', async () => {
    const roleArn = 'arn:aws-us-gov:iam::111122223333:role/path/HsmReader'
    const region = ['eu-west-1', 'us-gov-west-1', 'eu-west-1']
    expect(await discoveryScope({ region, profile: ['a', 'b', 'a'], 'role-arn': roleArn })).toEqual(
      {
        regions: ['eu-west-1', 'us-gov-west-1'],
        profiles: ['a', 'b'],
        targets: [],
        roleArn,
      },
    )
  })

  test.each([
    [{ region: ['us_east_1'] }, 'BAD_REGION', 'invalid Region "us_east_1" in --region'],
    [{ profile: [' '] }, 'BAD_PROFILE', '--profile is empty'],
    [{ 'role-arn': 'HsmReader' }, 'BAD_ROLE_ARN', 'invalid --role-arn "HsmReader"'],
    [{ 'endpoint-url': 'localhost' }, 'BAD_ENDPOINT_URL', 'invalid AWS endpoint "localhost"'],
    [
      { 'endpoint-url': 'https://me:TEST-SECRET@h.example' },
      'BAD_ENDPOINT_URL',
      'invalid AWS endpoint "https://h.example"',
    ],
  ])('the flags %j are refused with %s', async (flags, code, message) => {
    expect(await refusalOf(() => discoveryScope(flags))).toMatchObject({
      code,
      message,
      exitCode: 2,
    })
  })

  test('a malformed --region suggests the nearest Region', async () => {
    const { next } = await refusalOf(() => discoveryScope({ region: ['us-east1'] }))
    expect(next[0]).toBe('Did you mean us-east-1?')
  })

  test("--region accepts well-formed Regions that lockstep doesn't know", async () => {
    const region = ['xx-moon-12', 'eusc-fr-east-1']
    expect((await discoveryScope({ region })).regions).toEqual(region)
  })
})

describe('an accounts file', () => {
  let folder: string
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'lockstep-accounts-'))
  })
  afterEach(() => rmSync(folder, { recursive: true }))
  const write = (text: string): string => {
    writeFileSync(join(folder, 'accounts.yaml'), text)
    return join(folder, 'accounts.yaml')
  }

  test('an accounts file becomes targets', async () => {
    const roleArn = 'arn:aws:iam::111122223333:role/HsmReader'
    const accounts = write(
      `accounts:\n  - profile: prod\n    regions: [eu-west-1]\n  - {roleArn: "${roleArn}", externalId: x1}\n`,
    )
    expect((await discoveryScope({ accounts })).targets).toEqual([
      { profile: 'prod', regions: ['eu-west-1'] },
      { profile: null, regions: [], roleArn, externalId: 'x1' },
    ])
  })

  test.each([
    ['accounts: [{regions: [Ireland]}]', 'Region "Ireland"'],
    ['accounts: [{profile: a}, {roleArn: HsmReader}]', 'accounts[1].roleArn "HsmReader"'],
    ['accounts: [{externalId: x1}]', 'accounts[0].externalId'],
    ['accounts: [{profile: 7}]', 'accounts[0].profile 7'],
    ['others: []', 'accounts'],
    ['accounts: [', 'YAML'],
  ])('the accounts file %j is refused because of %s', async (text, what) => {
    const accounts = write(text)
    const error = await refusalOf(() => discoveryScope({ accounts }))
    expect(error).toMatchObject({ exitCode: 2, message: `invalid ${what} in ${accounts}` })
  })

  test('a missing accounts file is refused', async () => {
    const accounts = join(folder, 'absent.yaml')
    expect(await refusalOf(() => discoveryScope({ accounts }))).toMatchObject({
      code: 'ACCOUNTS_UNREADABLE',
      exitCode: 2,
    })
  })
})

describe('a cluster reference', () => {
  test.each([
    ['cluster-aaaaaaaaaaa', { clusterId: 'cluster-aaaaaaaaaaa' }],
    ['eu-west-1/cluster-aaaaaaaaaaa', { clusterId: 'cluster-aaaaaaaaaaa', region: 'eu-west-1' }],
    [
      'my prod:eu-west-1/cluster-aaaaaaaaaaa',
      { clusterId: 'cluster-aaaaaaaaaaa', region: 'eu-west-1', profile: 'my prod' },
    ],
  ])('the cluster reference %s is read', (text, expected) => {
    expect(parseClusterRef(text)).toEqual(expected)
  })

  test.each([
    '',
    'cluster-1',
    'cluster-aaaaaaaaaa0',
    'prod:cluster-aaaaaaaaaaa',
    'Ireland/cluster-aaaaaaaaaaa',
    'a/b/cluster-aaaaaaaaaaa',
  ])('the cluster reference %j is refused', async (text) => {
    expect(await refusalOf(() => parseClusterRef(text))).toMatchObject({
      code: 'BAD_CLUSTER_REFERENCE',
      message: `"${text}" isn't a cluster`,
      exitCode: 2,
    })
  })
})

describe('scopeForClusters', () => {
  const prod = ref('prod:eu-west-1/cluster-aaaaaaaaaaa')
  const bare = ref('cluster-bbbbbbbbbbb')

  test("a cluster's profile is searched, and the default credentials if another cluster names none", () => {
    expect(scopeForClusters(everywhere, [prod, bare])).toMatchObject({
      regions: [],
      profiles: ['prod'],
      targets: [{ profile: null, regions: [] }],
    })
    expect(scopeForClusters(everywhere, [prod])).toMatchObject({
      regions: [],
      profiles: ['prod'],
      targets: [],
    })
  })

  test("a cluster's Region is searched with and without --region", () => {
    const regions = [ref('us-east-1/cluster-aaaaaaaaaaa').region ?? never()]
    expect(scopeForClusters({ ...everywhere, regions }, [prod]).regions).toEqual([
      'us-east-1',
      'eu-west-1',
    ])
    expect(scopeForClusters(everywhere, [prod])).toMatchObject({
      regions: [],
      clusterRegions: ['eu-west-1'],
    })
  })
})

const never = (): never => {
  throw new Error('unreachable')
}
