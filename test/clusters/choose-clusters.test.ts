import { afterEach, expect, jest, test } from '@jest/globals'
import { formatNotice } from '../../src/cli/catalog/catalog.js'
import { discoverFamily } from '../../src/clusters/choose-clusters.js'
import type { Cluster } from '../../src/clusters/cluster.js'
import { awsInventory } from '../../src/clusters/open-aws.js'
import type { Sha256 } from '../../src/common/ids.js'
import { ref } from '../helpers/aws-fixtures.js'
import { ACCOUNT, clusterOf, hsmOf, MemoryAws, twoClones } from '../helpers/clusters.js'

const { a, b } = twoClones()
const c = clusterOf('c', 'ap-south-1', [hsmOf('c', 2)])
const [A, B, C] = [a, b, c].map(({ region, clusterId }) => `${region}/${clusterId}`) as [
  string,
  string,
  string,
]

const discover = (aws: MemoryAws, named: readonly string[], skip: readonly string[] = []) =>
  discoverFamily(aws, named.map(ref), skip)
const hsmCounts = ({ clusters }: Awaited<ReturnType<typeof discover>>) =>
  clusters.map(({ region, hsmIds }) => `${region} ${hsmIds.length}`)

afterEach(() => {
  jest.useRealTimers()
})

test('the named clusters keep their order, and get their Region, account and HSMs', async () => {
  const found = await discover(new MemoryAws([a, b]), [b.clusterId, A])
  expect(hsmCounts(found)).toEqual(['eu-west-1 2', 'us-east-1 3'])
  expect(found).toMatchObject({ clusters: [{ account: ACCOUNT }, { account: ACCOUNT }] })
})

test('a search for clones that excludes Regions names those that it covers', async () => {
  const { searched } = await discover(new MemoryAws([a, b]), [A, B])
  expect((await searched).map((warning) => formatNotice(warning))).toEqual([
    'Warning: Searched only ap-south-1, eu-west-1, us-east-1 for more clones.',
  ])
})

test.each<[string, Partial<Cluster>]>([
  ['CLUSTER_NOT_FOUND', { region: c.region }],
  ['NOT_A_CLONE', { certificateFingerprint: 'e'.repeat(64) as Sha256 }],
  ['CLONE_NOT_VERIFIED', { certificateFingerprint: null, sourceBackupId: 'backup-purged' }],
])('a destination is refused with %s', async (code, change) => {
  await expect(discover(new MemoryAws([a, { ...b, ...change }]), [A, B])).rejects.toMatchObject({
    code,
  })
})

test("a clone that is neither named nor skipped is reported, unless it's deleted", async () => {
  const found = await discover(new MemoryAws([a, b, c]), [A, B])
  await expect(found.searched).rejects.toMatchObject({
    problem: { code: 'CLONE_NOT_LISTED', clones: [{ clusterId: c.clusterId }] },
  })

  const deleted = await discover(new MemoryAws([a, b, { ...c, state: 'DELETED' }]), [A, B])
  await deleted.searched
  expect(deleted.clusters).toHaveLength(2)
})

test('the named clusters are known while another Region still hangs, and each is asked once', async () => {
  jest.useFakeTimers()
  const aws = new MemoryAws([a, b], { 'ap-south-1': 'hangs' })
  const found = await discover(aws, [A, B])
  expect(hsmCounts(found)).toEqual(['us-east-1 3', 'eu-west-1 2'])

  await jest.advanceTimersByTimeAsync(3_000)
  expect(await found.searched).toContainEqual(
    expect.objectContaining({ code: 'CLONES_NOT_CHECKED' }),
  )
  expect(aws.asked.toSorted()).toEqual(['ap-south-1', 'eu-west-1', 'us-east-1'])
})

test.each([C, c.clusterId, c.region])('a clone that --skip %s names comes last', async (skip) => {
  const found = await discover(new MemoryAws([a, b, c]), [A, B], [skip])
  expect(hsmCounts(found)).toEqual(['us-east-1 3', 'eu-west-1 2', 'ap-south-1 1'])
})

test.each([
  A,
  a.region,
])("the Region of a source that --skip %s names isn't asked", async (skip) => {
  const aws = new MemoryAws([a, b])
  expect(hsmCounts(await discover(aws, [A, B], [skip]))).toEqual(['us-east-1 0', 'eu-west-1 2'])
  expect(aws.asked).not.toContain(a.region)
})

test("a named cluster in a Region that fails is passed on, and the Region isn't asked again", async () => {
  const aws = new MemoryAws([a, b], { 'eu-west-1': 'fails' })
  const { clusters, discovery } = await discover(aws, [A, B])
  aws.asked.length = 0
  const listings = await awsInventory(aws, discovery).list(clusters)
  expect([...listings.values()].map(({ kind }) => kind)).toEqual(['listed', 'no-answer'])
  expect(aws.asked).toEqual([])
})

test('a Region that hangs and has no named cluster costs 3 seconds and a warning', async () => {
  jest.useFakeTimers()
  const found = discover(new MemoryAws([a, b], { 'ap-south-1': 'hangs' }), [A, B], [C])
  await jest.advanceTimersByTimeAsync(3_000)
  expect(await (await found).searched).toContainEqual({
    code: 'CLONES_NOT_CHECKED',
    problems: [expect.objectContaining({ region: 'ap-south-1' })],
  })
  expect(hsmCounts(await found)).toEqual(['us-east-1 3', 'eu-west-1 2', 'ap-south-1 0'])
})

test('the unrelated clusters of other Regions are reported when the search ends', async () => {
  const unrelated = { ...c, certificateFingerprint: 'e'.repeat(64) as Sha256 }
  const aws = Object.assign(new MemoryAws([a, b, unrelated]), { onListed: jest.fn() })
  await (await discover(aws, [A, B])).searched
  expect(aws.onListed).toHaveBeenCalledWith([unrelated])
})
