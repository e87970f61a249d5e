import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { isRunning } from '../../src/host/process-identity.js'
import { descendantsOf } from '../helpers/descendants.js'
import { ADMIN, ADMIN_PASSWORD, APP, DONE, failureOf, idsOf, NEW, startFleet } from './fleet.js'

/** The shell and the utility of the one open session. */
const sessionProcesses = () =>
  descendantsOf(process.pid).filter(({ cmdline }) => cmdline.includes('session.cfg'))

const until = async (isTrue: () => boolean | Promise<boolean>): Promise<void> => {
  while (!(await isTrue())) await new Promise((resolve) => setTimeout(resolve, 20))
}

test.each([
  ['cloudhsm-cli', ['SIGTERM', 'SIGINT', 'SIGHUP']],
  ['cmu', ['SIGTERM', 'SIGINT']],
] as const)('%s finishes a write although all of its processes get %j', async (utility, signals) => {
  const { a, openAsAdmin } = await startFleet(utility)
  const session = await openAsAdmin(a)
  const processes = sessionProcesses()
  expect(processes).toHaveLength(2)
  const beforeSend = async () => {
    for (const { pid } of processes) for (const signal of signals) process.kill(pid, signal)
  }
  expect(await session.setPassword(a, APP, NEW, { beforeSend })).toEqual(DONE)
})

test('a utility that is killed in a write fails as disconnected', async () => {
  const { sim, a, openAsAdmin, changed } = await startFleet('cloudhsm-cli')
  const session = await openAsAdmin(a)
  await sim.fault('die-after')
  const failure = failureOf(session.setPassword(a, APP, NEW, { beforeSend: async () => undefined }))
  await until(async () => (await changed()).length > 0)
  for (const { pid } of sessionProcesses().slice(-1)) process.kill(pid, 'SIGKILL')
  expect(await failure).toMatchObject({ kind: 'disconnected' })
})

test('cloudhsm-cli finishes a write after lockstep was killed, and then ends', async () => {
  const { sim, a, changed } = await startFleet('cloudhsm-cli')
  await sim.fault('slow', '--ms', '300')
  const module = (path: string) => JSON.stringify(new URL(`../../src/${path}.js`, import.meta.url))
  const script = `
    import { Secret } from ${module('common/secret')}
    import { openClient } from ${module('hsm/open-client')}
    import { descendantsOf } from ${module('../test/helpers/descendants')}
    const [target, admin, user] = ${JSON.stringify([a, ADMIN, APP])}
    const session = await (await openClient({ utility: 'cloudhsm-cli' })).open([target], new AbortController().signal)
    await session.login(target, admin, new Secret('${ADMIN_PASSWORD.reveal()}'), { beforeSend() {} })
    console.log(descendantsOf(process.pid).map(({ pid }) => pid).join())
    const beforeSend = () => void setTimeout(() => process.kill(process.pid, 'SIGKILL'), 100)
    await session.setPassword(target, user, new Secret('${NEW.reveal()}'), { beforeSend })`
  const env = { ...process.env, ...sim.env, TMPDIR: sim.dir }
  const killed = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '-e', script],
    { env },
  ).catch((error) => error)
  expect(killed.signal).toBe('SIGKILL')
  const pids = String(killed.stdout).split(',').map(Number)
  await until(() => !pids.some((pid) => isRunning(pid)))
  expect(await changed()).toEqual(idsOf(a))
})

test("a session's processes show no password, typed or from lockstep's environment", async () => {
  const { a, openAsAdmin } = await startFleet('cloudhsm-cli', {
    env: { CLOUDHSM_PIN: 'admin:TEST-pin' },
  })
  await openAsAdmin(a)
  expect(sessionProcesses()).toHaveLength(2)
  expect(JSON.stringify(sessionProcesses())).not.toMatch(/TEST-/)
})
