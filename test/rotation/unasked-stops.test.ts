// No Region is stopped unasked.

import { describe, expect, test } from '@jest/globals'
import { Secret } from '../../src/core/text/secret.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import { errorOf } from '../assertions/errors.js'
import { skipping } from '../harness/skip.js'
import { AP, EU, FIRST_PASSWORD, STATE, US, USER } from '../world/layout.js'
import { failOverOne } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'

const ADDED = 'batch'
const DAY_MS = 86_400_000

/** Returns a world whose family has a new user. `EU` has another password for it than is given. */
async function withAddedUser() {
  const world = new World({ users: [USER, ADDED], secrets: 'empty', hooks: true })
  const { settings } = world
  const giving = (user: string) => [{ user, source: world.sourceOf(FIRST_PASSWORD) }]
  world.settings = { ...settings, users: [settings.users[0]] }
  await world.change('rotate', { currentPasswords: giving(USER) })
  world.settings = settings
  world.hsms.setPassword(ADDED, new Secret('another-password'), EU)
  world.hooks.length = 0
  world.plans.length = 0
  return { world, currentPasswords: giving(ADDED) }
}

function risksOf(plans: readonly PlanSummary[]) {
  return plans.map(({ risk }) => risk && { stops: risk.stops, down: risk.down })
}

describe('if the logins show that a working Region must stop too', () => {
  test('while another is lost, the plan is shown again, and a yes goes on', async () => {
    const { world, currentPasswords } = await withAddedUser()
    await world.run((family) => failOverOne(family, { lost: [AP], confirm: world.confirm }))
    await world.change('repair', { currentPasswords, isInteractive: true })
    expect(risksOf(world.plans)).toEqual([null, { stops: [EU], down: [AP] }])
    expect(world.hooks).toContain(`before-change ${EU}`)
  })

  test("while another is lost, --yes alone isn't enough", async () => {
    const { world, currentPasswords } = await withAddedUser()
    await world.run((family) => failOverOne(family, { lost: [AP], confirm: world.confirm }))
    const error = await errorOf(world.change('repair', { currentPasswords }))
    expect(error.code).toBe('APPROVAL_NEEDED')
    expect(world.hooks).toEqual([])
  })

  test('while another is skipped, a no changes nothing, and leaves no lease', async () => {
    const { world, currentPasswords } = await withAddedUser()
    const confirm = async ([plan]: readonly PlanSummary[]) => plan?.risk === null
    const repair = world.change('repair', { currentPasswords, skip: skipping(AP), confirm })
    expect((await errorOf(repair)).code).toBe('APPROVAL_NEEDED')
    expect(world.hooks).toEqual([])
    expect([US, EU].map((region) => world.state(region)?.lease)).toEqual([null, null])
  })

  test('while all others work, nobody is asked again', async () => {
    const { world, currentPasswords } = await withAddedUser()
    expect((await world.change('repair', { currentPasswords })).outcome).toBe('done')
    expect(risksOf(world.plans)).toEqual([null])
  })
})

test('a job stops nothing if a failover has begun while it was storing its decision', async () => {
  const world = await rotatedWorld({ hooks: true, settings: { everyMs: DAY_MS } })
  await world.time.pass(DAY_MS)
  const job = world.start((family) => rotateIfDue(family, { confirm: world.confirm }))
  // The first write takes the lease, and the second stores the decision.
  world.calls.at({ name: 'PutSecretValue', secret: STATE, region: EU, pid: job.pid }, 'suspend', 2)
  await job.stopped()
  await world.run((family) => failOverOne(family, { lost: [US, AP], confirm: world.confirm }))
  await world.time.pass(10_000)
  expect((await errorOf(job.resume().result())).code).toBe('IN_USE')
  expect(world.hooks).toEqual([])
})
