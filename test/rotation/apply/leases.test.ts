import { expect, test } from '@jest/globals'
import { failOverFromSource, MINUTE } from '../../dr/outage-steps.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { EU, STATE, US } from '../../world/layout.js'
import { failBackOne } from '../../world/recovery.js'
import { rotatedWorld } from '../../world/world.js'

const HOUR = 60 * MINUTE
const LAYOUT = {
  ...TWO_REGIONS,
  hooks: true,
  switches: { secretVersionsOverQuota: 'refuse' },
} as const

test("a question that stays open for a weekend doesn't use up the states' versions", async () => {
  const world = await rotatedWorld(LAYOUT)
  await failOverFromSource(world)
  world.hsms.makeKey(EU, 'newer')
  world.setLost(US, false)
  const confirmKeys = () => world.time.wait(60 * HOUR).then(() => true)
  const failback = await world.run((family) =>
    failBackOne(family, { confirm: world.confirm, confirmKeys }),
  )
  expect(failback.outcome).toBe('done')
  const writes = world.calls.matching({ name: 'PutSecretValue', secret: STATE })
  expect(writes.filter(({ outcome }) => outcome !== 'done')).toHaveLength(0)
  expect((await failOverFromSource(world)).regions).toMatchObject([{ works: true }])
})

test('a lease lasts longer only after two hours, and is always renewed well before it ends', async () => {
  const world = await rotatedWorld(LAYOUT)
  world.calls.latencyMs = ({ name }) => (name === 'before-change' ? 5 * HOUR : 50)
  world.startChange('rotate')
  const minutesLeft = []
  for (let minute = 0; minute < 4 * 60; minute++) {
    await world.time.pass(MINUTE)
    const until = Date.parse(world.state(US)?.lease?.until ?? '')
    minutesLeft.push(Math.round((until - world.time.now()) / MINUTE))
  }
  expect(Math.max(...minutesLeft.slice(0, 120))).toBe(15)
  expect(Math.max(...minutesLeft)).toBe(45)
  // A lease of 15 minutes, plus one for the response timeout, is renewed after 7.
  expect(Math.min(...minutesLeft)).toBe(9)
  await expect(world.change('repair')).rejects.toMatchObject({ code: 'IN_USE' })
})
