import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ListSecretsCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { afterAll, describe, expect, jest, test } from '@jest/globals'
import { AwsSecret } from '../../src/aws/secret.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import { UTILITIES, type UtilityName } from '../../src/core/model/utility.js'
import { HsmTestbed } from '../../src/selftest/hsm-testbed.js'
import { SecretTestbed } from '../../src/selftest/secret-testbed.js'
import { expectScreen } from '../assertions/screens.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { accessTo, onHsmRequest, type RunningFleet } from '../harness/simulator.js'
import { TEST_ALL } from '../harness/test-all.js'
import { ADMIN_PASSWORD, startFleet } from '../hsm/fleet.js'
import { expectReplay, parseReport } from '../selftest/replay.js'
import { startLockstepInTerminal } from './terminal.js'

afterAll(runUtilitiesInProcess())

const SOURCE = '--cluster us-east-1/cluster-aaaaaaaaaaa'
const BOTH = `${SOURCE} --cluster eu-west-1/cluster-bbbbbbbbbbb`
const JOINING = ['joining', '--cluster', 'cluster-aaaaaaaaaaa']
const SELFTEST = 'selftest --admin-password env:ADMIN --out report.txt'

describe.each(UTILITIES)('with %s', (utility) => {
  test('a selftest leaves nothing behind, and writes an anonymous report that replays', async () => {
    const workspace = await openWorkspace(utility)
    const { exitCode, stdout } = await workspace.run(BOTH)
    // Two of CloudHSM CLI's tests need a person.
    expect(exitCode).toBe(utility === 'cmu' ? 0 : 3)
    expectScreen(`selftest-${utility}.txt`, stdout)
    await workspace.expectNothingLeft()

    const text = workspace.readReport()
    const identifiers = (await workspace.sim.state()).hsms.flatMap((hsm) => [
      hsm.hsmId,
      hsm.clusterId,
      hsm.eniIp,
    ])
    for (const word of [...identifiers, workspace.sim.dir, 'TEST-', 'SIM-', 'arn:'])
      expect(text).not.toContain(word)
    expect(parseReport(text).names).toEqual(['admin', 'app_user', 'app'])
    await expectReplay(parseReport(text))
  })

  test('a false assumption makes only the commands unsafe that rest on it', async () => {
    const workspace = await openWorkspace(utility, { acceptsSamePassword: false })
    const { exitCode, stdout } = await workspace.run(
      `${BOTH} --only same-password,failure-count,copy-user,unlock`,
    )
    expect(exitCode).toBe(6)
    expect(stdout).toMatch(/^rotate, repair.* not safe$/m)
    expect(stdout).toMatch(/^check +not proven$/m)
    expect(stdout).toMatch(utility === 'cmu' ? /^users verify +safe$/m : /^users sync +safe$/m)
    await workspace.expectNothingLeft()
    await expectReplay(parseReport(workspace.readReport()))
  })

  test('without a clone, only the tests that copy are skipped', async () => {
    const workspace = await openWorkspace(utility)
    const { exitCode, stdout } = await workspace.run(
      `${SOURCE} --region us-east-1 --region eu-west-1`,
    )
    expect(exitCode).toBe(3)
    expect(stdout).toMatch(
      /Skipped copy-user, certificate(, copy-\w+)*, because no second --cluster/,
    )
    await workspace.expectNothingLeft()
  })

  test("a wrong admin's password costs one failed login, and proves nothing", async () => {
    const workspace = await openWorkspace(utility)
    const { exitCode, stdout } = await workspace.run(BOTH, 'TEST-wrong-1')
    expect(exitCode).toBe(3)
    expect(stdout).not.toMatch(/ safe$/m)
    const users = (await workspace.sim.state()).hsms.flatMap((hsm) => hsm.users)
    expect(Math.max(...users.map(({ failures }) => failures))).toBe(1)
  })

  test('a signal at any request to an HSM leaves nothing behind', async () => {
    const workspace = await openWorkspace(utility)
    const only = utility === 'cmu' ? 'copy-user' : 'copy-shares'
    let canceled = 0
    for (let at = 1, requestsLeft = 0; requestsLeft <= 0; at += TEST_ALL ? 7 : 37) {
      requestsLeft = at
      using _ = onHsmRequest(
        () => void (--requestsLeft === 0 && process.emit('SIGTERM', 'SIGTERM')),
      )
      const { stdout } = await workspace.run(`${BOTH} --only ${only}`)
      if (stdout.includes('Canceled')) canceled += 1
      expect(stdout).not.toContain('not safe')
      await workspace.expectNothingLeft()
    }
    expect(canceled).toBeGreaterThan(1)
  })
})

