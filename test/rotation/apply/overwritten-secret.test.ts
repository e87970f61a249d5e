import { expect, test } from '@jest/globals'
import { changeView } from '../../../src/cli/views/change-result.js'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { expectScreen } from '../../assertions/screens.js'
import { AP, EU, FIRST_PASSWORD, type Layout, US, USER } from '../../world/layout.js'
import { MAX_READ_LAG_MS, World } from '../../world/world.js'

test.each([
  ['the previous password', JSON.stringify({ username: USER, password: FIRST_PASSWORD.reveal() })],
  ['a placeholder', 'CHANGE_ME'],
  ['no value', '{}'],
])('a rotation pauses before the next Region if after-change gives the secret %s', async (_, text) => {
  const world = newWorld()
  afterHook(world, US, () => world.cloud.write(US, world.secretOf(), text))
  const { outcome, error, working } = await world.change('rotate')
  expect({ outcome, code: error?.code }).toEqual({ outcome: 'paused', code: 'SECRET_UNUSABLE' })
  expect(working).not.toContain(US)
  expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(true)
  expect(world.applicationsWork(EU)).toBe(true)
})

test('a resume puts the new password back into the overwritten secret', async () => {
  const world = newWorld()
  afterHook(world, US, () => world.overwriteSecret(US, FIRST_PASSWORD))
  expectScreen(
    'secret-overwritten.txt',
    renderResults([await world.change('rotate')], changeView()),
  )
  expect((await world.change('resume')).outcome).toBe('done')
  expect([US, EU, AP].filter((region) => !world.acceptsPublished(region))).toEqual([])
  expect(world.hsms.accept(USER, FIRST_PASSWORD, US)).toBe(false)
})

test("a rotation pauses if a later stage's hook overwrites an earlier Region's secret", async () => {
  const world = newWorld()
  afterHook(world, AP, () => world.overwriteSecret(US, FIRST_PASSWORD))
  const { error, working } = await world.change('rotate')
  expect(error?.code).toBe('SECRET_UNUSABLE')
  expect(working).toEqual([EU, AP])
})

test('a secret that is overwritten during the bake time ends that wait', async () => {
  const world = newWorld({ settings: { bakeTimeMs: 3_600_000 } })
  const start = world.time.now()
  world.time.after(300_000, () => world.overwriteSecret(US, FIRST_PASSWORD))
  expect((await world.change('rotate')).error?.code).toBe('SECRET_UNUSABLE')
  expect(world.time.now() - start).toBeLessThan(420_000)
})

test.each([
  ['lags', { isStale: true, deniedRead: 0 }],
  ['fails', { isStale: false, deniedRead: 1 }],
  ['lags, and then fails', { isStale: true, deniedRead: 2 }],
])('a rotation ends well if the read after the restart %s', async (_, { isStale, deniedRead }) => {
  const world = newWorld({ clusters: [{ region: US, hsms: 2 }] })
  const secret = world.secretOf()
  afterHook(world, US, () => {
    world.calls.at({ name: 'GetSecretValue', secret }, 'deny', deniedRead)
    if (!isStale) return
    const text = world.cloud.read(US, secret) ?? ''
    world.overwriteSecret(US, FIRST_PASSWORD)
    world.time.after(MAX_READ_LAG_MS, () => world.cloud.write(US, secret, text))
  })
  expect(await world.change('rotate')).toMatchObject({ outcome: 'done', next: null })
})

function newWorld(layout: Layout = {}): World {
  return new World({ hooks: true, ...layout })
}

/** Does something once, when a Region's applications have just started. */
function afterHook(world: World, region: string, action: () => void): void {
  world.calls.onArrived = (call) => {
    if (call.name !== 'after-change' || call.region !== region) return
    world.calls.onArrived = () => undefined
    action()
  }
}
