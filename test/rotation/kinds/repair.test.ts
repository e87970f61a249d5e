import { describe, expect, test } from '@jest/globals'
import { errorOf } from '../../assertions/errors.js'
import { skipping } from '../../harness/skip.js'
import { AP, EU, FIRST_PASSWORD, US, USER } from '../../world/layout.js'
import { rotatedWorld, type World } from '../../world/world.js'

function givingRetired(world: World) {
  return { currentPasswords: [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }] }
}

describe('a retired password that is given as the current one', () => {
  test.each([[[]], [[EU, AP]]])('is refused if nothing agrees (skipping %j)', async (skipped) => {
    const world = await rotatedWorld({ hooks: true })
    const repair = world.change('repair', { ...givingRetired(world), skip: skipping(...skipped) })
    const error = await errorOf(repair)
    expect(error.code).toBe('LOGIN_REFUSED')
    expect(String(error.text)).toContain('previous password')
    expect(world.calls.hsmWrites).toEqual([])
    expect(world.hooks).toEqual([])
  })

  test.each<[string, (world: World) => void]>([
    ['an HSM', (world) => world.hsms.setPassword(USER, FIRST_PASSWORD, EU)],
    ['a secret', (world) => world.overwriteSecret(US, FIRST_PASSWORD)],
  ])('is set everywhere if %s agrees', async (_, setByHand) => {
    const world = await rotatedWorld({ hooks: true })
    setByHand(world)
    expect((await world.change('repair', givingRetired(world))).outcome).toBe('done')
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
  })
})
