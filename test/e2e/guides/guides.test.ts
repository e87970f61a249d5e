// One family lives through every task of "Change a family" and "A password has leaked". The edits
// and commands come from the pages. What a page asks for in words, such as moving an application,
// is done here.

import { afterAll, expect, jest } from '@jest/globals'
import { generateX25519Identity } from 'age-encryption'
import { runUtilitiesInProcess } from '../../harness/in-process-utilities.js'
import { testWith } from '../../harness/installed.js'
import { AP, EU, US } from '../../world/layout.js'
import { Team, type TeamApplication } from './team.js'

const SOURCE = 'cluster-aaaaaaaaaaa'
const STANDBY = 'cluster-bbbbbbbbbbb'
const COLD = 'cluster-ccccccccccc'
const FIRST_PASSWORDS = {
  admin: 'TEST-officer-1',
  app: 'TEST-old-1',
  batch: 'TEST-old-2',
  alice: 'TEST-alice-1',
}
const ALICE_ANSWERS = [[/alice|again/, 'TEST-alice-2']] as const
const HSM1_TASK = 'Add a clone to a family on hsm1.medium'

const signer = { secret: 'hsm/payments/app_crypto', keys: ['signing'] }
const inUs: TeamApplication = { ...signer, region: US, clusterId: SOURCE }
const inEu: TeamApplication = { ...signer, region: EU, clusterId: STANDBY }
const batch: TeamApplication = { ...inEu, secret: 'hsm/payments/app_batch', keys: ['reports'] }
let coldClusterId = COLD

/** The tasks in an order in which each finds the file that its example edits. */
const TASKS = [
  moveStatesOutOfFiles,
  addUser,
  replaceLeakedPassword,
  removeUser,
  addSecondFamily,
  addAndRetireRegion,
  addColdRegion,
  swapMainRegion,
  replaceRunningCluster,
  replaceLostCluster,
  renameFamily,
  renameSecret,
  moveStates,
  lockOutFormerAdmin,
  replaceLeakedAdminPassword,
  updateColdCluster,
  alternateAndReplaceLeakedPasswords,
  endAlternating,
  replaceColdCluster,
  warmColdStandby,
  outliveLostRegion,
  stopUsingLockstep,
]

// The test starts about a hundred programs.
jest.setTimeout(1_800_000)
afterAll(runUtilitiesInProcess())

testWith(['aws', 'age'], 'applications work after every task of the two guides', async () => {
  await using team = await Team.open(describeFleet())
  team.applications.add(inUs).add(inEu)
  await team.follow('Before you edit')
  for (const task of TASKS) {
    try {
      await task(team)
      await expectReady(team)
    } catch (cause) {
      throw new Error(`${task.name} has failed`, { cause })
    }
  }
  expect([...team.unusedBlocks].filter(({ heading }) => heading !== HSM1_TASK)).toEqual([])
})

testWith('aws', 'a family on hsm1.medium gets a clone of the newer type', async () => {
  await using team = await Team.open(describeFleet('hsm1.medium'))
  await team.follow('Before you edit')
  await team.run('init payments --yes')
  await team.run('rotate:start --yes')
  await team.follow(HSM1_TASK)
  const region = 'us-west-2'
  const clusterId = await team.createClone(SOURCE, region, 'cluster-ggggggggggg')
  await team.run('rotate:start --yes')
  await team.follow('Add a Region', { passwords: [[/admin|again/, FIRST_PASSWORDS.admin]] })
  team.applications.add({ secret: signer.secret, keys: ['signing'], region, clusterId })
  await expectReady(team)
})

async function moveStatesOutOfFiles(team: Team): Promise<void> {
  const heading = 'Move a state from files to Secrets Manager'
  await team.revert(heading)
  await team.write('identity.txt', await generateX25519Identity())
  // On the simulator, lockstep keeps its files in a subfolder.
  await team.shell('for name in state admin-state; do mkdir $name; ln -s . $name/simulated; done')
  await team.run('rotate:start --yes')
  await team.run('rotate:admin --yes')
  await team.run('check')
  await expectSameHistory(team, () => team.follow(heading))
  // Only a memory from a folder has used none of a secret's versions.
  expect(await readKeyMemory(team, 'lockstep/payments')).toContain('"writesUsedUntil":"1970')
}

async function addUser(team: Team): Promise<void> {
  const passwords = [[/app_batch/, FIRST_PASSWORDS.batch]] as const
  expect(await team.recordStops(() => team.follow('Add a user', { passwords }))).toEqual([])
  team.applications.add(batch)
}

