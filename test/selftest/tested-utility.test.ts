import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { BOTH, openSelftestWorkspace, SELFTEST } from './selftest-workspace.js'

afterAll(runUtilitiesInProcess())

const TEST_FAMILY = {
  source: 'us-east-1/cluster-aaaaaaaaaaa',
  users: ['app'],
  state: 'secretsmanager:test',
}
const PRODUCTION = {
  source: 'us-east-1/cluster-ppppppppppp',
  users: ['app'],
  state: 'secretsmanager:prod',
}

test.each([
  TEST_FAMILY,
  PRODUCTION,
])('the selftest uses the utility of a family on $source', async (family) => {
  // By default, these hsm1.medium clusters would get CMU.
  const { run, cli, readReport } = await openHostWithoutUtility()
  expect((await run({ payments: { ...family, ...cli } })).exitCode).toBe(0)
  expect(readReport()).toContain('utility: cloudhsm-cli')
})

test('the family with the test clusters decides, and the plan names those that differ', async () => {
  const { run, cli } = await openHostWithoutUtility()
  const { exitCode, stderr } = await run({
    cards: { ...PRODUCTION, utility: 'cmu' },
    trial: { ...TEST_FAMILY, ...cli },
  })
  expect(exitCode).toBe(0)
  expect(stderr).toContain("The verdict won't hold for cards")
})

test('the selftest reads the client config of lockstep.yaml', async () => {
  const { run, cli, sim } = await openHostWithoutUtility()
  writeFileSync(join(sim.dir, 'broken.cfg'), '{')
  const { stderr } = await run({
    payments: { ...PRODUCTION, ...cli, 'client-config': 'broken.cfg' },
  })
  expect(stderr).toMatch(/broken\.cfg.*CLIENT_CONFIG_UNUSABLE/s)
})

test('a mistake in lockstep.yaml stops the selftest, which might otherwise judge another utility', async () => {
  const { run } = await openHostWithoutUtility()
  const { exitCode, stderr } = await run({ payments: { ...PRODUCTION, 'utility-pth': 'wrapper' } })
  expect(exitCode).toBe(2)
  expect(stderr).toContain('utility-pth')
})

test('a rehearsal uses no hook, receiver, password, state or secret of lockstep.yaml', async () => {
  const { run, cli, sim, expectNothingLeft } = await openHostWithoutUtility()
  const payments = {
    ...TEST_FAMILY,
    ...cli,
    // Neither secret exists, so any use of them would fail the rehearsal.
    secret: 'hsm/payments',
    'admin-password': 'command:touch used',
    'before-change': 'touch used',
    'after-change': 'touch used',
    notify: ['command:touch used'],
  }
  expect((await run({ payments }, 'logged-in')).exitCode).toBe(0)
  expect(existsSync(join(sim.dir, 'used'))).toBe(false)
  await expectNothingLeft()
})

test.each([
  ['busy --times 1', 'passed', 'known'],
  ['refuse --operation quorum', 'failed', 'known'],
  ['drop --operation quorum', 'inconclusive', 'nonsense'],
])("after the fault %s, the outcome of CMU's test connect is %s", async (fault, outcome, errorTexts) => {
  const { sim, lastOutcome } = await openSelftestWorkspace('cmu', { errorTexts })
  await sim.fault(...fault.split(' '))
  expect(await lastOutcome(`${BOTH} --only connect`)).toBe(outcome)
})

test("--only connect doesn't read the admin's password", async () => {
  const { run } = await openSelftestWorkspace('cmu')
  expect((await run(`${BOTH} --only connect`, '')).exitCode).toBe(0)
})

/** Opens a workspace whose environment names no utility, so that only lockstep.yaml can. */
async function openHostWithoutUtility() {
  const workspace = await openSelftestWorkspace('cmu')
  const { cwd, env } = workspace.host()
  const variables = Object.entries(env).filter(([name]) => !/^LOCKSTEP_(CMU|CLOUDHSM)/.test(name))
  return {
    ...workspace,
    cli: { utility: 'cloudhsm-cli', 'utility-path': workspace.sim.env['LOCKSTEP_CLOUDHSM_CLI'] },
    run(families: object, only = 'connect') {
      workspace.writeSettings(families)
      return runOnFleet(
        { cwd, env: Object.fromEntries(variables) },
        `${SELFTEST} --yes ${BOTH} --only ${only}`,
      )
    },
  }
}
