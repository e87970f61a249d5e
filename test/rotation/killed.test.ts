// Runs that were killed on this host. test/e2e/interruptions.test.ts kills the real program.

import { readFileSync } from 'node:fs'
import { expect, jest, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { renderPlans } from '../../src/cli/views/plan.js'
import { planQuestion } from '../../src/cli/views/plan-wording.js'
import { renderStatus } from '../../src/cli/views/status.js'
import { readProcessIdentity } from '../../src/core/os/process-identity.js'
import { killedLease, liveLease } from '../../src/family/state/lease.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import { readStatus } from '../../src/status/status-report.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, stepText, textOf } from '../assertions/screens.js'
import { COLD } from '../dr/outage-steps.js'
import { skipping } from '../harness/skip.js'
import { EU, type Layout, STATE, US } from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'
import { failBackOne, failOverOne } from '../world/recovery.js'
import { RESPONSE_TIMEOUT_MS, rotatedWorld, type World } from '../world/world.js'

const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE
const LAYOUT = { hooks: true, settings: { everyMs: DAY } }

test('status says that the run was killed, and its step needs no --take-over', async () => {
  const world = await worldWithKilledJob()
  expect(stepText((await world.run(readStatus)).next)).toContain('--take-over')
  using _ = onSameHost()
  const status = await world.run(readStatus)
  expect(textOf(renderStatus([status]))).toContain('of payments was killed')
  expect(stepText(status.next)).not.toMatch(/take.over|wait/)
  expect(commandsIn(status.next)[0]).toBe('lockstep rotate resume payments')
})

test("a person isn't asked to take over, but still waits for a write in flight", async () => {
  const world = await worldWithKilledJob()
  using _ = onSameHost()
  await world.change('rollback')
  await world.time.pass(RESPONSE_TIMEOUT_MS)
  expect(world.applicationsWork(US)).toBe(true)
  const plans = world.plans.slice(-1)
  expect(plans[0]?.wait?.durationMs).toBeGreaterThan(0)
  expect(planQuestion(plans)).not.toMatch(/take over/i)
  expect(textOf(renderPlans(plans).flat())).toMatch(/before-change is still running/)
})

test('a rotation that is retried names the stopped Region, on any host', async () => {
  const world = await worldWithKilledJob()
  const elsewhere = await errorOf(world.change('rotate'))
  expect(elsewhere.code).toBe('IN_USE')
  expect(elsewhere.message).toMatch(/If that run was killed.*, and us-east-1 may be down/)
  using _ = onSameHost()
  const here = await errorOf(world.change('rotate'))
  expect(here.code).toBe('UNFINISHED_CHANGE')
  expect(here.message).toContain(', and us-east-1 may be down')
})

test("a script's rotation that is refused calls no Region down after a pause, or beside a living run", async () => {
  const paused = await rotatedWorld(LAYOUT)
  await paused.change('rotate', { pauseBefore: EU })
  const running = await worldWithKilledJob()
  giveLeasesTo(running, identityOfParent())
  for (const world of [paused, running])
    expect((await errorOf(world.change('rotate'))).message).not.toContain('down')
})

test('a job fails until the lease has expired', async () => {
  const world = await worldWithKilledJob()
  using _ = onSameHost()
  const { code, message } = await errorOf(startJob(world).result())
  expect(code).toBe('UNFINISHED_CHANGE')
  expect(message).toEqual(expect.stringContaining('payments was killed'))
  await world.time.pass(DAY)
  await startJob(world).result()
  expect(world.applicationsWork(US)).toBe(true)
})

test('a job only waits for a killed run that has stopped nothing', async () => {
  const world = await rotatedWorld(LAYOUT)
  await world.time.pass(DAY)
  world.calls.at({ name: 'DescribeClusters', region: EU }, 'kill-before', 2)
  await startJob(world).stopped()
  await world.time.pass(12 * MINUTE)
  expect(world.applicationsWork(US)).toBe(true)
  expect((await errorOf(startJob(world).result())).code).toBe('IN_USE')
  using _ = onSameHost()
  expect((await errorOf(startJob(world).result())).code).toBe('IN_USE')
})

test.each([
  ['a living process', 1, 'here', 'IN_USE', identityOfParent()],
  ['a living process', 12, 'stalled-here', 'UNFINISHED_CHANGE', identityOfParent()],
  ["another host's process", 1, 'unseen', 'IN_USE', 'elsewhere 1 1'],
  ["another host's process", 12, 'silent', 'UNFINISHED_CHANGE', 'elsewhere 1 1'],
  ["the command's own process", 1, 'unseen', 'IN_USE', readProcessIdentity()],
])('the run of %s, %d minutes after its last renewal, is %s, and a job gets %s', async (_, minutes, otherRun, code, identity) => {
  const world = await worldWithKilledJob()
  giveLeasesTo(world, identity)
  await world.time.pass(minutes * MINUTE)
  expect((await world.run(readStatus)).otherRun).toBe(otherRun)
  expect((await errorOf(startJob(world).result())).code).toBe(code)
})

test.each([
  [1, 'is running here, and'],
  [12, 'is running here but seems stuck'],
  [60, 'is running here but seems stuck'],
])('%d minutes after its last renewal, no step takes over from a living process', async (minutes, verdict) => {
  const world = await worldWithKilledJob()
  giveLeasesTo(world, identityOfParent())
  await world.time.pass(minutes * MINUTE)
  const status = await world.run(readStatus)
  expect(textOf(renderStatus([status]))).toContain(verdict)
  const { remedy } = await errorOf(world.change('rotate'))
  for (const step of [status.next, (await world.run(checkFamily)).next, remedy]) {
    expect(stepText(step)).toMatch(new RegExp(`process ${process.ppid} .*suspended.*its hook`))
    expect(commandsIn(step)).toEqual(['lockstep status payments'])
  }
})