async function replaceLeakedPassword(team: Team): Promise<void> {
  const { password } = await team.readLogin(inUs)
  await team.follow("A user's password")
  expect(await findAcceptingHsms(team, 'CU:app_crypto', password)).toEqual([])
}

async function removeUser(team: Team): Promise<void> {
  await team.follow('Remove a user')
  await expectReady(team)
  await team.run('rotate:start --yes')
}

async function addSecondFamily(team: Team): Promise<void> {
  const heading = 'If your `secret` has no `{user}`'
  const { password } = await team.readLogin(batch)
  await team.shell('cp stop-signer stop-batch; cp restart-signer restart-batch')
  await team.follow(heading, { passwords: [[/app_batch/, password]] })
  batch.secret = 'hsm/batch'
  await team.run('rotate:start batch --yes')
  await expectReady(team)
  await team.revert(heading)
}

async function addAndRetireRegion(team: Team): Promise<void> {
  const region = 'us-west-2'
  const clusterId = await team.createClone(SOURCE, region, 'cluster-ggggggggggg')
  // The clone misses a password and a key.
  await team.run('rotate:start --yes')
  await createKeyEverywhere(team)
  expect(await team.recordStops(() => team.follow('Add a Region'))).toEqual([region])
  const added = { ...inUs, region, clusterId }
  team.applications.add(added)
  await expectReady(team)

  await team.createKey(added)
  team.applications.delete(added)
  await team.follow('Retire a Region')
  await team.deleteCluster(region, clusterId)
}

async function addColdRegion(team: Team): Promise<void> {
  await team.fleet.fault('backed-up', '--cluster', SOURCE, '--copy-to', 'eu-north-1')
  expect(await team.recordStops(() => team.follow('Add a cold Region'))).toEqual(['eu-north-1'])
  const { password } = await team.readLogin({ ...inUs, region: 'eu-north-1' })
  expect(await findAcceptingHsms(team, 'CU:app_crypto', password)).toHaveLength(4)
  await expectReady(team)
  await team.revert('Add a cold Region')
}

async function swapMainRegion(team: Team): Promise<void> {
  await team.createKey(inUs)
  await team.follow('Swap the main Region')
  await expectReady(team)
  expect(await team.recordStops(() => team.run('rotate:start --yes'))).toEqual([EU, US, AP])
  await team.revert('Swap the main Region')
}

async function replaceRunningCluster(team: Team): Promise<void> {
  const clusterId = await team.createClone(STANDBY, US, 'cluster-eeeeeeeeeee')
  await team.createKey(inUs)
  await team.follow('Replace a running cluster', { blocks: [0, 1, 2] })
  await team.createKey(inUs)
  await team.follow('Replace a running cluster', { blocks: [3] })
  const straggler = { ...inUs }
  inUs.clusterId = clusterId
  await expectReady(team)

  await team.createKey(straggler)
  await team.createKey(inUs)
  await team.follow('Replace a running cluster', { blocks: [4, 5] })
  await team.deleteCluster(US, SOURCE)
  team.substitutions.set(SOURCE, clusterId)
}

async function replaceLostCluster(team: Team): Promise<void> {
  const clusterId = await team.createClone(STANDBY, US, 'cluster-fffffffffff')
  await team.run('rotate:start --yes')
  await team.deleteCluster(US, inUs.clusterId)
  await team.createKey(inEu)
  await team.follow('Replace a cluster that is gone')
  inUs.clusterId = clusterId
  team.substitutions.set(SOURCE, clusterId)
}

async function renameFamily(team: Team): Promise<void> {
  await expectSameHistory(team, () => team.follow('Rename a family'))
  await team.run('rotate:start checkout --yes')
  await expectReady(team)
  await team.revert('Rename a family')
}

async function renameSecret(team: Team): Promise<void> {
  const stops = await team.recordStops(() => team.follow('Rename the secret', { blocks: [0, 1] }))
  expect(stops).toEqual([])
  expect(await team.run('check', 6)).toContain(inUs.secret)
  for (const application of [inUs, inEu]) {
    application.secret = 'hsm/checkout/app_crypto'
    await team.expectApplicationsToWork()
  }
  await team.follow('Rename the secret', { blocks: [2] })
  team.substitutions.set('hsm/payments/', 'hsm/checkout/')
}