test('a signal while a secret has a replica leaves neither', async () => {
  const workspace = await openWorkspace('cmu')
  using _ = jest.spyOn(SecretTestbed.prototype, 'promote').mockImplementation(async () => {
    process.emit('SIGTERM', 'SIGTERM')
  })
  expect((await workspace.run(`${BOTH} --only promotion`)).stdout).toContain('Canceled')
  await workspace.expectNothingLeft()
})

test("a clone that isn't named is never contacted", async () => {
  const workspace = await openWorkspace('cmu')
  await workspace.sim.fault('unreachable', '--region', 'eu-west-1')
  const { stdout } = await workspace.run(`${SOURCE} --only copy-user --json`)
  const outcomes = JSON.parse(stdout).tests.map(({ outcome }: { outcome: string }) => outcome)
  expect(outcomes).toEqual(['passed', 'passed', 'skipped'])
})

test('a syncUser that copies no password makes users sync unsafe', async () => {
  const workspace = await openWorkspace('cmu', { syncUserExisting: 'ignore' })
  expect((await workspace.run(`${BOTH} --only copy-user`)).stdout).toMatch(
    /^users sync +not safe$/m,
  )
})

test("a utility that lockstep doesn't understand ends the tests, and still gives a report", async () => {
  const workspace = await openWorkspace('cloudhsm-cli', { cliQuorumsNeedLogin: true })
  const { exitCode, stdout } = await workspace.run(BOTH)
  expect(exitCode).toBe(6)
  expectScreen('selftest-failed.txt', stdout)
  await expectReplay(parseReport(workspace.readReport()))
})

test("a secret that can't be deleted is named, and no further one is created", async () => {
  const workspace = await openWorkspace('cmu')
  await workspace.sim.fault('action-denied', '--action', 'DeleteSecret')
  const { exitCode, stdout } = await workspace.run(`${BOTH} --only read-lag`)
  const leftovers = await listSecrets(workspace.sim)
  expect(exitCode).toBe(6)
  expect(leftovers).toHaveLength(1)
  expect(stdout).toContain(`delete the secret ${leftovers[0]}`)
})

test('after a write without an answer, the screen says that a user may be left', async () => {
  const workspace = await openWorkspace('cmu')
  await workspace.sim.fault('drop', '--operation', 'create')
  const { exitCode, stdout } = await workspace.run(`${SOURCE} --only admin`)
  expect(exitCode).toBe(6)
  expect(stdout).toContain('test users may be left')
  expect(stdout).not.toContain('not safe')
})

test("an HSM that is joining during the cleanup isn't called clean", async () => {
  const workspace = await openWorkspace('cloudhsm-cli')
  const { reset } = HsmTestbed.prototype
  using _ = jest.spyOn(HsmTestbed.prototype, 'reset').mockImplementation(async function (
    this: HsmTestbed,
  ) {
    await workspace.sim.fault(...JOINING)
    return reset.call(this)
  })
  const { exitCode, stdout } = await workspace.run(`${SOURCE} --only admin`)
  await workspace.sim.fault(...JOINING, '--off')
  expect(JSON.stringify(await workspace.sim.state())).toContain('selftest_')
  expect(stdout).toContain('test users may be left')
  expect(exitCode).toBe(6)
})

test("AWS's silence doesn't make a command unsafe", async () => {
  const workspace = await openWorkspace('cmu')
  using _ = jest
    .spyOn(AwsSecret.prototype, 'requireWritable')
    .mockRejectedValue(new LockstepError('AWS_UNREACHABLE', 'no answer'))
  expect((await workspace.run(`${SOURCE} --only empty-write,permissions`)).exitCode).toBe(3)
})

test('a report has no transcript if a mask would give the password away', async () => {
  const workspace = await openWorkspace('cmu')
  await workspace.run(`${SOURCE} --only admin`, 'cloudhsm')
  expect(Object.keys(parseReport(workspace.readReport()))).toEqual([
    'simulated',
    'utility',
    'versions',
    'tests',
  ])
})

