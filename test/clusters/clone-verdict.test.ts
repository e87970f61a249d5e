import { expect, test } from '@jest/globals'
import { checkClones, judgePair } from '../../src/clusters/clone-verdict.js'
import { type Discovery, findCluster } from '../../src/clusters/discovery/discovery.js'
import { discovered, ref } from '../helpers/aws-fixtures.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'

const A = 'cluster-aaaaaaaaaaa'
const B = 'cluster-bbbbbbbbbbb'
const C = 'cluster-ccccccccccc'

const judge = (discovery: Discovery, first = A, second = B) =>
  judgePair(discovery, findCluster(discovery, ref(first)), findCluster(discovery, ref(second)))

test.each([
  ['two-regions-one-family', 'clone', 4, 'same-certificate', B],
  ['copied-backup-no-certificates', 'clone', 4, 'parent-and-child', B],
  ['same-source-backup', 'clone', 4, 'same-backup', B],
  ['parent-deleted', 'clone', 3, 'same-original', B],
  ['siblings-of-different-backups', 'probably-clone', 2, 'same-parent', B],
  ['copy-of-a-copy', 'clone', 4, 'parent-and-child', C],
])('the clusters of %s are one family, with verdict %s', async (name, verdict, certainty, reason, other) => {
  const discovery = await discovered(name)
  const { evidence, ...answer } = judge(discovery, A, other)
  expect(discovery.families).toMatchObject([{ clusterIds: [A, other] }])
  expect([answer, evidence[0]]).toMatchObject([{ verdict, certainty }, { fact: { reason } }])
})

test('a clone of an expired backup is unknown, never "not a clone", and the backup is named', async () => {
  const discovery = await discovered('purged-backup')
  const { doubts, ...answer } = judge(discovery)
  expect(discovery.families).toHaveLength(2)
  expect(answer).toEqual({ verdict: 'unknown', certainty: 0, evidence: [] })
  expect(doubts).toContainEqual({
    reason: 'backup-not-listed',
    clusterId: B,
    backup: 'backup-bbbbbbbbbb2',
  })
})

test("clusters with different certificates aren't clones", async () => {
  const evidence = [{ fact: { reason: 'different-certificates' } }]
  expect(judge(await discovered('unrelated'))).toMatchObject({
    verdict: 'not-a-clone',
    evidence,
    doubts: [],
  })
})

test('different certificates outweigh backup records, and the conflict is reported', async () => {
  const discovery = await discovered('lineage-against-certificates')
  expect([discovery.families.length, discovery.conflicts.length]).toEqual([2, 1])
  expect(judge(discovery)).toMatchObject({
    verdict: 'not-a-clone',
    doubts: [{ reason: 'conflict' }],
  })
})

test('a cluster that is linked to two contradicting clusters is a clone of only one', async () => {
  const discovery = await discovered('lineage-against-certificates', (answers) => {
    const clusters = answers['eu-west-1']?.Clusters
    clusters?.push({ ...clusters[0], ClusterId: C, Certificates: {} })
  })
  expect([A, B].map((other) => judge(discovery, other, C).verdict).sort()).toEqual([
    'clone',
    'unknown',
  ])
})

test("clusters in different modes aren't clones, whatever their backups say", async () => {
  const discovery = await discovered('copied-backup-no-certificates', (answers) => {
    for (const cluster of answers['eu-west-1']?.Clusters ?? []) cluster.Mode = 'NON_FIPS'
  })
  expect([judge(discovery).verdict, discovery.conflicts.length]).toEqual(['not-a-clone', 1])
})

test("a family keeps its key if AWS doesn't list one of its clusters", async () => {
  const [whole] = (await discovered('two-regions-one-family')).families
  const part = await discovered('two-regions-one-family', (answers) => delete answers['us-east-1'])
  expect(part.families).toEqual([{ family: whole?.family, clusterIds: [B], evidence: [] }])
})

test.each([
  ['unrelated', /aren't clones.*Why: different cluster certificates/s],
  ['purged-backup', /are clones.*Why: .*backup-bbbbbbbbbb2, which AWS didn't list/s],
])("the error about the clusters of %s says why they don't count as clones", async (name, why) => {
  const discovery = await discovered(name)
  const clusters = [A, B].map((clusterId) => findCluster(discovery, ref(clusterId)))
  const error = await operatorErrorOf(() => checkClones(discovery, clusters, 'refuse'))
  expect(String(shownParts(error))).toMatch(why)
})
