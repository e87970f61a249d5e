import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import type { HistoryReport } from '../../src/status/history-report.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { fleetFixture, simulate } from '../harness/simulator.js'
import { A, AP, B, C, EU, US } from '../world/layout.js'

const LABEL = `made-in-${US}`

afterAll(runUtilitiesInProcess())

test('with a state in files, every listing is remembered, and both commands take --restore', async () => {
  await using fleet = await simulate(fleetFixture('drill.yaml'))
  const payments = {
    source: `${US}/${A}`,
    destinations: [`${EU}/${B}`],
    cold: [`${AP}/${C}`],
    users: ['app_crypto'],
    'admin-password': 'secretsmanager:hsm-admin/payments',
    secret: 'hsm/payments/{user}',
    state: 'file:state',
    'state-key': 'env:STATE_KEY',
  }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify({ families: { payments } }))
  const env = { ...fleet.env, STATE_KEY: 'TEST-a-long-passphrase' }
  const run = async (line: string) => (await runOnFleet({ env, cwd: fleet.dir }, line)).exitCode
  const setKey = (region: string, ...off: string[]) =>
    fleet.fault('extra-key', '--region', region, '--user', 'CU:app_crypto', ...off)
  const countCopies = () =>
    fleet
      .keys()
      .flat()
      .filter(({ attributes }) => attributes['label'] === LABEL).length

  await run('rotate:start --yes')
  // In a secret, these checks would use up the memory's writes.
  for (const off of [[], ['--off'], [], ['--off']]) {
    await setKey(EU, ...off)
    await run('check')
  }
  expect(await readdir(join(fleet.dir, 'state/simulated', EU, 'keys'))).toEqual(['4.age'])
  await setKey(US)
  expect(await run('keys:sync --yes')).toBe(0)
  for (const command of [`keys:sync --from ${EU} --yes`, 'dr:failback --yes']) {
    await setKey(US, '--off')
    for (const [flags, exitCode, copies] of [
      ['', 6, 2],
      [` --restore ${LABEL}`, 0, 4],
    ] as const) {
      if (command.startsWith('dr')) await run(`dr:failover --lost ${US} --yes`)
      expect({ exitCode: await run(command + flags), copies: countCopies() }).toEqual({
        exitCode,
        copies,
      })
    }
  }

  const history = await runOnFleet({ env, cwd: fleet.dir }, 'history --json')
  const { runs }: HistoryReport = JSON.parse(history.stdout)
  const syncs = runs.filter(({ kind }) => kind === 'sync-keys').reverse()
  expect(syncs.map(({ isRoutine, keys }) => [isRoutine, keys?.restored])).toEqual([
    [true, 0],
    [true, 0],
    [undefined, 1],
  ])
})

test('a first sync leaves a state in files alone if that would need a new passphrase', async () => {
  await using fleet = await simulate(fleetFixture('drill.yaml'))
  const payments = {
    source: `${US}/${A}`,
    destinations: [`${EU}/${B}`],
    users: ['app_crypto'],
    secret: 'hsm/payments/{user}',
    state: 'file:state',
  }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify({ families: { payments } }))
  const sync = await runOnFleet({ env: fleet.env, cwd: fleet.dir }, 'keys:sync --yes')
  expect(sync.exitCode).toBe(0)
  expect(sync.stdout + sync.stderr).not.toContain('passphrase')
})
