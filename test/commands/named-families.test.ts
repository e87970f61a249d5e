import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { pageText } from '../assertions/screens.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { fleetFixture, simulate } from '../harness/simulator.js'
import { slowTest } from '../harness/slow-test.js'
import { A, B, EU, US } from '../world/layout.js'
import { simulateSharedClusters } from './shared-clusters.js'

const NAMES = ['p1', 'p2', 'p3']

afterAll(runUtilitiesInProcess())

slowTest(
  'status and check resume all only if they have seen every family, since another may be paused',
  async () => {
    await using fleet = await simulateSharedClusters(NAMES)
    const defaults = {
      source: `${US}/${A}`,
      destinations: [`${EU}/${B}`],
      stages: [[US], [EU]],
      'admin-password': 'command:echo TEST-officer-1',
    }
    const families = Object.fromEntries(
      NAMES.map((name) => [name, { users: [name], state: `secretsmanager:${name}` }]),
    )
    const LOCKSTEP_FILE = join(fleet.dir, 'lockstep.yaml')
    await writeFile(LOCKSTEP_FILE, JSON.stringify({ defaults, families }))
    const host = { cwd: fleet.dir, env: { ...fleet.env, LOCKSTEP_FILE } }
    for (const name of NAMES) {
      const { stderr } = await runOnFleet(host, `rotate:start ${name} -y --pause-before ${EU}`)
      expect(stderr).toContain('you asked to pause')
    }

    for (const command of ['status', 'check', 'check --format html']) {
      const ofAll = await runOnFleet(host, command)
      expect(pageText(ofAll.stdout)).toContain('rotate resume --all')
      const ofTwo = await runOnFleet(host, command, 'p1', 'p2')
      expect(pageText(ofTwo.stdout)).toContain('rotate resume p2')
      const withTypo = await runOnFleet(host, command, 'p1', 'p2', 'typo')
      expect(pageText(withTypo.stdout)).toContain('rotate resume p2')
      expect(pageText(withTypo.stdout)).not.toContain('--all')
    }
  },
)

test.each([
  ['needs no name', 'the same clusters', {}],
  ['needs no name', 'the utility that the first uses anyway', { utility: 'cloudhsm-cli' }],
  ['needs a name', 'fewer clusters', { destinations: [] }],
  ['needs a name', 'another role', { 'role-arn': 'arn:aws:iam::111122223333:role/other' }],
  ['needs a name', 'another client config', { 'client-config': 'other.cfg' }],
])('a command that changes no HSM %s beside a family with %s', async (need, _, keys) => {
  await using fleet = await simulateSharedClusters(NAMES)
  const defaults = { source: `${US}/${A}`, destinations: [`${EU}/${B}`] }
  const families = {
    p1: { users: ['p1'], state: 'secretsmanager:p1' },
    p2: { users: ['p2'], state: 'secretsmanager:p2', ...keys },
  }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify({ defaults, families }))
  const host = { cwd: fleet.dir, env: { ...fleet.env, OLD: 'TEST-old-1' } }
  for (const line of ['users:list', 'users:verify --user p2 --password env:OLD', 'config:generate'])
    expect((await runOnFleet(host, line)).exitCode).toBe(need === 'needs a name' ? 2 : 0)
  const change = await runOnFleet(host, 'users:set-password --user p3 --password env:OLD --yes')
  expect(change.stderr).toContain('has several families')
})

test('a command needs a name if the families use different utilities', async () => {
  await using fleet = await simulate(fleetFixture('first-rotation.yaml'))
  const families = {
    p1: { users: ['p1'], state: 'secretsmanager:p1' },
    p2: { users: ['p2'], state: 'secretsmanager:p2', utility: 'cloudhsm-cli' },
  }
  const settings = { defaults: { source: `${US}/${A}` }, families }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify(settings))
  const { stderr } = await runOnFleet({ cwd: fleet.dir, env: fleet.env }, 'config:generate')
  expect(stderr).toContain('has several families')
})
