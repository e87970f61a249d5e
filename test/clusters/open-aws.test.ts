import { expect, test } from '@jest/globals'
import type { Cluster, KnownCluster } from '../../src/clusters/cluster.js'
import { awsInventory } from '../../src/clusters/open-aws.js'
import { awsFailure } from '../helpers/aws-failure.js'
import {
  ACCOUNT,
  clusterOf,
  discoveryOf,
  hsmOf,
  MemoryAws,
  twoClones,
} from '../helpers/clusters.js'

const { a, b } = twoClones()
const known = ({ clusterId, region, profile }: Cluster): KnownCluster => ({
  ...{ clusterId, region, profile },
  ...{ account: ACCOUNT, hsmIds: [] },
})
const listingOf = async (aws: MemoryAws, cluster: KnownCluster) =>
  (await awsInventory(aws).list([cluster])).get(cluster.clusterId)

test('the inventory answers its first call from the discovery, and then asks each Region once', async () => {
  const neighbor = clusterOf('c', a.region, [hsmOf('c', 2)])
  const aws = new MemoryAws([{ ...a, hsms: [] }, b, neighbor])
  const inventory = awsInventory(aws, discoveryOf([a, b, neighbor]))
  const list = async () => (await inventory.list([a, neighbor].map(known))).get(a.clusterId)
  expect(await list()).toEqual({ kind: 'listed', state: 'ACTIVE', hsms: a.hsms })
  expect(await list()).toEqual({ kind: 'listed', state: 'ACTIVE', hsms: [] })
  expect(aws.asked).toEqual([a.region])
})

test.each([
  [ACCOUNT, ACCOUNT, { kind: 'listed', state: 'DELETED', hsms: [] }],
  [ACCOUNT, '444455556666', { kind: 'not-found' }],
  [ACCOUNT, null, { kind: 'not-found' }],
  [null, null, { kind: 'not-found' }],
])('a missing cluster of account %s, asked for as %s, is %j', async (account, caller, listing) => {
  const aws = new MemoryAws([a])
  aws.caller = caller && `arn:aws:iam::${caller}:user/operator`
  expect(await listingOf(aws, { ...known(b), account })).toEqual(listing)
})

test("a cluster in a Region that fails isn't reported as deleted", async () => {
  const aws = new MemoryAws([a, b], { 'eu-west-1': 'fails' })
  expect(await listingOf(aws, known(b))).toEqual({
    kind: 'no-answer',
    failure: awsFailure('unreachable', 'connection refused'),
  })
})

test.each([
  'prod',
  'standby',
])('a cluster recorded with profile prod is found by profile %s', async (profile) => {
  const aws = new MemoryAws([{ ...b, profile }])
  aws.scope = { ...aws.scope, profiles: ['standby'] }
  expect(await listingOf(aws, { ...known(b), profile: 'prod' })).toMatchObject({ state: 'ACTIVE' })
})

test('the inventory refuses two HSMs with the same address', async () => {
  const twin = { ...b, hsms: [hsmOf('b', 2, { eniIp: a.hsms[0]?.eniIp ?? null })] }
  const listing = awsInventory(new MemoryAws([a, twin])).list([a, b].map(known))
  await expect(listing).rejects.toMatchObject({ code: 'DUPLICATE_ADDRESS' })
})
