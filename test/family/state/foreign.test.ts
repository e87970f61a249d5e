// A state belongs to the clusters whose certificate it records.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { Secret } from '../../../src/core/text/secret.js'
import type { FailoverRequest } from '../../../src/dr/failover/failover-request.js'
import { getPassword } from '../../../src/password-delivery/get-password.js'
import { rotateAdmins } from '../../../src/rotation/rotate-admins.js'
import { readStatus } from '../../../src/status/status-report.js'
import { errorOf } from '../../assertions/errors.js'
import { commandsIn } from '../../assertions/screens.js'
import { runOnFleet } from '../../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../../harness/in-process-utilities.js'
import { simulate } from '../../harness/simulator.js'
import { slowTest } from '../../harness/slow-test.js'
import { HSM_WRITES } from '../../world/calls.js'
import { A, ADMIN_STATE, AP, B, C, EU, STATE, US, USER } from '../../world/layout.js'
import { failOverOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'

const FOREIGN = 'belongs to other clusters'
const OTHER_CERTIFICATE = '0'.repeat(64)
const OTHER_CLUSTER = 'cluster-zzzzzzzzzzz'
const WITH_BACKUPS = { clusters: [{ region: US, hsms: 1 }], backupRegions: [EU] }

afterAll(runUtilitiesInProcess())

describe('a test cluster and production in one account', () => {
  const env = { OLD: 'TEST-old-1', ADMIN: 'TEST-officer-1' }
  const users = [
    { type: 'CO', name: 'admin', password: env.ADMIN },
    { type: 'CU', name: 'app', password: env.OLD },
    { type: 'CU', name: 'batch', password: env.OLD },
  ]
  const families = [A, B].map((clusterId) => ({
    name: clusterId,
    users,
    clusters: [{ clusterId, region: US, hsms: 1 }],
  }))
  const INIT = `init pay --user app --yes --region ${US}`

  slowTest("no command uses the test's state for production", async () => {
    await using fleet = await simulate({ version: 1, families })
    const run = (line: string) =>
      runOnFleet({ cwd: fleet.dir, env: { ...fleet.env, ...env } }, line)
    const change = '--yes --admin-password env:ADMIN'
    await run(`${INIT} --cluster ${A}`)
    await run(`${INIT} --cluster ${B} --file test.yaml`)
    await run(`rotate:start ${change} --file test.yaml`)

    for (const line of [
      `${INIT} --cluster ${A} --file new.yaml`,
      'init pay --yes',
      'doctor',
      'status',
      'check',
      'password:get --to file:password',
      'keys:sync --yes',
      `repair ${change} --take-over --current-password env:OLD`,
      `rotate:start ${change} --take-over`,
      `rotate:start ${change} --due`,
      `dr:failback ${change}`,
      `users:set-password ${change} --user batch --password env:OLD`,
    ]) {
      const { exitCode, stdout, stderr } = await run(line)
      expect(`${line}: ${exitCode}`).toMatch(/: [36]$/)
      expect(stdout + stderr).toContain(FOREIGN)
      expect(stdout + stderr).not.toMatch(/lockstep (repair|rotate)/)
    }
    const { hsms } = await fleet.check('CU:app', env.OLD)
    expect(hsms.map(({ match }) => match)).toEqual([true, false])
  })

  test("init takes the clusters that the file doesn't have yet", async () => {
    await using fleet = await simulate({ version: 1, families })
    const host = { cwd: fleet.dir, env: fleet.env }
    await runOnFleet(host, `${INIT} --cluster ${A}`)
    await runOnFleet(host, INIT.replace('pay', 'trial'))
    expect(await readFile(join(fleet.dir, 'lockstep.yaml'), 'utf8')).toContain(B)
  })
})

test("a Region that has only backups records its clones' certificate, and is held to it", async () => {
  const world = await rotatedWorld(WITH_BACKUPS)
  expect(world.state(EU)?.certificate).toMatch(/^\w{64}$/)
  makeForeign(world, EU)
  expect((await errorOf(world.change('repair', { takeOver: true }))).message).toContain(FOREIGN)
})

test("a foreign state isn't merged, and another Region's trouble leads to no repair", async () => {
  const world = await rotatedWorld()
  makeForeign(world, EU)
  world.overwriteSecret(US, new Secret('TEST-by-hand'))
  for (const { next, history } of [await world.run(readStatus), await world.run(checkFamily)]) {
    expect(commandsIn(next)).toEqual([])
    expect(JSON.stringify(history)).not.toContain('stranger')
  }
})

describe('a failover', () => {
  test.each([
    'works',
    'is locked',
  ])('leaves a foreign state and its Region alone, and offers another that %s', async (how) => {
    const world = await rotatedWorld()
    makeForeign(world, EU)
    if (how === 'is locked') world.hsms.lock(USER)
    const { outcome, regions, findings, next } = await failOver(world)
    expect(outcome).toBe('partial')
    expect(regions.map(({ works }) => works)).toEqual([null, true])
    expect(findings[0]).toMatchObject({ code: 'STATE_UNUSABLE', region: EU })
    expect(commandsIn(next)).toEqual([`lockstep dr failover payments --lost ${US}`])
    expect(next?.instruction.match(/AWS profile/g)).toHaveLength(1)
    for (const name of ['PutSecretValue', 'login', ...HSM_WRITES])
      expect(world.calls.matching({ name, region: EU }).length).toBe(0)
    expect(world.acceptsPublished(AP)).toBe(true)
    expect(JSON.stringify(world.state(AP)?.decisions)).not.toContain('stranger')
  })

  test("doesn't write a foreign state while CloudHSM's API fails", async () => {
    const world = await rotatedWorld()
    makeForeign(world, EU)
    world.cloud.write(EU, STATE, world.cloud.read(EU, STATE)?.replaceAll(B, OTHER_CLUSTER) ?? '')
    world.calls.at({ name: 'DescribeClusters' }, 'deny', 'always')
    await failOver(world)
    expect(world.state(EU)?.outages).toEqual([])
    expect(world.state(AP)?.outages).toHaveLength(1)
  })

  test("waits for a clone's certificate before it writes where there are only backups", async () => {
    const clusters = [US, AP].map((region) => ({ region, hsms: 1 }))
    const world = await rotatedWorld({ ...WITH_BACKUPS, clusters })
    makeForeign(world, EU)
    world.calls.latencyMs = ({ name }) => (name === 'DescribeClusters' ? 2000 : 50)
    await failOver(world)
    expect(world.state(EU)?.outages).toEqual([])
  })

  test('starts no cold cluster whose state is foreign', async () => {
    const world = await rotatedWorld({
      clusters: [
        { region: US, hsms: 1 },
        { region: EU, hsms: 0 },
      ],
    })
    makeForeign(world, EU)
    expect((await failOver(world, { start: [EU] })).outcome).toBe('partial')
    expect(world.calls.matching({ name: 'CreateHsm' })).toEqual([])
  })

  test("doesn't take the lost Regions from a foreign state", async () => {
    const world = await rotatedWorld()
    await failOver(world)
    for (const region of [EU, AP]) makeForeign(world, region)
    expect((await errorOf(failOver(world, { lost: [] }))).code).toBe('USAGE')
  })
})

test('a foreign admin-state stops everything that needs the admin, and no more', async () => {
  const world = await rotatedWorld({ secondAdmin: true })
  const rotate = () =>
    world.run((family) => rotateAdmins(family, { confirm: world.confirm, takeOver: true }))
  await rotate()
  makeForeign(world, EU, ADMIN_STATE)
  const get = () => world.run((family) => getPassword(family, { admin: true, region: EU }))
  for (const command of [rotate, get, () => world.change('rotate')])
    expect((await errorOf(command())).message).toContain(FOREIGN)
  expect((await failOver(world)).outcome).toBe('done')
  world.hsms.lock(USER, EU)
  const { error, regions } = await failOver(world)
  expect(error?.message).toContain(FOREIGN)
  expect(regions.map(({ works }) => works)).toEqual([false, true])
})

test.each([
  US,
  EU,
])("password get fails in %s of an account without the family's cluster, unless a hook runs it", async (region) => {
  const world = await rotatedWorld(WITH_BACKUPS)
  const get = (env = {}) => world.run((family) => getPassword(family, { region }, env))
  const { generation } = await get()
  world.settings = { ...world.settings, members: [{ ...world.settings.members[0], clusterId: C }] }
  expect((await errorOf(get())).code).toBe('CLUSTER_NOT_FOUND')
  const inOtherHook = { LOCKSTEP_FAMILY: 'other', LOCKSTEP_GENERATION: generation }
  expect((await errorOf(get(inOtherHook))).code).toBe('CLUSTER_NOT_FOUND')
  expect(await get({ LOCKSTEP_GENERATION: generation })).toMatchObject({ generation })
})

test("password get works while CloudHSM's API doesn't answer", async () => {
  const world = await rotatedWorld()
  world.calls.at({ name: 'DescribeClusters' }, 'drop-before')
  const { password } = await world.run((family) => getPassword(family, {}, {}))
  expect(world.hsms.accept(USER, password)).toBe(true)
})

test("without a secret, a failover doesn't set a foreign state's password", async () => {
  const world = await rotatedWorld({ secrets: 'none' })
  const ownPassword = new Secret('TEST-production')
  makeForeign(world, EU)
  world.hsms.setPassword(USER, ownPassword, EU)
  expect((await failOver(world)).outcome).toBe('partial')
  expect(world.hsms.accept(USER, ownPassword, EU)).toBe(true)
})

/** Gives a state another certificate, and one more decision. */
function makeForeign(world: World, region: string, name = STATE): void {
  const state = JSON.parse(world.cloud.read(region, name) ?? '')
  const at = new Date(world.time.now() + 1000).toISOString()
  state.decisions.push({ ...state.decisions.at(-1), at, by: 'stranger' })
  world.cloud.write(region, name, JSON.stringify({ ...state, certificate: OTHER_CERTIFICATE }))
}

function failOver(world: World, flags: Partial<FailoverRequest> = {}) {
  return world.run((family) =>
    failOverOne(family, { lost: [US], confirm: world.confirm, ...flags }),
  )
}
