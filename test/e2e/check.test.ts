import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { runLockstep } from '../harness/lockstep.js'
import { simulate } from '../harness/simulator.js'
import { A, ADMIN, US, USER } from '../world/layout.js'

test('the real check lists the keys of a standby with one HSM, and exits with the worst result', async () => {
  await using fleet = await simulate({
    version: 1,
    families: [
      {
        name: 'payments',
        users: [
          { type: 'CO', name: ADMIN, password: 'TEST-officer-1' },
          { type: 'CU', name: USER, password: 'TEST-old-1' },
        ],
        keys: [{ label: 'signing', owner: USER }],
        clusters: [{ clusterId: A, region: US, hsms: 1 }],
      },
    ],
    secrets: [
      { region: US, name: 'state' },
      { region: US, name: 'app', value: { username: USER, password: 'TEST-old-1' } },
    ],
  })
  const payments = {
    source: `${US}/${A}`,
    users: [USER],
    state: 'secretsmanager:state',
    secret: 'app',
    'search-regions': [US],
  }
  const file = join(fleet.dir, 'lockstep.yaml')
  await writeFile(file, JSON.stringify({ families: { broken: {}, payments } }))
  const { exitCode, stdout } = await runLockstep(
    ['check', '--keys', '--json', '--file', file],
    fleet,
  )
  expect(JSON.parse(stdout).families).toMatchObject([
    { state: 'unknown' },
    { state: 'ready', regions: [{ works: true, keys: 2 }] },
  ])
  expect(exitCode).toBe(3)
})
