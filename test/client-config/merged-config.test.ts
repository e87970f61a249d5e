import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { openConfigFile, readConfig } from '../../src/client-config/config-file.js'
import { generateConfig } from '../../src/client-config/merged-config.js'
import { activeHsms } from '../../src/clusters/cluster.js'
import { routeTargets } from '../../src/hsm/routes.js'
import { targetsOf } from '../../src/hsm/target.js'
import { errorOf } from '../helpers/errors.js'
import { RecordingOperator } from '../helpers/operator.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { clusterOf, hsmOf, twoClones } from './clusters.js'

const newFolder = tempFolders()
const { a, b } = twoClones()

test.each([
  ["isn't ACTIVE", { state: 'DEGRADED' }],
  ['has a joining HSM', { hsms: [...b.hsms, hsmOf('b', 4, { state: 'CREATE_IN_PROGRESS' })] }],
  ["has the source's addresses", { hsms: a.hsms }],
])('no config is generated if a clone %s', async (_, change) => {
  const error = await errorOf(generateConfig([a, { ...b, ...change }], { base: null }))
  expect(error.code).toBe('CLUSTER_UNUSABLE')
})

test('a DEGRADED clone gets a config once its failed HSM is skipped', async () => {
  const failed = hsmOf('b', 4, { state: 'DEGRADED' })
  const degraded = { ...b, state: 'DEGRADED', hsms: [...b.hsms, failed] }
  const { servers } = await generateConfig([degraded], { base: null, skip: [failed.hsmId] })
  expect(servers).toMatchObject(b.hsms.map(({ hsmId }) => ({ hsmId })))
})

test('an update drops an omitted member, and keeps an unrelated cluster with a warning', async () => {
  const d = clusterOf('d', 'us-east-1', [hsmOf('d', 2)])
  const { config: base } = await generateConfig([d, a, b], { base: null })
  const { config, warnings } = await generateConfig([a], { base, omitted: [b.clusterId] })
  expect(config.document.clusters).toMatchObject(
    [d, a].map(({ clusterId }) => ({ cluster: { cluster_id: clusterId } })),
  )
  expect(warnings).toEqual([expect.stringContaining(d.clusterId)])
})

test("a shared address is trusted if the host's config has it for that cluster", async () => {
  const listed = [a, { ...b, hsms: a.hsms }]
  const options = {
    utility: 'cloudhsm-cli',
    operator: new RecordingOperator(),
    listed: () => listed,
  } as const
  const { config } = await generateConfig([a], { base: null })
  const routes = listed.map((cluster) =>
    routeTargets(
      targetsOf('cloudhsm-cli', { ...cluster, hsms: activeHsms(cluster), ignored: [] }),
      config,
      options,
    ),
  )
  expect(await Promise.allSettled(routes)).toMatchObject([
    { status: 'fulfilled' },
    { reason: { kind: 'shared-address' } },
  ])
})

test('an updated file keeps its indentation, and then has no difference', async () => {
  const path = join(await newFolder(), 'client.cfg')
  const { config: base } = await generateConfig([a], { base: null })
  await writeFile(path, JSON.stringify(base.document, null, '\t'))
  const { config } = await generateConfig([a, b], { base })
  await (await openConfigFile(path)).write(config)
  expect(await readFile(path, 'utf8')).toContain(`\t"cluster_id": "${b.clusterId}"`)
  expect((await openConfigFile(path)).diff(config)).toBe('')
})

test.each([
  'TEST-secret',
  '{"servers": "TEST-secret"}',
])("a file that isn't a client config is refused without its text (%#)", async (text) => {
  const path = join(await newFolder(), 'client.cfg')
  await writeFile(path, text)
  expect(await errorOf(readConfig(path))).toMatchObject({
    code: 'CLIENT_CONFIG_UNUSABLE',
    message: expect.not.stringContaining('TEST-'),
  })
})
