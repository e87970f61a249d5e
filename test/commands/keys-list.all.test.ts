import { writeFile } from 'node:fs/promises'
import { afterAll, afterEach, expect, test } from '@jest/globals'
import type { FamilyKeys } from '../../src/check/list-keys.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { EU, US } from '../world/layout.js'
import { SETTINGS, useDrillFleet } from './drill-fleet.js'

afterAll(runUtilitiesInProcess())
const { fleet, env } = await useDrillFleet()
afterEach(() => writeFile(env.LOCKSTEP_FILE, SETTINGS))

function run(line: string): ReturnType<typeof runOnFleet> {
  return runOnFleet({ env, cwd: fleet.dir }, `keys:list ${line}`.trim())
}

test('keys list exits with 0 if the running clusters have the same keys, and with 6 once they differ', async () => {
  expect((await run('payments')).exitCode).toBe(0)
  await fleet.fault('extra-key', '--region', US, '--user', 'CU:app_crypto')
  const { exitCode, stdout } = await run('payments --json')
  const [report]: FamilyKeys[] = JSON.parse(stdout).families
  expect(exitCode).toBe(6)
  expect(report?.keys.find(({ label }) => label === `made-in-${US}`)?.states).toEqual([
    'present',
    'missing',
  ])
})

test('keys list lists every family, and exits with 6 if one of them fails', async () => {
  const { exitCode, stdout } = await run('')
  expect(exitCode).toBe(6)
  expect(stdout).toMatch(/Found 2 keys of payments.*Couldn't list the keys of broken/s)
})

test('keys list exits with 3 if it has listed no cluster', async () => {
  await fleet.fault('failures', '--user', 'CU:app_crypto', '--count', '5')
  expect((await run(`payments --skip ${EU}`)).exitCode).toBe(3)
})

test('keys list exits with 2 for a family without a crypto user, and with 0 beside another', async () => {
  const ops = SETTINGS.slice(SETTINGS.indexOf('  payments:'), SETTINGS.indexOf('  broken:'))
    .replaceAll('/payments', '/ops')
    .replace('payments:', 'ops:')
    .replace('hsm-admin/ops', 'hsm-admin/payments')
    .replace('app_crypto', "'CO:alice'")
  await writeFile(env.LOCKSTEP_FILE, SETTINGS.replace(/ {2}broken:.*/s, ops))
  expect([(await run('ops')).exitCode, (await run('')).exitCode]).toEqual([2, 0])
})
