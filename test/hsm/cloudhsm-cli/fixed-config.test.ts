import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { requireFixedConfig } from '../../../../src/adapters/utilities/cloudhsm-cli/fixed-config.js'
import type { EniIp } from '../../../../src/domain/ids.js'
import { mergedRoster } from '../../../../src/domain/merged-roster.js'
import { clusterOf, hsmOf } from '../../../helpers/clusters.js'
import { operatorErrorOf } from '../../../helpers/errors.js'
import { tempFolders } from '../../../helpers/temp-folder.js'

const folder = tempFolders()
const dual = clusterOf('a', 'us-east-1', [hsmOf('a', 2, { eniIpV6: '2001:db8::2' as EniIp }), hsmOf('a', 3)])
const whole = mergedRoster({ source: dual, destinations: [] }).roster
const clusters = [{ clusterId: dual.clusterId, whole }]

const fileWith = async (...servers: readonly object[]) => {
  const path = join(await folder(), 'cloudhsm-cli.cfg')
  await writeFile(path, JSON.stringify({ clusters: [{ cluster: { cluster_id: dual.clusterId, servers } }] }))
  return path
}

test('an HSM that has two addresses is listed by either, in whatever spelling', async () => {
  for (const hostname of ['2001:DB8:0::2', '10.1.0.2']) {
    await requireFixedConfig(await fileWith({ hostname }, { hostname: '10.1.0.3' }), clusters)
  }
})

test.each([
  [
    'another address',
    [{ hostname: '2001:db8::9' }, { hostname: '10.1.0.3' }],
    'lacks 10.1.0.2 of cluster-aaaaaaaaaaa; lists 2001:db8::9 in cluster-aaaaaaaaaaa, which AWS did not report there',
    (path: string) =>
      `lockstep config generate --source us-east-1/cluster-aaaaaaaaaaa --out ${path}   lists the HSMs that AWS reports`,
  ],
  [
    'one that is switched off',
    [{ hostname: '10.1.0.2' }, { hostname: '10.1.0.3', enable: false }],
    'has 10.1.0.3 of cluster-aaaaaaaaaaa switched off',
    (path: string) => `write "enable": true for them in ${path}`,
  ],
])('%s is refused, with what mends it', async (_, servers, words, advice) => {
  const path = await fileWith(...servers)
  const error = await operatorErrorOf(() => requireFixedConfig(path, clusters))
  expect(error.message).toBe(`this cloudhsm-cli reads "${path}" and takes no other, and that ${words}`)
  expect(error.suggestions).toEqual([
    advice(path),
    'or set LOCKSTEP_CLOUDHSM_CLI_CONFIG, where the program reads another file',
  ])
})
