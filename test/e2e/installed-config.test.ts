import { chmod, readFile } from 'node:fs/promises'
import { expect, test } from '@jest/globals'
import { openSite } from '../helpers/site.js'

const STALE_ADDRESS = '192.0.2.1'

test("sessions take their certificate from the host's client config, and their HSMs from AWS", async () => {
  await using site = await openSite()
  const cluster = {
    hsm_ca_file: '/etc/own/ca.crt',
    servers: [{ hostname: STALE_ADDRESS, port: 2223 }],
  }
  const config = await site.write(
    'client.cfg',
    JSON.stringify({ clusters: [{ type: 'hsm1', cluster }] }),
  )
  const seen = await site.write('seen', '')
  const script = [
    '#!/bin/sh',
    `cat session.cfg >> '${seen}' 2> /dev/null`,
    `exec '${site.env['LOCKSTEP_CLOUDHSM_CLI']}' "$@"`,
  ]
  const wrapper = await site.write('wrapper', script.join('\n'))
  await chmod(wrapper, 0o755)

  const env = { LOCKSTEP_CLOUDHSM_CLI: wrapper, LOCKSTEP_CLOUDHSM_CLI_CONFIG: config }
  const { exitCode } = await site.run(['users', 'list', ...site.clusterFlags], {
    env,
    ownProcess: true,
  })

  const sessions = await readFile(seen, 'utf8')
  expect(exitCode).toBe(0)
  expect(sessions).toContain(cluster.hsm_ca_file)
  expect(sessions).not.toContain(STALE_ADDRESS)
})

test('a client config of the other utility is refused', async () => {
  await using site = await openSite()
  const servers = [{ name: 'hsm', hostname: STALE_ADDRESS, port: 2225 }]
  const env = {
    LOCKSTEP_CLOUDHSM_CLI_CONFIG: await site.write('cmu.cfg', JSON.stringify({ servers })),
  }
  const { exitCode, json } = await site.start([], { env })
  expect([exitCode, json.error.code]).toEqual([2, 'CONFIG_OF_OTHER_UTILITY'])
})
