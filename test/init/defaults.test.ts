// `init` on a lockstep.yaml whose `defaults` name clusters.

import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, afterEach, expect, test } from '@jest/globals'
import nock from 'nock'
import { parse, stringify } from 'yaml'
import { openAws } from '../../src/aws/open-aws.js'
import { parseClusterRef } from '../../src/core/model/cluster.js'
import type { ClusterSelector } from '../../src/discovery/choose-clusters.js'
import { addFamily } from '../../src/init/add-family.js'
import { useAwsEnvironment } from '../aws/stand-ins.js'
import { serveFixture } from '../discovery/fixture-regions.js'
import { RecordingIo } from '../harness/io.js'
import { US } from '../world/layout.js'

const [A, B] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb']
/** A cluster that no search finds. */
const ELSEWHERE = 'ap-south-1/cluster-zzzzzzzzzzz'
const OWN_SECRET = { cluster: B, secret: 'eu/{family}' }
const home = useAwsEnvironment()

afterEach(() => nock.cleanAll())
afterAll(() => nock.restore())

test.each([
  ['the same clusters', { source: A, destinations: [OWN_SECRET] }, []],
  ['the same clusters as --cluster', { source: A, destinations: [OWN_SECRET] }, [A, B]],
  ['another source', { source: B, destinations: [A] }, []],
  ['a Region with only backups', { source: A, destinations: [B], cold: ['eu-north-1'] }, [A, B]],
  ['a clone in another account', { source: A, destinations: [B, ELSEWHERE] }, [A]],
])('a new family inherits defaults with %s', async (_, defaults, refs) => {
  expect(await clusterKeysAfterInit(defaults, refs)).toEqual({})
})

test.each([
  [
    'a clone that defaults lacks',
    { source: OWN_SECRET },
    [],
    { source: A, destinations: [OWN_SECRET] },
  ],
  [
    'another source',
    { source: A, destinations: [OWN_SECRET] },
    [B],
    { source: OWN_SECRET, destinations: [A] },
  ],
  [
    'fewer clusters',
    { source: A, destinations: [B], cold: [ELSEWHERE, 'eu-north-1'] },
    [A, A],
    { source: A, destinations: [], cold: ['eu-north-1'] },
  ],
  [
    "a secret that isn't an earlier family's",
    { source: A, destinations: [{ cluster: B, admin: 'officer', secret: 'eu/old' }] },
    [],
    { source: A, destinations: [{ cluster: B, admin: 'officer' }] },
  ],
  [
    "an earlier family's secret, and a clone in another account",
    { source: A, destinations: [{ cluster: B, secret: 'eu/old' }, ELSEWHERE] },
    [],
    { source: A, destinations: [B, ELSEWHERE] },
  ],
  [
    'a clone in a Region that had only backups',
    { source: A, cold: [{ region: 'eu-west-1', secret: OWN_SECRET.secret }] },
    [],
    { source: A, destinations: [OWN_SECRET], cold: [] },
  ],
  ['unrelated clusters', { source: ELSEWHERE }, [], { source: A, destinations: [B] }],
])('a new family with %s lists its clusters, which keep their own keys', async (_, defaults, refs, keys) => {
  expect(await clusterKeysAfterInit(defaults, refs)).toEqual(keys)
})

test("--region doesn't take the clones of defaults away, and needs no warning then", async () => {
  const search = { io: new RecordingIo(), regions: [US] }
  expect(await clusterKeysAfterInit({ source: A, destinations: [B] }, [], search)).toEqual({})
  expect(search.io.warnings).toEqual([])
})

/** Adds a family, and returns the keys that were written for its clusters. */
async function clusterKeysAfterInit(
  clusterKeys: object,
  clusters: string[],
  search: Pick<ClusterSelector, 'io' | 'regions'> = { io: new RecordingIo() },
): Promise<object> {
  serveFixture()
  const file = home.path('lockstep.yaml')
  const defaults = { ...clusterKeys, secret: 'hsm/{family}' }
  const old = { users: ['old'], state: 'secretsmanager:old' }
  await writeFile(file, stringify({ defaults, families: { old } }))
  const refs = clusters.flatMap((ref) => parseClusterRef(ref) ?? [])
  await addFamily(
    { aws: openAws(search.io), refs, ...search },
    { name: 'added', users: ['app'], file },
  )
  const { source, destinations, cold } = parse(await readFile(file, 'utf8')).families.added
  return { source, destinations, cold }
}
