import { expect, test } from '@jest/globals'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { failbackView } from '../../../src/cli/views/failover.js'
import type { FailbackResult } from '../../../src/dr/failback/failback.js'
import { commandsIn, textOf } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import { A, AP, B, EU, type Layout, US, USER } from '../../world/layout.js'
import { failBackOne, failOverOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'
import { COLD, failBackToSource, failOverFromSource, TWO_BY_TWO } from '../outage-steps.js'

test.each([
  ['cmu', 'DEGRADED'],
  ['cloudhsm-cli', 'DEGRADED'],
  ['cloudhsm-cli', 'CREATE_IN_PROGRESS'],
] as const)("with %s, a failback isn't done if a returning HSM is %s", async (utility, state) => {
  const world = await failedOverWorld({ utility })
  const { hsmId } = world.hsms.add(A, state)
  const result = await failBackToSource(world)
  expect(result).toMatchObject({ outcome: 'partial', isOver: true })
  expect(screenOf(result)).toContain(`${hsmId} (${US}) is ${state}`)
  expect(screenOf(result)).toContain("don't move it yet")
  expect(commandsIn(result.next)).toEqual(['lockstep check payments'])
})

test("a failback isn't done if a returning cluster degrades while its keys are copied", async () => {
  const world = await failedOverWorld({ utility: 'cloudhsm-cli' })
  world.hsms.makeKey(EU, 'customer')
  world.calls.at({ name: 'replicateKey' }, () => world.hsms.clusterStates.set(A, 'DEGRADED'))
  expect(await failBackToSource(world)).toMatchObject({
    outcome: 'partial',
    findings: [{ code: 'CLUSTER_UNUSABLE', region: US }, { severity: 'note' }],
  })
})

test("a failback isn't done if a returning HSM becomes ACTIVE too late to be tried", async () => {
  const world = await failedOverWorld({ utility: 'cmu' })
  const added = world.hsms.add(A, 'CREATE_IN_PROGRESS')
  world.calls.at({ name: 'login', region: US }, () => {
    added.state = 'ACTIVE'
  })
  const { outcome, findings } = await failBackToSource(world)
  expect(outcome).toBe('partial')
  expect(findings[0]?.code).toBe('CLUSTER_UNUSABLE')
})

test('a failback names a DEGRADED HSM even if that is skipped', async () => {
  const world = await failedOverWorld()
  const { hsmId } = world.hsms.add(A, 'DEGRADED')
  const result = await world.run((family) =>
    failBackOne(family, { skip: skipping(hsmId), confirm: world.confirm }),
  )
  expect(screenOf(result)).toContain(`${hsmId} (${US}) is DEGRADED`)
})

test('a DEGRADED HSM comes before the resume that it would block', async () => {
  const world = await rotatedWorld({ clusters: TWO_BY_TWO })
  await world.change('rotate', { pauseBefore: EU })
  await failOverFromSource(world)
  world.hsms.add(A, 'DEGRADED')
  expect(commandsIn((await failBackToSource(world)).next)).toEqual(['lockstep check payments'])
})

test('a failback is done although a Region that was never lost has a DEGRADED HSM', async () => {
  const world = await failedOverWorld()
  world.hsms.add(B, 'DEGRADED')
  expect((await failBackToSource(world)).outcome).toBe('done')
})

test('a failback names a returning cluster that has only one HSM, and is still done', async () => {
  const world = await failedOverWorld({ clusters: [US, EU].map((region) => ({ region, hsms: 1 })) })
  const result = await failBackToSource(world)
  expect(result.outcome).toBe('done')
  expect(screenOf(result)).toContain(`${A} has one HSM`)
  expect(screenOf(result)).not.toContain(B)
})

test.each([
  ['the inactive user is locked', ({ hsms }: World) => hsms.lock(USER, US), 'LOGIN_REFUSED'],
  ['the active user sees no key', ({ hsms }: World) => hsms.shareKeys([], US), 'KEYS_MISSING'],
])("a failback with --no-keys isn't done if %s in a returning Region", async (_, harm, code) => {
  const world = await failedOverWorld({
    alternate: true,
    keys: [{ label: 'signing', owner: USER }],
  })
  harm(world)
  const result = await world.run((family) =>
    failBackOne(family, { keys: false, confirm: world.confirm }),
  )
  expect(result).toMatchObject({ outcome: 'partial', isOver: true })
  expect(result.findings[0]).toMatchObject({ code, region: US })
})

test("a failback doesn't suggest deleting a started cluster's HSMs if no returning Region can take its traffic", async () => {
  const world = await rotatedWorld(COLD)
  await world.run((family) =>
    failOverOne(family, { lost: [AP], start: [EU], confirm: world.confirm }),
  )
  const result = await world.run((family) => failBackOne(family, { confirm: world.confirm }))
  expect(result).toMatchObject({ outcome: 'done', followUps: [] })
})

/** Returns a world that has failed over from its source's Region, which answers again. */
async function failedOverWorld(layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ clusters: TWO_BY_TWO, ...layout })
  await failOverFromSource(world)
  world.setLost(US, false)
  return world
}

function screenOf(result: FailbackResult): string {
  return textOf(renderResults([result], failbackView()))
}
