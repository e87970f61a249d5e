// Runs lockstep with the other values of the simulator's switches, where it must cope with them.
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CloudHSMV2 } from '@aws-sdk/client-cloudhsm-v2'
import { afterAll, expect, test } from '@jest/globals'
import { generateX25519Identity } from 'age-encryption'
import { parse } from 'yaml'
import { findUser, type HsmUser } from '../../src/core/model/hsm-user.js'
import { delay } from '../../src/simulator/core/network.js'
import type { Switches } from '../../src/simulator/core/switches.js'
import { run } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { accessTo, fleetFixture, simulate } from '../harness/simulator.js'
import {
  ADMIN,
  APP,
  DONE,
  failureOf,
  fastForward,
  idsOf,
  lastHsm,
  NEW,
  OLD,
  SEND,
  startFleet,
} from '../hsm/fleet.js'

type Behaviour = Partial<Switches>

afterAll(runUtilitiesInProcess())

for (const [utility, variant] of [
  ['cmu', {}],
  ['cloudhsm-cli', {}],
  [
    'cloudhsm-cli',
    {
      cliPromptStream: 'stdout',
      cliLineEditor: 'asks-cursor',
      cliTwoLoginsPrompt: 'default',
      cliSerialNumbers: 'equal',
      cliHsmInfoAsksHsms: true,
      cliWrongPasswordCounts: 'one-hsm',
      cliLogNoise: 1,
    },
  ],
  [
    'cloudhsm-cli',
    { cliPromptStream: 'stderr', cliLogNoise: 3, cliDiscovery: false, cliVersion: '5.15.0' },
  ],
] as const) {
  testWithSwitches(
    variant,
    `${utility} changes, creates and replicates users`,
    async (behaviour) => {
      const { a, b, open, openAsAdmin, changed } = await startFleet(utility, { behaviour })
      const admin = await openAsAdmin(a, b)
      expect(await admin.setPassword(a, APP, NEW, SEND)).toEqual(DONE)
      expect(await changed()).toEqual(idsOf(a))

      const added = { type: 'CU', name: 'added' } as const
      expect(await admin.createUser(a, added, NEW, SEND)).toEqual(DONE)
      expect(await admin.createUser(a, added, OLD, SEND)).toMatchObject({ kind: 'failed' })
      expect(findUser(await admin.listUsers(b), added)).toBeUndefined()
      expect(
        await admin.replicate(a, b, findUser(await admin.listUsers(a), added) as HsmUser, SEND),
      ).toEqual(DONE)
      expect(await changed('CU:added')).toEqual(idsOf(a, b))

      const user = await open([a])
      expect(await user.login(a, APP, NEW, SEND)).toEqual(DONE)
      expect(await admin.setPassword(a, APP, OLD, SEND)).toMatchObject({
        kind: 'refused',
        reason: 'user-logged-in',
      })
      await user.logout()
      expect(await admin.setPassword(a, APP, OLD, SEND)).toEqual(DONE)
    },
  )
}

for (const [utility, variant, fault, kind] of [
  ['cmu', { connectTimeoutMs: 5000 }, 'silent', 'disconnected'],
  ['cloudhsm-cli', { cliUnreachable: 'fail' }, 'unreachable', 'unreachable'],
  ['cloudhsm-cli', { cliTimeoutMs: 5000 }, 'silent', 'not-responding'],
] as const) {
  testWithSwitches(
    variant,
    `an HSM that is ${fault} gets ${utility} no session`,
    async (behaviour) => {
      const { sim, a, b, open } = await startFleet(utility, { behaviour })
      await sim.fault(fault, '--hsm', lastHsm(b))
      const failure = await fastForward(() => failureOf(open([a, b])))
      expect(failure).toMatchObject({ kind, where: { clusterId: b.clusterId } })
    },
  )
}

