import { expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { Secret } from '../../../src/core/text/secret.js'
import { failOverFromSource } from '../../dr/outage-steps.js'
import { EU, FIRST_PASSWORD, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const SOURCE = { region: US, hsms: 1 }
const CLONE = { region: EU, hsms: 1 }
const SETS_IN_BOTH = { [US]: ['changePswd'], [EU]: ['changePswd'] }

test('a plan sets the password on the first HSM, even if a cold Region comes before it', async () => {
  const clusters = [SOURCE, { region: EU, hsms: 0 }]
  const world = new World({ utility: 'cmu', clusters, settings: { stages: [[EU], [US]] } })
  await world.change('rotate')
  expect(plannedCommands(world)).toEqual({ [EU]: [], [US]: ['changePswd'] })
  expect(sentWrites(world)).toEqual([`setPassword ${US}`])
})

test('a plan names no syncUser for a cluster that has refused the user', async () => {
  const world = await rotatedWorld({ utility: 'cmu', clusters: [SOURCE, CLONE] })
  world.hsms.setPassword(USER, new Secret('chosen-by-hand'))
  await world.run(checkFamily)
  await world.change('rotate')
  expect(plannedCommands(world)).toEqual(SETS_IN_BOTH)
  expect(sentWrites(world)).toEqual([`setPassword ${US}`, `setPassword ${EU}`])
})

test('a plan names no syncUser for a user whose password stays', async () => {
  const world = await rotatedWorld({
    utility: 'cmu',
    clusters: [SOURCE, CLONE],
    users: [USER, 'batch'],
  })
  const byHand = new Secret('chosen-by-hand')
  world.hsms.setPassword(USER, byHand)
  await world.run(checkFamily)
  await world.change('repair', {
    currentPasswords: [{ user: USER, source: world.sourceOf(byHand) }],
  })
  expect(plannedCommands(world)).toEqual(SETS_IN_BOTH)
  expect(sentWrites(world)).not.toContain(`replicate ${EU}`)
})

test('a plan names no syncUser for an HSM on which the user has another ID', async () => {
  const users = [{ type: 'CU', name: USER, id: 9, password: FIRST_PASSWORD.reveal() } as const]
  const world = new World({ utility: 'cmu', clusters: [SOURCE, { ...CLONE, users }] })
  await world.change('rotate')
  expect(plannedCommands(world)).toEqual(SETS_IN_BOTH)
  expect(sentWrites(world)).toEqual([`setPassword ${US}`, `setPassword ${EU}`])
})

test('a plan names no syncUser for a cluster with a quorum', async () => {
  const world = new World({ utility: 'cmu', clusters: [SOURCE, CLONE], quorum: 2 })
  await world.change('rotate')
  expect(plannedCommands(world)).toEqual(SETS_IN_BOTH)
  expect(sentWrites(world)).toEqual([`setPassword ${US}`, `setPassword ${EU}`])
})

test("a repair's plan names the copy of a lost user, and otherwise only a write where it's needed", async () => {
  const world = await rotatedWorld({ utility: 'cmu', clusters: [SOURCE, CLONE] })
  world.hsms.deleteUser(USER, EU)
  await world.change('repair')
  expect(plannedCommands(world)).toEqual({
    [US]: ['changePswd where needed'],
    [EU]: ['syncUser', 'changePswd'],
  })
  expect(new Set(sentWrites(world))).toEqual(new Set([`replicate ${EU}`, `setPassword ${EU}`]))
})

test('a plan names no command for a Region that only owes after-change', async () => {
  const keys = [{ label: 'signing', owner: USER }]
  const world = await rotatedWorld({
    clusters: [SOURCE, CLONE],
    hooks: 'only-after',
    alternate: true,
    keys,
  })
  world.calls.failAfterChange(EU)
  await world.change('rotate')
  await failOverFromSource(world)
  expect(plannedCommands(world)).toEqual({ [EU]: [] })
  expect(sentWrites(world)).toEqual([])
})

/** Returns the commands of the last plan, by Region. */
function plannedCommands({ plans }: World): Record<string, readonly string[]> {
  const regions = plans.at(-1)?.stages.flat() ?? []
  return Object.fromEntries(regions.map(({ region, commands }) => [region, commands]))
}

function sentWrites({ calls }: World): string[] {
  return calls.hsmWrites.map(({ name, region }) => `${name} ${region}`)
}
