// `init` on a lockstep.yaml whose `defaults` name clusters.

import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, afterEach, expect, test } from '@jest/globals'
import nock from 'nock'
import { parse, stringify } from 'yaml'
import { openAws } from '../../src/aws/open-aws.js'
import { parseClusterRef } from '../../src/core/model/cluster.js'
import type { ClusterSelector } from '../../src/discovery/choose-clusters.js'
import { clusterAndRegionSettingsOf } from '../../src/family/settings/settings.js'
import { readSettingsFile } from '../../src/family/settings/settings-file.js'
import { addFamily } from '../../src/init/add-family.js'
import { requireSecretNotOverridden } from '../../src/init/check-new-family.js'
import { errorOf } from '../assertions/errors.js'
import { useAwsEnvironment } from '../aws/stand-ins.js'
import { serveFixture } from '../discovery/fixture-regions.js'
import { RecordingIo } from '../harness/io.js'
import { EU, US } from '../world/layout.js'
import { World } from '../world/world.js'

const [A, B] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb']
/** A cluster that no search finds. */
const ELSEWHERE = 'ap-south-1/cluster-zzzzzzzzzzz'
/** A cluster that is missing from a Region that is searched. */
const DELETED = 'us-west-2/cluster-yyyyyyyyyyy'
const ROLE = 'arn:aws:iam::444455556666:role/lockstep'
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
  [
    "a clone with its own profile, which the named clusters can't include",
    { source: A, destinations: [B, { cluster: ELSEWHERE, profile: 'dr' }] },
    [A, B],
  ],
  [
    'a clone behind a role, in a Region that was searched',
    { source: A, destinations: [B, { cluster: DELETED, 'role-arn': ROLE }] },
    [],
  ],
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
  [
    'a deleted clone',
    { source: A, destinations: [B, DELETED] },
    [],
    { source: A, destinations: [B] },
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

test.each([
  ['a cluster of another account', { destinations: [ELSEWHERE] }, ['dr', undefined]],
  [
    'a role, and that profile for one cluster',
    {
      source: { cluster: B, profile: 'dr' },
      destinations: [{ cluster: ELSEWHERE, 'role-arn': ROLE }],
    },
    ['dr', undefined],
  ],
  ['only a role', { destinations: [{ cluster: ELSEWHERE, 'role-arn': ROLE }] }, ['dr', 'dr']],
  ['a Region with only backups', { cold: ['eu-north-1'] }, ['dr', 'dr']],
])('if defaults has %s, --profile gives the profiles %j', async (_, keys, expected) => {
  await home.configure('[profile dr]\naws_access_key_id = A\naws_secret_access_key = B')
  const search = { io: new RecordingIo(), profiles: ['dr'], regions: [EU] }
  await clusterKeysAfterInit({ source: B, ...keys }, [], search)
  const family = (await readSettingsFile(home.path('lockstep.yaml'))).family('added')
  expect(clusterAndRegionSettingsOf(family).map(({ profile }) => profile)).toEqual(expected)
})

test('--secret is refused where it exists, and defaults names another', async () => {
  const world = new World()
  const [source, ...others] = world.settings.members
  world.settings = { ...world.settings, members: [{ ...source, secret: 'us/payments' }, ...others] }
  expect((await errorOf(world.run(requireSecretNotOverridden))).code).toBe('USAGE')
  world.cloud.send(US, 'DeleteSecret', { SecretId: world.secretOf() })
  await expect(world.run(requireSecretNotOverridden)).resolves.toBeUndefined()
})

/** Adds a family, and returns the keys that were written for its clusters. */
async function clusterKeysAfterInit(
  clusterKeys: object,
  clusters: string[],
  search: Pick<ClusterSelector, 'io' | 'regions' | 'profiles'> = { io: new RecordingIo() },
): Promise<object> {
  serveFixture(undefined, { 'us-west-2': {} })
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