async function moveStates(team: Team): Promise<void> {
  await team.run('check')
  const memory = await readKeyMemory(team, 'lockstep/payments')
  await expectSameHistory(team, async () => {
    // The reader must see an earlier rotation, since a check is ready even with an empty state.
    expect(await team.follow('Move a state')).toContain('INC-1234')
  })
  expect(await readKeyMemory(team, 'lockstep/checkout')).toBe(memory)
}

async function readKeyMemory(team: Team, secret: string): Promise<string> {
  const text = await team.shell(
    `aws secretsmanager get-secret-value --region ${US} --secret-id ${secret} --version-stage LOCKSTEP_KEYS --query SecretString --output text`,
  )
  return text.trim()
}

async function lockOutFormerAdmin(team: Team): Promise<void> {
  await team.follow('An admin leaves', { passwords: ALICE_ANSWERS })
  expect(await findAcceptingHsms(team, 'CO:alice', FIRST_PASSWORDS.alice)).toEqual([])
}

async function replaceLeakedAdminPassword(team: Team): Promise<void> {
  await team.run('password:get --admin --to file:leaked')
  const password = (await team.read('leaked')).trim()
  expect(await findAcceptingHsms(team, 'CO:admin', password)).not.toEqual([])
  await team.follow("The admin's password")
  expect(await findAcceptingHsms(team, 'CO:admin', password)).toEqual([])
}

async function updateColdCluster(team: Team): Promise<void> {
  expect(await team.run('check')).toMatch(/has missed.*INC-1234.*HR-55/s)
  await team.follow('Cold clusters', { blocks: [0, 1, 2, 3], passwords: ALICE_ANSWERS })
  await stopColdCluster(team)
  expect(await team.run('check')).not.toContain('out of date')
  await team.fleet.fault('added', '--cluster', coldClusterId)
  expect(await findAcceptingHsms(team, 'CO:admin', FIRST_PASSWORDS.admin)).toEqual([])
  expect(await findAcceptingHsms(team, 'CU:app_crypto', FIRST_PASSWORDS.app)).toEqual([])
  expect(await findAcceptingHsms(team, 'CO:alice', FIRST_PASSWORDS.alice)).toEqual([])
  await expectStandbyToWork(team)
  await stopColdCluster(team)
  expect(await team.follow('Afterward')).toMatch(/admin.*INC-1234/)
}

async function alternateAndReplaceLeakedPasswords(team: Team): Promise<void> {
  const first = await team.readLogin(inUs)
  expect(await team.recordStops(() => team.follow('Begin alternating'))).toEqual([])
  const second = await team.readLogin(inUs)
  expect(second.username).toBe('app_crypto_b')
  await expectReady(team)

  expect(await team.recordStops(() => team.follow("An alternating user's password"))).toEqual([])
  await team.follow('Cold clusters', { blocks: [0, 3] })
  for (const { username, password } of [first, second])
    expect(await findAcceptingHsms(team, `CU:${username}`, password)).toEqual([])
  await stopColdCluster(team)
}

async function endAlternating(team: Team): Promise<void> {
  // This key belongs to the user that is about to leave the family.
  await createKeyEverywhere(team)
  expect(await team.follow('End alternating', { blocks: [0] })).toMatch(
    /ACTIVE USER\n.* app_crypto_b/,
  )
  await team.follow('End alternating', { blocks: [1, 2] })
  await expectReady(team)
  await team.run('rotate:start --yes')
}

async function replaceColdCluster(team: Team): Promise<void> {
  const clusterId = await team.createClone(STANDBY, AP, 'cluster-hhhhhhhhhhh', { isCold: true })
  await team.follow('Replace a cold cluster')
  await team.deleteCluster(AP, COLD)
  team.substitutions.set(COLD, clusterId)
  coldClusterId = clusterId
  await expectReady(team)

  // A drill shows that it works, although it has missed both kinds of rotation.
  await team.run('rotate:admin --yes')
  await team.run('rotate:start --yes')
  await team.run(`dr:failover --yes --lost ${US} --start ${AP}`)
  await expectStandbyToWork(team)
  await team.run('dr:failback --yes')
  await stopColdCluster(team)
}

async function warmColdStandby(team: Team): Promise<void> {
  const heading = 'Make a cold standby warm'
  // The standby misses a password and a key.
  await team.run('rotate:start --yes')
  await createKeyEverywhere(team)
  await team.follow('Create a clone', { blocks: [1], env: { REGION: AP, CLUSTER: coldClusterId } })
  expect(await team.recordStops(() => team.follow(heading))).toEqual([AP])
  await expectStandbyToWork(team)
  await expectReady(team)
  await team.revert(heading)
  await stopColdCluster(team)
}

