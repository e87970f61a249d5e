import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { pageText } from '../assertions/screens.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { A, B, EU, US } from '../world/layout.js'
import { simulateSharedClusters } from './shared-clusters.js'

const NAMES = ['p1', 'p2', 'p3']

afterAll(runUtilitiesInProcess())

test('status and check resume all only if they have seen every family, since another may be paused', async () => {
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
})
