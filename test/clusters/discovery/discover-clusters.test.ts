import { expect, test } from '@jest/globals'
import { discoverClusters } from '../../../src/clusters/discovery/discover-clusters.js'
import { sharedApi } from '../../../src/clusters/discovery/shared-api.js'
import type { RegionName } from '../../../src/common/ids.js'
import { SharedAnswers } from '../../../src/common/shared-answers.js'
import { everywhere, FixtureApi, fixture } from '../../helpers/aws-fixtures.js'

const A = 'cluster-aaaaaaaaaaa'
const B = 'cluster-bbbbbbbbbbb'

test('discovery asks for backups only in Regions with a restored cluster', async () => {
  const api = new FixtureApi(fixture('three-regions-mixed'))
  await discoverClusters(api, everywhere)
  expect(api.askedBackups).toEqual(['eu-west-1/backup-bbbbbbbbbb2'])
  expect(api.opened.map(({ region }) => region).sort()).toEqual([
    'ap-south-1',
    'eu-west-1',
    'us-east-1',
  ])
})

test('searches that share their answers ask each Region once, but each identity for itself', async () => {
  const api = new FixtureApi(fixture('three-regions-mixed'), { 'us-east-1': 'denied' })
  const answers = new SharedAnswers()
  const search = (scope = everywhere) => discoverClusters(sharedApi(api, answers.join({})), scope)
  const first = await search()
  const asked = api.opened.length

  expect(await search()).toEqual(first)
  expect(api.opened).toHaveLength(asked)
  await search({ ...everywhere, profiles: ['audit'] })
  expect(api.opened).toHaveLength(2 * asked)
})

test('two profiles of one account list a cluster once, under the first', async () => {
  const api = new FixtureApi(fixture('two-regions-one-family'))
  const scope = { ...everywhere, profiles: ['prod', 'audit'] }
  const { clusters } = await discoverClusters(api, scope)
  expect(
    clusters.map(({ clusterId, profile, otherProfiles }) => [clusterId, profile, otherProfiles]),
  ).toEqual([
    [B, 'prod', ['audit']],
    [A, 'prod', ['audit']],
  ])
})

test('an entry of --accounts is searched in its own Regions with its own role', async () => {
  const api = new FixtureApi(fixture('two-regions-one-family'))
  const roleArn = 'arn:aws:iam::111122223333:role/HsmReader'
  const targets = [
    { profile: 'prod', regions: ['eu-west-1' as RegionName], roleArn, externalId: 'x1' },
  ]
  await discoverClusters(api, { ...everywhere, targets })
  expect(api.opened).toEqual([
    { region: 'eu-west-1', profile: 'prod', roleArn, externalId: 'x1', named: true },
  ])
})

test('a Region that is newer than lockstep is searched if a backup was copied from it', async () => {
  const answers = JSON.parse(
    JSON.stringify(fixture('two-regions-one-family')).replaceAll('us-east-1', 'us-north-9'),
  )
  const api = Object.assign(new FixtureApi(answers), { regions: ['eu-west-1' as RegionName] })
  const { clusters } = await discoverClusters(api, everywhere)
  expect(clusters.map(({ region }) => region)).toEqual(['eu-west-1', 'us-north-9'])
})

const find = (failures: ConstructorParameters<typeof FixtureApi>[1], scope = everywhere) =>
  discoverClusters(new FixtureApi(fixture('two-regions-one-family'), failures), scope)

test('a Region that fails becomes a problem, and the others are still listed', async () => {
  const { clusters, problems, asked } = await find({
    'ap-east-1': 'not-enabled',
    'us-east-1': 'denied',
  })
  expect(clusters.map(({ clusterId }) => clusterId)).toEqual([B])
  expect(asked.map(({ region }) => region).sort()).toEqual(['ap-east-1', 'eu-west-1', 'us-east-1'])
  expect(problems.map(({ region, failure, named }) => [region, failure.kind, named])).toEqual([
    ['ap-east-1', 'not-enabled', false],
    ['us-east-1', 'denied', false],
  ])
})

test('rejected credentials count as denied if no other Region accepts them', async () => {
  const { problems } = await find(
    { 'ap-east-1': 'not-enabled' },
    {
      ...everywhere,
      profiles: ['prod'],
      targets: [{ profile: 'other', regions: ['ap-east-1' as RegionName] }],
    },
  )
  expect(problems.map(({ profile, failure, named }) => [profile, failure.kind, named])).toEqual([
    ['other', 'denied', true],
    ['prod', 'not-enabled', false],
  ])
})

test('a Region that denies DescribeBackups still lists its clusters', async () => {
  const api = new FixtureApi(fixture('two-regions-one-family'), {}, { 'eu-west-1': 'denied' })
  const { clusters, problems } = await discoverClusters(api, everywhere)
  expect(clusters).toHaveLength(2)
  expect(problems).toMatchObject([
    { region: 'eu-west-1', operation: 'DescribeBackups', failure: { kind: 'denied' } },
  ])
})