test('a refused repair offers no takeover of a living process, but the flag still works', async () => {
  const world = await worldWithKilledJob()
  giveLeasesTo(world, identityOfParent())
  const { code, remedy } = await errorOf(world.change('repair'))
  expect(code).toBe('IN_USE')
  expect(stepText(remedy)).toContain('end it and its hook')
  expect(stepText(remedy)).not.toMatch(/take.over/)
  await world.change('repair', { takeOver: true })
  expect(world.applicationsWork(US)).toBe(true)
})

test('a living process holds up the advice to fail back, but not a failover', async () => {
  const world = await worldWithKilledJob()
  giveLeasesTo(world, identityOfParent())
  world.setLost(US)
  const advised = async () => commandsIn((await world.run(readStatus)).next)
  expect(await advised()).toEqual([`lockstep dr failover payments --lost ${US}`])
  await world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
  expect(world.state(EU)?.outages).toHaveLength(1)
  world.setLost(US, false)
  expect(await advised()).toEqual(['lockstep status payments'])
})

test("a living process doesn't hide the start of the last Region", async () => {
  const world = await worldWithKilledJob(COLD)
  giveLeasesTo(world, identityOfParent())
  await world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
  expect(stepText((await world.run(readStatus)).next)).toMatch(/its hook.*Or: .*--start/s)
})

test('in an outage too, the step names a living process whose lease has expired', async () => {
  const world = await rotatedWorld(LAYOUT)
  world.setLost(US)
  await world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
  world.calls.at({ name: 'setPassword' }, 'kill-after')
  await world.startChange('rotate', { skip: skipping(US) }).stopped()
  giveLeasesTo(world, identityOfParent())
  await world.time.pass(60 * MINUTE)
  expect(stepText((await world.run(readStatus)).next)).toMatch(/its hook.*dr failover/s)
  world.setLost(US, false)
  expect(stepText((await world.run(readStatus)).next)).toMatch(/its hook.*lockstep status/s)
})

test('a check needs attention for the stopped Region, and logs in only in the others', async () => {
  const world = await worldWithKilledJob()
  expect((await world.run(checkFamily)).needsAttention).toBe(false)
  using _ = onSameHost()
  world.calls.all.length = 0
  const { needsAttention, findings } = await world.run(checkFamily)
  expect(needsAttention).toBe(true)
  expect(JSON.stringify(findings)).toContain('a run was killed')
  expect(world.calls.matching({ name: 'login', region: US })).toEqual([])
  expect(world.calls.matching({ name: 'login', region: EU })).not.toEqual([])
})

test("a run that ends after its lease was read doesn't look killed", async () => {
  const world = await worldWithKilledJob()
  const { document } = await world.run((family) => family.states.read(US))
  expect(liveLease(document, world.time.now())).not.toBeNull()
  using _ = onSameHost()
  expect(killedLease(document, world.time.now())).toBeNull()
})

test('a failback needs no --take-over for a lease that was left in the lost Region', async () => {
  const world = await worldWithKilledJob()
  using _ = onSameHost()
  const { confirm } = world
  await world.run((family) => failOverOne(family, { lost: [US], confirm }))
  const { next } = await world.run(readStatus)
  expect(commandsIn(next)).toEqual(['lockstep dr failback payments'])
  await world.run((family) => failBackOne(family, { confirm }))
  expect(world.applicationsWork(US)).toBe(true)
})

test('--all stops no other family while the killed run has a Region stopped', async () => {
  const { world, run } = manyFamilies({ cards: [0], signing: [1] }, { hooks: true })
  await run()
  world.calls.at({ name: 'setPassword' }, 'kill-after')
  await expect(run({}, ['signing'])).rejects.toThrow('killed')
  world.hooks.length = 0
  using _ = onSameHost()
  const [cards] = await run()
  expect(cards?.reason).toEqual(expect.stringContaining('signing are stopped'))
  expect(world.hooks).toEqual([])
})

/** Returns a world whose job was killed while its first write was on its way. */
async function worldWithKilledJob(layout?: Layout): Promise<World> {
  const world = await rotatedWorld({ ...LAYOUT, ...layout })
  await world.time.pass(DAY)
  world.calls.at({ name: 'setPassword', region: US }, 'kill-late')
  await startJob(world).stopped()
  return world
}

function giveLeasesTo(world: World, identity: string | undefined): void {
  for (const region of world.settings.regions) {
    const state = world.state(region)
    if (!state?.lease) continue
    const lease = { ...state.lease, process: identity }
    world.cloud.write(region, STATE, JSON.stringify({ ...state, lease }))
  }
}

/** Returns the identity of a process of this host that outlives the test. */
function identityOfParent(): string {
  const startTime = readFileSync(`/proc/${process.ppid}/stat`, 'utf8')
    .split(') ')
    .at(-1)
    ?.split(' ')[19]
  return `${readProcessIdentity()?.split(' ')[0]} ${process.ppid} ${startTime}`
}

function startJob(world: World) {
  return world.start((family) => rotateIfDue(family, { confirm: world.confirm }))
}

/**
 * Makes the holders of leases look like dead processes of this host, until it's disposed. A world's
 * runs all have the PID of this test, so it mocks the kernel's answer for that PID.
 */
function onSameHost(): Disposable {
  return jest.spyOn(process, 'kill').mockImplementation(() => {
    throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' })
  })
}
