import { expect, jest, test } from '@jest/globals'
import { Secret } from '../../../src/core/text/secret.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { A, EU, FIRST_PASSWORD, type Layout, US, USER } from '../../world/layout.js'
import { MemorySession } from '../../world/session.js'
import { rotatedWorld, World } from '../../world/world.js'

const CMU: Layout = { ...TWO_REGIONS, utility: 'cmu', hooks: true }

test('an HSM that joins with the previous password gets the new one too', async () => {
  const world = new World(CMU)
  world.calls.at({ name: 'replicate' }, () =>
    world.hsms.setPassword(USER, FIRST_PASSWORD, world.hsms.add(A).hsmId),
  )
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(world.hsms.in(US)).toHaveLength(3)
  expect(world.applicationsWork(US)).toBe(true)
})

test("an HSM that joins with another cluster's address fails the stage", async () => {
  const world = new World(CMU)
  world.calls.at({ name: 'replicate' }, () =>
    Object.assign(world.hsms.add(A), { address: world.hsms.in(EU)[0]?.address }),
  )
  expect(await world.change('rotate')).toMatchObject({ outcome: 'paused', converged: [] })
})

test("syncUser doesn't replace another user who has the same ID on a clone", async () => {
  const world = new World({
    ...CMU,
    hooks: false,
    users: [USER, 'other'],
    settings: { users: [{ type: 'CU', name: USER }] },
    switches: { syncUserMatches: 'id' },
  })
  for (const { hsm } of world.hsms.in(EU)) {
    const [user, other] = [hsm.findByName(USER), hsm.findByName('other')]
    if (!user || !other) throw new Error('the layout lacks a user')
    const rest = hsm.users.filter((candidate) => candidate !== user && candidate !== other)
    hsm.replaceUsers([...rest, { ...user, id: other.id }, { ...other, id: user.id }])
  }
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(world.calls.matching({ name: 'replicate', region: EU })).toEqual([])
  expect(world.hsms.accept('other', FIRST_PASSWORD)).toBe(true)
})

test("a write waits for lockstep's own logout, which would otherwise block it", async () => {
  const world = new World({ clusters: [{ region: US, hsms: 1 }] })
  jest.spyOn(MemorySession.prototype, 'logout').mockImplementationOnce(async function (
    this: MemorySession,
  ) {
    await world.time.wait(3000)
    await this.logout()
  })
  expect((await world.change('rotate')).outcome).toBe('done')
})

test.each([
  'drop-before',
  'unsure-late',
] as const)("a repair of one HSM doesn't stop applications just because its write gets no answer (%s)", async (fault) => {
  const world = await rotatedWorld(CMU)
  world.hsms.setPassword(USER, new Secret('chosen-by-hand'), world.hsms.in(US)[1]?.hsmId)
  world.calls.at({ name: 'setPassword' }, fault, 'always')
  expect((await world.change('repair')).outcome).toBe('paused')
  expect(world.hooks).toEqual([])
})