for (const utility of ['cmu', 'cloudhsm-cli'] as const) {
  testWithSwitches(
    { killedSessionMs: 60_000 },
    `a login of ${utility} outlasts a lost connection, but not a logout or a quit`,
    async (behaviour) => {
      const { sim, a, open, openAsAdmin } = await startFleet(utility, { behaviour })
      const admin = await openAsAdmin(a)
      const change = () => admin.setPassword(a, APP, OLD, SEND)
      for (const end of ['logout', 'close'] as const) {
        const user = await open([a])
        expect(await user.login(a, APP, OLD, SEND)).toEqual(DONE)
        await user[end]()
        expect(await change()).toEqual(DONE)
      }

      const user = await open([a])
      await user.login(a, APP, OLD, SEND)
      await sim.fault('drop', '--hsm', lastHsm(a), '--operation', 'logout')
      await fastForward(async () => {
        await Promise.allSettled([user.logout()])
        await user.close()
        expect(await change()).toMatchObject({ reason: 'user-logged-in' })
        await delay(60_000)
        expect(await change()).toEqual(DONE)
      })
    },
  )
}

testWithSwitches(
  { cliAnswersBeforeJoin: 2 },
  'HSMs that join late are waited for',
  async (behaviour) => {
    const { a, openAsAdmin, changed } = await startFleet('cloudhsm-cli', { behaviour })
    await (await openAsAdmin(a)).setPassword(a, APP, NEW, SEND)
    expect(await changed()).toEqual(idsOf(a))
  },
)

testWithSwitches(
  { tokenSeconds: 100, cliTokenNumbers: 'plain' },
  'the time that a quorum token has left is read',
  async (behaviour) => {
    const { a, openAsAdmin } = await startFleet('cloudhsm-cli', { behaviour })
    const { leftMs } = await (await openAsAdmin(a)).requestApproval(a, 'change', ADMIN)
    expect(leftMs).toBeLessThanOrEqual(100_000)
  },
)

testWithSwitches(
  { syncUserOfficers: 'same' },
  'a rotation sets the password where syncUser fails between two admins',
  async (behaviour) => {
    const admin = { admin: 'second_officer', 'admin-password': 'command:echo TEST-officer-2' }
    const destinations = [{ cluster: 'eu-west-1/cluster-bbbbbbbbbbb', ...admin }]
    await using host = await openHost('cmu-two-regions.yaml', behaviour, {
      utility: 'cmu',
      destinations,
    })
    expect((await host.rotate()).exitCode).toBe(0)
    expect(await host.changed()).toEqual([true, true, true, true, true])
    const { hsms } = await host.sim.state({ counters: true })
    expect(hsms.slice(3).map(({ operations }) => operations?.change)).toEqual([1, 1])
  },
)

testWithSwitches(
  { provisionMs: 3_600_000, startingClusterState: 'UPDATE_IN_PROGRESS' },
  'a rotation changes nothing while a cold cluster is being started',
  async (behaviour) => {
    const ClusterId = 'cluster-ccccccccccc'
    await using host = await openHost('drill.yaml', behaviour, {
      cold: [`ap-southeast-2/${ClusterId}`],
    })
    const aws = new CloudHSMV2(accessTo(host.sim, 'ap-southeast-2'))
    await aws.createHsm({ ClusterId, AvailabilityZone: 'ap-southeast-2a' })
    const { exitCode, stderr } = await host.rotate()
    expect(stderr).toContain('is CREATE_IN_PROGRESS')
    expect(exitCode).toBe(3)
    expect(await host.changed()).not.toContain(true)
  },
)

testWithSwitches(
  { cliQuorumsNeedLogin: true },
  'doctor quotes the utility, and blames no connection',
  async (behaviour) => {
    await using host = await openHost('two-regions.yaml', behaviour, {})
    const { exitCode, stdout } = await host.doctor()
    expect(stdout).toMatch(/unexpected output.*must be logged in/s)
    expect(exitCode).toBe(6)
  },
)

