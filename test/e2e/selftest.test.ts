import { CloudHSMV2 } from '@aws-sdk/client-cloudhsm-v2'
import { afterAll, describe, expect, jest, test } from '@jest/globals'
import { AwsSecret } from '../../src/aws/secret.js'
import { TerminalIo } from '../../src/cli/terminal/terminal-io.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import { UTILITIES } from '../../src/core/model/utility.js'
import { HsmTestbed } from '../../src/selftest/hsm-testbed.js'
import { SecretTestbed } from '../../src/selftest/secret-testbed.js'
import { expectScreen } from '../assertions/screens.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { spawnProgram } from '../harness/lockstep.js'
import { accessTo, onHsmRequest } from '../harness/simulator.js'
import { expectReplay, parseReport } from '../selftest/replay.js'
import {
  BOTH,
  listSecrets,
  openSelftestWorkspace,
  SELFTEST,
  SOURCE_ONLY,
} from '../selftest/selftest-workspace.js'
import { startLockstepInTerminal } from './terminal.js'

afterAll(runUtilitiesInProcess())

const JOINING = ['joining', '--cluster', 'cluster-aaaaaaaaaaa']

describe.each(UTILITIES)('with %s', (utility) => {
  test('a selftest leaves nothing behind, and writes an anonymous report that replays', async () => {
    const workspace = await openSelftestWorkspace(utility)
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
    expect(text.slice(0, text.indexOf('\ndetails:')).split('\n').length).toBeLessThan(50)
    await expectReplay(parseReport(text))
  })

  test('a false assumption makes only the commands unsafe that rest on it', async () => {
    const workspace = await openSelftestWorkspace(utility, { acceptsSamePassword: false })
    const { exitCode, stdout } = await workspace.run(
      `${BOTH} --only same-password,failure-count,verify-user`,
    )
    expect(exitCode).toBe(6)
    expect(stdout).toMatch(/^rotate, repair.* not safe$/m)
    expect(stdout).toMatch(/^check +not proven$/m)
    expect(stdout).toMatch(
      utility === 'cmu' ? /^users verify +safe$/m : /^users verify +not proven$/m,
    )
    await workspace.expectNothingLeft()
    await expectReplay(parseReport(workspace.readReport()))
  })

  test('without a clone, only the tests that need one are skipped', async () => {
    const workspace = await openSelftestWorkspace(utility)
    const { exitCode, stdout } = await workspace.run(
      `${SOURCE_ONLY} --region us-east-1 --region eu-west-1`,
    )
    expect(exitCode).toBe(3)
    expect(stdout).toMatch(
      /Skipped certificate, .*failover, copy-user.*, because no second --cluster/,
    )
    expect(stdout).not.toMatch(/not safe|couldn't finish/)
    await workspace.expectNothingLeft()
  })

  test("a wrong admin's password costs one failed login, and proves nothing", async () => {
    const workspace = await openSelftestWorkspace(utility)
    const { exitCode, stdout } = await workspace.run(BOTH, 'TEST-wrong-1')
    expect(exitCode).toBe(3)
    expect(stdout).not.toMatch(/ safe$/m)
    const users = (await workspace.sim.state()).hsms.flatMap((hsm) => hsm.users)
    expect(Math.max(...users.map(({ failures }) => failures))).toBe(1)
  })

  test('a signal at every 29th request to an HSM leaves nothing behind', async () => {
    const workspace = await openSelftestWorkspace(utility)
    const only = utility === 'cmu' ? 'logged-in' : 'alternate'
    let canceled = 0
    for (let at = 1, requestsLeft = 0; requestsLeft <= 0; at += 29) {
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
  const workspace = await openSelftestWorkspace('cmu')
  using _ = jest.spyOn(SecretTestbed.prototype, 'promote').mockImplementation(async () => {
    process.emit('SIGTERM', 'SIGTERM')
  })
  expect((await workspace.run(`${BOTH} --only promotion`)).stdout).toContain('Canceled')
  await workspace.expectNothingLeft()
})

test("a clone that isn't named is never contacted", async () => {
  const workspace = await openSelftestWorkspace('cmu')
  await workspace.sim.fault('unreachable', '--region', 'eu-west-1')
  const { stdout } = await workspace.run(`${SOURCE_ONLY} --only check,rollback,copy-user --json`)
  const outcomes = JSON.parse(stdout).tests.map(({ outcome }: { outcome: string }) => outcome)
  expect(outcomes).toEqual([...Array(5).fill('passed'), 'skipped'])
})

test("a utility that lockstep doesn't understand ends the tests, and still gives a report", async () => {
  const workspace = await openSelftestWorkspace('cloudhsm-cli', { cliQuorumsNeedLogin: true })
  const { exitCode, stdout } = await workspace.run(BOTH)
  expect(exitCode).toBe(6)
  expectScreen('selftest-failed.txt', stdout)
  await expectReplay(parseReport(workspace.readReport()))
})

test("a secret that can't be deleted is named, and no further one is created", async () => {
  const workspace = await openSelftestWorkspace('cmu')
  await workspace.sim.fault('action-denied', '--action', 'DeleteSecret')
  const { exitCode, stdout } = await workspace.run(`${SOURCE_ONLY} --only read-lag`)
  const leftovers = await listSecrets(workspace.sim)
  expect(exitCode).toBe(6)
  expect(leftovers).toHaveLength(1)
  expect(stdout).toContain(`delete the secret ${leftovers[0]}`)
})

test('after a write without an answer, the screen says that a user may be left', async () => {
  const workspace = await openSelftestWorkspace('cmu')
  await workspace.sim.fault('drop', '--operation', 'create')
  const { exitCode, stdout } = await workspace.run(`${SOURCE_ONLY} --only admin`)
  expect(exitCode).toBe(6)
  expect(stdout).toContain('test users may be left')
  expect(stdout).not.toContain('not safe')
})

test("an HSM that is joining during the cleanup isn't called clean", async () => {
  const workspace = await openSelftestWorkspace('cloudhsm-cli')
  const { reset } = HsmTestbed.prototype
  using _ = jest.spyOn(HsmTestbed.prototype, 'reset').mockImplementation(async function (
    this: HsmTestbed,
  ) {
    await workspace.sim.fault(...JOINING)
    return reset.call(this)
  })
  const { exitCode, stdout } = await workspace.run(`${SOURCE_ONLY} --only admin`)
  await workspace.sim.fault(...JOINING, '--off')
  expect(JSON.stringify(await workspace.sim.state())).toContain('selftest_')
  expect(stdout).toContain('test users may be left')
  expect(exitCode).toBe(6)
})

test("AWS's silence doesn't make a command unsafe", async () => {
  const workspace = await openSelftestWorkspace('cmu')
  using _ = jest
    .spyOn(AwsSecret.prototype, 'requireWritable')
    .mockRejectedValue(new LockstepError('AWS_UNREACHABLE', 'no answer'))
  expect((await workspace.run(`${SOURCE_ONLY} --only empty-write,permissions`)).exitCode).toBe(3)
})

test('a report has no transcript if a mask would give the password away', async () => {
  const workspace = await openSelftestWorkspace('cmu')
  await workspace.run(`${SOURCE_ONLY} --only admin`, 'cloudhsm')
  expect(Object.keys(parseReport(workspace.readReport()))).toEqual([
    'simulated',
    'utility',
    'versions',
    'verdicts',
    'tests',
  ])
})

test('the plan warns of a cluster that lockstep.yaml has', async () => {
  const workspace = await openSelftestWorkspace('cmu')
  const payments = { source: 'us-east-1/cluster-aaaaaaaaaaa', users: ['app'], state: 'file:state' }
  workspace.writeSettings({ payments })
  const { stderr } = await workspace.run(`${BOTH} --only unlock,read-lag`)
  expectScreen(
    'selftest-plan.txt',
    stderr.replace(workspace.sim.dir, 'sim').replace(/selftest_\w{8}/, 'selftest_0123abcd'),
  )
})

test('a replay notices another answer, and another command', async () => {
  const workspace = await openSelftestWorkspace('cloudhsm-cli', {
    cliLineEditor: 'asks-cursor',
    cliLogNoise: 1,
  })
  await workspace.run(`${SOURCE_ONLY} --only admin`)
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
  const { sim, host, readReport } = await openSelftestWorkspace('cloudhsm-cli', {
    posesAsAws: true,
    cliConfigOption: false,
    cliDiscovery: false,
  })
  // Without --config, the utility needs the host's own file, and a person must keep that up to
  // date.
  const updateConfig = () =>
    runOnFleet(host(), `config:generate ${SOURCE_ONLY} --out cloudhsm-cli.cfg`)
  await updateConfig()
  const screen = startLockstepInTerminal(
    `${SELFTEST} ${SOURCE_ONLY} --only partial-login,lost-hsm`.split(' '),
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
  expect(parseReport(readReport()).findings.join()).toMatch(
    /Delete the HSM.*Remove the firewall rule/,
  )
  await expectReplay(parseReport(readReport()))
})

test.each([
  'us-east-1',
  'eu-west-1',
])('nobody is asked for a paid HSM if %s denies new secrets', async (region) => {
  const { sim, host } = await openSelftestWorkspace('cloudhsm-cli')
  await sim.fault('action-denied', '--action', 'CreateSecret', '--region', region)
  using ask = jest
    .spyOn(TerminalIo.prototype, 'askYesNo')
    .mockResolvedValueOnce(true)
    .mockResolvedValue(false)
  const { stdout } = await runOnFleet(host(), `${SELFTEST} ${BOTH} --only partial-login,read-lag`)
  expect(stdout).toContain('denied CreateSecret')
  expect(ask.mock.calls).toEqual([['Run the tests?']])
})

test("a test that can't finish says why before the last screen", async () => {
  const { sim, run } = await openSelftestWorkspace('cloudhsm-cli')
  await sim.fault('unreachable', '--region', 'eu-west-1')
  const { stderr } = await run(`${BOTH} --only connect`)
  expect(stderr).toMatch(/^\? connect couldn't finish: .*eu-west-1/m)
})

test('a person is asked to add an HSM in a zone in which the cluster has one', async () => {
  const { sim, host } = await openSelftestWorkspace('cloudhsm-cli', { posesAsAws: true })
  const aws = new CloudHSMV2(accessTo(sim, 'us-east-1'))
  const { ClusterId, Hsms = [] } = (await aws.describeClusters()).Clusters?.[0] ?? {}
  const { HsmId } = Hsms.find(({ AvailabilityZone }) => AvailabilityZone === 'us-east-1a') ?? {}
  await aws.deleteHsm({ ClusterId, HsmId })
  using _ = jest
    .spyOn(TerminalIo.prototype, 'askYesNo')
    .mockResolvedValueOnce(true)
    .mockResolvedValue(false)
  const { stderr } = await runOnFleet(host(), `${SELFTEST} ${SOURCE_ONLY} --only partial-login`)
  expect(stderr).toMatch(/--availability-zone us-east-1[bc]$/m)
})

test("another run's users are named, and not deleted", async () => {
  const { sim, run } = await openSelftestWorkspace('cmu')
  {
    using _ = jest.spyOn(HsmTestbed.prototype, 'deleteUsers').mockResolvedValue()
    await run(`${SOURCE_ONLY} --only admin`)
  }
  const { stdout } = await run(`${SOURCE_ONLY} --only admin`)
  const [left = 'no user'] = /selftest_\w+/.exec(JSON.stringify(await sim.state())) ?? []
  expect(stdout).toContain(`Another selftest has left CU:${left}`)
})

test("the simulator's manual steps work in a shell with another folder and PATH", async () => {
  const { host } = await openSelftestWorkspace('cloudhsm-cli')
  using write = jest.spyOn(TerminalIo.prototype, 'write')
  using _ = jest.spyOn(TerminalIo.prototype, 'askYesNo').mockImplementation(async () => {
    const [command = ''] = /.*lockstep-sim.*/.exec(String(write.mock.lastCall?.[1])) ?? []
    await spawnProgram('/bin/sh', ['-c', command], { cwd: '/', env: { PATH: '/nowhere' } }).ended
    return true
  })
  const result = await runOnFleet(host(), `${SELFTEST} ${SOURCE_ONLY} --only lost-hsm`)
  expect(result).toMatchObject({ exitCode: 0 })
})
