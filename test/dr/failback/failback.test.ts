import { describe, expect, test } from '@jest/globals'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { failbackView } from '../../../src/cli/views/failover.js'
import { Secret } from '../../../src/core/text/secret.js'
import { errorOf } from '../../assertions/errors.js'
import { commandsIn, textOf } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import { ADMIN_SECRET, AP, B, EU, INACTIVE, US, USER } from '../../world/layout.js'
import { failBackOne } from '../../world/recovery.js'
import { MAX_READ_LAG_MS, rotatedWorld } from '../../world/world.js'
import {
  COLD,
  failBackToSource,
  failOverFromSource,
  killInStage,
  MINUTE,
  TWO_BY_TWO,
} from '../outage-steps.js'

describe('dr failback', () => {
  test("a failback finishes the returning Region's stage, and leaves the pending Regions to a resume", async () => {
    const world = await rotatedWorld({ hooks: true })
    await killInStage(world, US)
    await failOverFromSource(world)
    await world.time.pass(20 * MINUTE)
    const { outcome, next } = await failBackToSource(world)
    expect(outcome).toBe('partial')
    expect(world.hooks).toEqual([`before-change ${US}`, `after-change ${US}`])
    expect([US, EU, AP].map((region) => world.acceptsPublished(region))).toEqual([true, true, true])
    expect(commandsIn(next)).toContain('lockstep rotate resume payments')
  })

  test("a key that only one of the standby's HSMs has is copied, and left to AWS there", async () => {
    const world = await rotatedWorld({ clusters: TWO_BY_TWO })
    await failOverFromSource(world)
    world.hsms.makeKey(EU, 'half')
    world.hsms.deleteKey('half', world.hsms.in(EU)[1]?.hsmId)
    expect(await failBackToSource(world)).toMatchObject({ outcome: 'partial', returned: [US] })
    expect(world.hsms.labelsIn(US)).toContain('half')
  })

  test('a failback right after the failover ends the outage, although reads lag', async () => {
    const world = await rotatedWorld({ clusters: TWO_BY_TWO })
    await world.time.pass(MINUTE)
    world.cloud.secrets.setReadLag(null, MAX_READ_LAG_MS)
    await failOverFromSource(world)
    expect(await failBackToSource(world)).toMatchObject({ outcome: 'done', returned: [US] })
    expect(world.state(EU)?.outages.at(-1)?.ended).not.toBeNull()
  })

  test.each([
    ['without hooks', false, true, true],
    ['for which nothing had to stop', false, false, false],
    ['that after-change has started', true, true, false],
  ])('a failback says whether a person must start a family %s', async (_, hooks, hasMissed, mustStart) => {
    const world = await rotatedWorld({ hooks, clusters: TWO_BY_TWO })
    if (hasMissed) await world.change('rotate', { skip: skipping(US) })
    await failOverFromSource(world)
    const screen = textOf(renderResults([await failBackToSource(world)], failbackView()))
    expect(screen.includes(`start any stopped applications of payments in ${US}`)).toBe(mustStart)
    expect(screen).not.toContain(`applications of payments in ${EU}`)
  })

  test('without a secret, it says to start the standby too', async () => {
    const world = await rotatedWorld({ secrets: 'none', clusters: TWO_BY_TWO })
    await world.change('rotate', { skip: skipping(EU) })
    await failOverFromSource(world)
    const screen = textOf(renderResults([await failBackToSource(world)], failbackView()))
    expect(screen).toContain(`any stopped applications of payments in ${EU}`)
  })

  test("a failback that pauses for keys doesn't say to start the returning Region", async () => {
    const world = await rotatedWorld({ clusters: TWO_BY_TWO })
    await world.change('rotate', { skip: skipping(US) })
    await failOverFromSource(world)
    world.hsms.makeKey(B, 'new')
    world.setLost(US, false)
    const flags = { confirm: world.confirm, confirmKeys: async () => false }
    const failback = await world.run((family) => failBackOne(family, flags))
    expect(failback.outcome).toBe('paused')
    expect(textOf(renderResults([failback], failbackView()))).not.toContain(`payments in ${US}`)
  })

  test('a failback to a Region that works sends no write, and needs no admin', async () => {
    const world = await rotatedWorld({ ...COLD, hooks: true })
    await failOverFromSource(world, { skip: skipping(AP) })
    expect((await failBackToSource(world)).change?.outcome).toBe('done')
    expect(world.hooks).toEqual([])
    expect(world.calls.hsmWrites).toEqual([])
    expect(world.calls.matching({ name: 'GetSecretValue', secret: ADMIN_SECRET })).toEqual([])
  })

  test("an HSM that is starting in a Region with the traffic doesn't hold up a failback", async () => {
    const world = await rotatedWorld({ hooks: true })
    await world.change('rotate', { skip: skipping(US) })
    await failOverFromSource(world)
    world.hsms.add(B, 'CREATE_IN_PROGRESS')
    await failBackToSource(world)
    expect(world.state(US)?.lastPublished).toBe(world.state(EU)?.lastPublished)
  })

  test("a failback stops nothing in a Region that refuses its password, but can't be changed", async () => {
    const world = await rotatedWorld({ hooks: true })
    await failOverFromSource(world)
    world.hsms.setPassword(USER, new Secret('changed-by-hand'), EU)
    world.hsms.add(B, 'CREATE_IN_PROGRESS')
    expect((await errorOf(failBackToSource(world))).code).toBe('CLUSTER_UNUSABLE')
    expect(world.hooks).toEqual([])
  })

  test("a failback doesn't stop a Region that has missed a rotation, and may have the traffic", async () => {
    const world = await rotatedWorld({ hooks: true })
    await world.change('rotate', { skip: skipping(EU) })
    await failOverFromSource(world)
    world.hooks.length = 0
    expect((await failBackToSource(world)).outcome).toBe('partial')
    expect(world.hooks).toEqual([])
  })

  test('a failback also updates a cold Region, and a returning one whose user is locked', async () => {
    const world = await rotatedWorld({
      hooks: true,
      clusters: [...TWO_BY_TWO, { region: AP, hsms: 0 }],
    })
    await world.change('rotate', { skip: skipping(AP) })
    await failOverFromSource(world)
    world.hsms.lock(USER, US)
    expect((await failBackToSource(world)).outcome).toBe('done')
    expect(world.applicationsWork(US)).toBe(true)
    expect(world.state(AP)?.lastPublished).toEqual(world.state(EU)?.lastPublished)
  })

  test('without a secret, a failback also changes the Regions with the traffic, and its plan says so', async () => {
    const world = await rotatedWorld({ secrets: 'none', hooks: true })
    await killInStage(world, US)
    await failOverFromSource(world)
    world.hooks.length = 0
    expect((await failBackToSource(world, true)).outcome).toBe('done')
    expect(world.plans.at(-1)?.risk).toMatchObject({ stops: [EU, AP], hasTraffic: true })
    expect(world.hooks.slice(3)).toEqual([EU, AP, US].map((region) => `after-change ${region}`))
    expect(world.published(US).map(({ password }) => world.hsms.accept(USER, password))).toEqual([
      true,
    ])
  })

  test('after a failover, a failback that pauses names the failback', async () => {
    const world = await rotatedWorld({ hooks: true })
    await killInStage(world, US)
    await failOverFromSource(world)
    world.calls.failAfterChange(US)
    const { change } = await failBackToSource(world, true)
    expect(commandsIn(change?.next ?? [])).toEqual(['lockstep dr failback payments'])
  })

  test("a failback doesn't restart a Region whose inactive user was being changed", async () => {
    const keys = [{ label: 'signing', owner: USER, sharedWith: [INACTIVE] }]
    const world = await rotatedWorld({ alternate: true, hooks: true, keys })
    await killInStage(world, EU)
    await failOverFromSource(world)
    expect((await failBackToSource(world, true)).outcome).toBe('partial')
    expect(world.hooks).toEqual([])
  })

  test('a failback asks for the password if one was set by hand in a Region that has only backups', async () => {
    const world = await rotatedWorld({ clusters: TWO_BY_TWO, backupRegions: [AP] })
    await failOverFromSource(world)
    const byHand = new Secret('chosen-by-hand')
    world.overwriteSecret(AP, byHand)
    const { code, message } = await errorOf(failBackToSource(world))
    expect(code).toBe('PASSWORD_UNKNOWN')
    expect(message).toContain(AP)
    const currentPasswords = [{ user: USER, source: world.sourceOf(byHand) }]
    const flags = { confirm: world.confirm, currentPasswords }
    expect((await world.run((family) => failBackOne(family, flags))).returned).toEqual([US])
    expect(world.hsms.accept(USER, byHand, US)).toBe(true)
    expect(world.acceptsPublished(EU)).toBe(true)
  })

  test('a failback repairs a pending Region that refuses its password', async () => {
    const world = await rotatedWorld({ hooks: true })
    await world.change('rotate', { pauseBefore: EU })
    await failOverFromSource(world)
    world.hsms.lock(USER, AP)
    const { change } = await failBackToSource(world)
    expect(change?.status.regions.map(({ state }) => state)).toEqual([
      'current',
      'pending',
      'current',
    ])
    expect(world.acceptsPublished(AP)).toBe(true)
  })
})
