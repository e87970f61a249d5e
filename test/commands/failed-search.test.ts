// The commands that need no lockstep.yaml, while AWS throttles the Region of a clone.

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeEach, expect, test } from '@jest/globals'
import { expectScreen } from '../assertions/screens.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { fleetFixture, type RunningFleet, simulate } from '../harness/simulator.js'
import { A, EU, US } from '../world/layout.js'

const ENV = { AWS_MAX_ATTEMPTS: '1', LC_ALL: 'C.UTF-8', NEW: 'TEST-new-1', ADMIN: 'TEST-officer-1' }
const SET_PASSWORD =
  'users set-password --user app_crypto --password env:NEW --admin-password env:ADMIN --yes'
const ONLY_SOURCE = `--cluster ${US}/${A} --cluster ${US}/${A}`

let fleet: RunningFleet
beforeEach(async () => {
  fleet = await simulate(fleetFixture('first-rotation.yaml'))
  await fleet.fault('throttle', '--region', EU)
})
afterEach(() => fleet.stop())
afterAll(runUtilitiesInProcess())

test('config generate keeps a good file', async () => {
  const path = join(fleet.dir, 'merged.cfg')
  await fleet.fault('throttle', '--region', EU, '--off')
  await run('config generate --out merged.cfg')
  const good = await readFile(path, 'utf8')
  await fleet.fault('throttle', '--region', EU)
  const { exitCode, stderr } = await run('config generate --out merged.cfg')
  expect(exitCode).toBe(3)
  expect(await readFile(path, 'utf8')).toBe(good)
  expectScreen('search-failed.txt', stderr)
})

test('users set-password changes nothing, and its step ends with a reminder of the Region', async () => {
  const { exitCode, step } = await run(SET_PASSWORD)
  expect(exitCode).toBe(3)
  expect(await countChangedHsms()).toBe(0)
  expect(await run(`${step} --yes`)).toMatchObject({
    exitCode: 6,
    stdout: expect.stringContaining(EU),
  })
  expect(await countChangedHsms()).toBe(3)
})

test('init with one --cluster writes nothing, and its step names that cluster twice', async () => {
  const { exitCode, step } = await run(`init main --cluster ${A} --user app_crypto --yes`)
  expect(exitCode).toBe(3)
  expect(existsSync(join(fleet.dir, 'lockstep.yaml'))).toBe(false)
  expect(step).toBe(`init main ${ONLY_SOURCE} --user app_crypto`)
  expect((await run(`${step} --yes`)).exitCode).toBe(0)
})

test('a step that skips an HSM still leaves out the clones of a cluster that was named twice', async () => {
  await fleet.fault('unreachable', '--hsm', `${(await fleet.state()).hsms[0]?.hsmId}`)
  const { step } = await run(`${SET_PASSWORD} ${ONLY_SOURCE}`)
  await fleet.fault('throttle', '--region', EU, '--off')
  await run(`${step} --yes`)
  expect(await countChangedHsms()).toBe(2)
})

test('the step of an init without --user keeps a cluster that was named twice', async () => {
  expect((await run(`init main ${ONLY_SOURCE}`)).step).toBe(`users list ${ONLY_SOURCE}`)
})

/** Runs a command. `step` is the last command that its error has printed, without "lockstep". */
async function run(line: string) {
  const host = { cwd: fleet.dir, env: { ...fleet.env, ...ENV } }
  const result = await runOnFleet(host, line.replace(/^(users|config) /, '$1:'))
  return { ...result, step: result.stderr.match(/(?<=^ +lockstep ).*/gm)?.at(-1) }
}

async function countChangedHsms(): Promise<number> {
  const { hsms } = await fleet.check('CU:app_crypto', ENV.NEW)
  return hsms.filter(({ match }) => match).length
}