testWithSwitches(
  { posesAsAws: true },
  "a real state isn't kept in the folder of a simulated one",
  async (behaviour) => {
    const stateKey = `command:echo ${await generateX25519Identity()}`
    await using host = await openHost('drill.yaml', behaviour, {
      state: 'file:state',
      'state-key': stateKey,
    })
    expect((await host.rotate()).exitCode).toBe(0)
    expect(await readdir(join(host.sim.dir, 'state'))).not.toContain('simulated')
  },
)

testWithSwitches(
  { cliCopyKeepsReference: false },
  'keys sync recognizes its copies, and a second sync makes no more',
  async (behaviour) => {
    await using host = await openHostWithMissingKey(behaviour)
    for (const line of ['keys:sync -y', 'keys:sync -y --from eu-west-1', 'keys:sync -y'])
      expect((await host.run(line)).exitCode).toBe(0)
    const copies = host.sim
      .keys()
      .map((keys) => keys.filter(({ attributes }) => attributes['label'] === 'new'))
    expect(copies.map(({ length }) => length)).toEqual([1, 1, 1, 1, 1])
  },
)

testWithSwitches(
  { cliCopyKeepsShares: false },
  'keys sync notices the lost share, and a second sync repairs it',
  async (behaviour) => {
    await using host = await openHostWithMissingKey(behaviour)
    const exitCodes = []
    for (const line of ['keys:sync -y', 'keys:sync -y', 'check'])
      exitCodes.push((await host.run(line)).exitCode)
    expect(exitCodes).toEqual([6, 0, 0])
  },
)

/** Declares a test that gets these switches. */
function testWithSwitches(
  behaviour: Behaviour,
  fact: string,
  body: (behaviour: Behaviour) => Promise<void>,
): void {
  test(`with ${JSON.stringify(behaviour)}, ${fact}`, () => body(behaviour))
}

/**
 * Opens a host whose applications have switched to app_b. Only the source has a key that app_a
 * shares with app_b.
 */
async function openHostWithMissingKey(behaviour: Behaviour) {
  const key = { label: 'new', type: 'aes', owner: 'app_a', sharedWith: ['app_b'] }
  const settings = { users: ['app_a', 'app_b'], alternate: true, secret: 'hsm/payments' }
  const host = await openHost('alternate.yaml', behaviour, settings, [key])
  expect((await host.rotate()).exitCode).toBe(0)
  return host
}

/**
 * Starts a sample fleet, and points this process at it. `settings` are keys of its family, and only
 * the source has `sourceKeys`.
 */
async function openHost(
  sample: string,
  behaviour: Behaviour,
  settings: object,
  sourceKeys: object[] = [],
) {
  const fleet = parse(await readFile(fleetFixture(sample), 'utf8'))
  fleet.families[0].clusters[0].keys = sourceKeys
  const sim = await simulate({ ...fleet, behaviour })
  const payments = {
    source: 'us-east-1/cluster-aaaaaaaaaaa',
    destinations: ['eu-west-1/cluster-bbbbbbbbbbb'],
    users: ['app_crypto'],
    'admin-password': 'secretsmanager:hsm-admin/payments',
    state: 'secretsmanager:lockstep/payments',
    secret: 'hsm/payments/{user}',
    ...settings,
  }
  const file = join(sim.dir, 'lockstep.yaml')
  await writeFile(file, JSON.stringify({ families: { payments } }))
  Object.assign(process.env, sim.env, { NEW: NEW.reveal() })
  return {
    sim,
    run: (line: string) => run(`${line} --file`, file),
    doctor: () => run('doctor --file', file),
    rotate: () => run('rotate:start -y --new-password env:NEW --file', file),
    changed: async () =>
      (await sim.check('CU:app_crypto', NEW.reveal())).hsms.map(({ match }) => match),
    [Symbol.asyncDispose]: sim.stop,
  }
}