test('the plan warns of a cluster that lockstep.yaml has', async () => {
  const workspace = await openWorkspace('cmu')
  const payments = { source: 'us-east-1/cluster-aaaaaaaaaaa', users: ['app'], state: 'file:state' }
  writeFileSync(
    join(workspace.sim.dir, 'lockstep.yaml'),
    JSON.stringify({ families: { payments } }),
    {
      mode: 0o600,
    },
  )
  const { stderr } = await workspace.run(`${BOTH} --only connect,empty-secret`)
  expectScreen('selftest-plan.txt', stderr.replace(/selftest_\w{8}/, 'selftest_0123abcd'))
})

test('a replay notices another answer, and another command', async () => {
  const workspace = await openWorkspace('cloudhsm-cli', {
    cliLineEditor: 'asks-cursor',
    cliLogNoise: 1,
  })
  await workspace.run(`${SOURCE} --only admin`)
  const text = workspace.readReport()
  await expectReplay(parseReport(text))
  for (const [from, to] of [
    ['"users"', '"people"'],
    ['typed: login', 'typed: enter'],
  ] as const)
    await expect(expectReplay(parseReport(text.replaceAll(from, to)))).rejects.toThrow(
      'the replay gave',
    )
})

test('a person is asked for the manual steps, and after Ctrl-C is told how to undo them', async () => {
  const { sim, host, readReport } = await openWorkspace('cloudhsm-cli', {
    posesAsAws: true,
    cliConfigOption: false,
  })
  // Without --config, the utility needs the host's own file, and a person must keep that up to
  // date.
  const updateConfig = () => runOnFleet(host(), `config:generate ${SOURCE} --out cloudhsm-cli.cfg`)
  await updateConfig()
  const screen = startLockstepInTerminal(
    `${SELFTEST} ${SOURCE} --only partial-login,lost-hsm`.split(' '),
    host(),
  )
  await screen.until(/Run the tests\? \(y\/N\)/)
  screen.type('y\r')
  await screen.until(/create-hsm.*\(y\/N\)/s)
  await sim.fault(...JOINING)
  screen.type('y\r')
  await screen.until(/is ACTIVE.*\(y\/N\)/s)
  await sim.fault(...JOINING, '--off')
  screen.type('y\r')
  await screen.until(/config generate.*\(y\/N\)/s)
  await updateConfig()
  screen.type('y\r')
  await screen.until(/iptables -I.*\(y\/N\)/s)
  screen.type('\x03')

  expect(await screen.ended).toBe(3)
  expect(screen.text()).toMatch(
    /Canceled after 3 of 4 tests passed.*delete-hsm.*iptables -D.*read report.txt/s,
  )
  expect(JSON.stringify(await sim.state())).not.toContain('selftest_')
  await expectReplay(parseReport(readReport()))
})

/** Starts a simulator with these switches, and returns helpers that run a selftest on it. */
async function openWorkspace(utility: UtilityName, behaviour = {}) {
  const { sim } = await startFleet(utility, { behaviour })
  async function readAll() {
    const users = (await sim.state()).hsms.map((hsm) => hsm.users)
    return { users, keys: sim.keys(), secrets: await listSecrets(sim) }
  }
  function host(password = ADMIN_PASSWORD.reveal()) {
    const LOCKSTEP_CLOUDHSM_CLI_CONFIG = join(sim.dir, 'cloudhsm-cli.cfg')
    return {
      cwd: sim.dir,
      env: { ...sim.env, LOCKSTEP_CLOUDHSM_CLI_CONFIG, HOME: sim.dir, ADMIN: password },
    }
  }
  const before = await readAll()
  return {
    sim,
    host,
    run: (flags: string, password?: string) =>
      runOnFleet(host(password), `${SELFTEST} --yes ${flags}`),
    readReport: () => readFileSync(join(sim.dir, 'report.txt'), 'utf8'),
    expectNothingLeft: async () => expect(await readAll()).toEqual(before),
  }
}

async function listSecrets(sim: RunningFleet): Promise<unknown[]> {
  const names = []
  for (const region of ['us-east-1', 'eu-west-1']) {
    const client = new SecretsManagerClient(accessTo(sim, region))
    const { SecretList = [] } = await client.send(new ListSecretsCommand())
    names.push(...SecretList.map(({ Name }) => Name))
  }
  return names
}