async function outliveLostRegion(team: Team): Promise<void> {
  await team.fleet.fault('region-lost', '--region', US, '--fast')
  team.applications.delete(inUs)
  await team.run(`dr:failover --yes --lost ${US}`)
  const region = 'ca-central-1'
  const clusterId = await team.createClone(STANDBY, region, 'cluster-ddddddddddd')
  await team.createKey(inEu)
  const stops = await team.recordStops(() => team.follow('Add a standby during a long outage'))
  expect(stops).not.toContain(EU)
  team.applications.add({ ...inEu, region, clusterId })
  await team.expectApplicationsToWork()

  expect(await team.recordStops(() => team.follow('Give up a lost Region'))).toEqual([])
  expect(await team.run('history')).toContain(`gave up ${US}`)
}

async function stopUsingLockstep(team: Team): Promise<void> {
  // The cold cluster misses this rotation.
  await team.run('rotate:admin --yes')
  await team.follow('Stop using lockstep')
  await team.fleet.fault('added', '--cluster', coldClusterId)
  for (const [file, user, clusterId] of [
    ['admin-password', 'CO:admin', STANDBY],
    ['admin2-password', 'CO:admin2', STANDBY],
    ['cold-admin-password', 'CO:admin', coldClusterId],
  ] as const) {
    const accepting = await findAcceptingHsms(team, user, (await team.read(file)).trim())
    expect(accepting).toEqual(expect.arrayContaining(await team.listHsms(clusterId)))
  }
  await stopColdCluster(team)
}

/** Asks the applications first, and then lockstep. */
async function expectReady(team: Team): Promise<void> {
  await team.expectApplicationsToWork()
  await team.run('check')
}

/** Expects that an application would work on the cold cluster, which must have been started. */
async function expectStandbyToWork(team: Team): Promise<void> {
  const started = { ...inUs, region: AP, clusterId: coldClusterId }
  team.applications.add(started)
  await team.expectApplicationsToWork()
  team.applications.delete(started)
}

async function expectSameHistory(team: Team, work: () => Promise<unknown>): Promise<void> {
  async function readEntries() {
    const { history, runs, gaps } = JSON.parse(await team.run('history --json'))
    // A run is listed under its family's present name.
    return { history, runs: runs.map((run: object) => ({ ...run, family: null })), gaps }
  }
  const before = await readEntries()
  expect(before.history.length).toBeGreaterThan(1)
  await work()
  expect(await readEntries()).toEqual(before)
}

async function createKeyEverywhere(team: Team): Promise<void> {
  await team.createKey(inUs)
  await team.run('keys:sync --yes')
}

async function stopColdCluster(team: Team): Promise<void> {
  for (const hsmId of await team.listHsms(coldClusterId))
    await team.follow('Cold clusters', { blocks: [4], env: { HSM: hsmId } })
}

async function findAcceptingHsms(team: Team, user: string, password: string): Promise<string[]> {
  const { hsms } = await team.fleet.check(user, password)
  return hsms.filter(({ match }) => match).map(({ hsmId }) => hsmId)
}

function describeFleet(hsmType = 'hsm2m.medium'): object {
  const payments = {
    name: 'payments',
    users: [
      { type: 'CO', name: 'admin', password: FIRST_PASSWORDS.admin },
      { type: 'CO', name: 'alice', password: FIRST_PASSWORDS.alice },
      { type: 'CU', name: 'app_crypto', password: FIRST_PASSWORDS.app },
      { type: 'CU', name: 'app_batch', password: FIRST_PASSWORDS.batch },
    ],
    keys: [
      { label: 'signing', owner: 'app_crypto' },
      { label: 'reports', owner: 'app_batch' },
    ],
    clusters: [
      { clusterId: SOURCE, region: US, hsms: 2, hsmType },
      { clusterId: STANDBY, region: EU, hsms: 2, hsmType, clonedFrom: SOURCE },
      { clusterId: COLD, region: AP, hsms: 0, hsmType, clonedFrom: SOURCE },
    ],
  }
  const login = { username: 'app_crypto', password: FIRST_PASSWORDS.app }
  const secrets = [US, EU, AP].flatMap((region) => [
    { region, name: signer.secret, value: login },
    { region, name: 'hsm-admin/payments', value: FIRST_PASSWORDS.admin },
  ])
  return { version: 1, families: [payments], secrets, behaviour: { provisionMs: 0 } }
}
