import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { resolveAdvice } from '../../../src/cli/error-report.js'
import { requireFixedConfig } from '../../../src/hsm/cloudhsm-cli/fixed-config.js'
import type { Target } from '../../../src/hsm/target.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const A = 'cluster-aaaaaaaaaaa'
const hsms = [{ hsmId: 'hsm-aaaaaaaaaa2', eniIp: '10.1.0.2', eniIpV6: '2001:db8::2' }]
const OWN = { hostname: '10.1.0.2' }
const OTHER = { hostname: '10.1.0.9' }

const check = async (servers: readonly object[], ignored: readonly string[] = []) => {
  const path = join(await newFolder(), 'cloudhsm-cli.cfg')
  const cluster = { cluster_id: A, servers: servers.map((server) => ({ port: 2223, ...server })) }
  await writeFile(path, JSON.stringify({ clusters: [{ type: 'hsm1', cluster }] }))
  const target = { id: A, clusterId: A, region: 'us-east-1', hsms, ignored } as unknown as Target
  return requireFixedConfig({ LOCKSTEP_CLOUDHSM_CLI_CONFIG: path }, [target])
}

test('a fixed client config may list either address of an HSM, and a skipped HSM', async () => {
  await expect(check([{ hostname: '2001:DB8:0::2' }])).resolves.toBeUndefined()
  await expect(check([OWN, OTHER], ['hsm-aaaaaaaaaa9'])).resolves.toBeUndefined()
})

test.each([
  [[OTHER], `lacks 10.1.0.2 of ${A}`, `lockstep config generate --source us-east-1/${A} --out `],
  [
    [OWN, OTHER],
    `has more addresses in ${A} than AWS lists (10.1.0.9)`,
    'lockstep config generate',
  ],
  [[{ ...OWN, enable: false }], 'disables 10.1.0.2', '"enable": true'],
])('a fixed client config with %j is refused: it %s', async (servers, problem, advice) => {
  const error = await operatorErrorOf(() => check(servers))
  expect(error.message).toContain(`which ${problem}`)
  expect(resolveAdvice(error.next).map(({ text, command }) => command ?? text)[0]).toContain(advice)
})
