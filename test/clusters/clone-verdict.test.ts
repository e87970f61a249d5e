import { expect, test } from '@jest/globals'
import { checkClones } from '../../src/clusters/clone-verdict.js'
import { type Discovery, findCluster } from '../../src/clusters/discovery/discovery.js'
import { discovered, ref } from '../helpers/aws-fixtures.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'

const A = 'cluster-aaaaaaaaaaa'
const B = 'cluster-bbbbbbbbbbb'
const C = 'cluster-ccccccccccc'

const check = async (discovery: Discovery, ids = [A, B]) =>
  checkClones(
    discovery,
    ids.map((id) => findCluster(discovery, ref(id))),
    'warn',
  )

test.each([
  ['two-regions-one-family', 4, 'same-certificate', B],
  ['copied-backup-no-certificates', 4, 'parent-and-child', B],
  ['same-source-backup', 4, 'same-backup', B],
  ['parent-deleted', 3, 'same-original', B],
  ['siblings-of-different-backups', 2, 'same-parent', B],
  ['copy-of-a-copy', 4, 'parent-and-child', C],
])('the clusters of %s are one family, with certainty %s', async (name, certainty, reason, other) => {
  const discovery = await discovered(name)
  expect(discovery.families).toMatchObject([{ clusterIds: [A, other] }])
  expect(discovery.families[0]?.evidence[0]).toMatchObject({ certainty, fact: { reason } })
  expect(await check(discovery, [A, other])).toEqual([])
})

test('a clone of an expired backup is unknown, never "not a clone", and the backup is named', async () => {
  const discovery = await discovered('purged-backup')
  const doubt = { reason: 'backup-not-listed', clusterId: B, backup: 'backup-bbbbbbbbbb2' }
  expect(discovery.families).toHaveLength(2)
  expect(await check(discovery)).toMatchObject([
    { code: 'CLONES_UNVERIFIED', doubts: expect.arrayContaining([doubt]) },
  ])
})

test('different certificates outweigh backup records, and the conflict is reported', async () => {
  const discovery = await discovered('lineage-against-certificates')
  expect([discovery.families.length, discovery.conflicts.length]).toEqual([2, 1])
  await expect(check(discovery)).rejects.toMatchObject({
    problem: { code: 'NOT_A_CLONE', doubts: [{ reason: 'conflict' }] },
  })
})

test('a cluster that is linked to two contradicting clusters is a clone of only one', async () => {
  const discovery = await discovered('lineage-against-certificates', (answers) => {
    const clusters = answers['eu-west-1']?.Clusters
    clusters?.push({ ...clusters[0], ClusterId: C, Certificates: {} })
  })
  const warnings = await Promise.all([A, B].map((other) => check(discovery, [other, C])))
  expect(warnings.flat()).toMatchObject([{ code: 'CLONES_UNVERIFIED' }])
})

test("clusters in different modes aren't clones, whatever their backups say", async () => {
  const discovery = await discovered('copied-backup-no-certificates', (answers) => {
    for (const cluster of answers['eu-west-1']?.Clusters ?? []) cluster.Mode = 'NON_FIPS'
  })
  expect(discovery.conflicts).toHaveLength(1)
  await expect(check(discovery)).rejects.toMatchObject({ code: 'NOT_A_CLONE' })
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
