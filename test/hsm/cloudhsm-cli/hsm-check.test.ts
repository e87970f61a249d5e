import { afterAll, expect, test } from '@jest/globals'
import type { Target } from '../../../src/hsm/target.js'
import { runUtilitiesInProcess } from '../../helpers/in-process-utilities.js'
import { A, APP, DONE, failureOf, idsOf, lastHsm, NEW, OLD, SEND, startFleet } from '../fleet.js'

afterAll(runUtilitiesInProcess())

/**
 * The simulated program stops waiting for a silent HSM after this time, and continues without it.
 */
const IMPATIENT = { behaviour: { cliTimeoutMs: 500 } }

const skippingLast = (target: Target): Target => ({
  ...target,
  hsms: target.hsms.slice(0, -1),
  ignored: [lastHsm(target)],
})

test('a missing HSM that accepts connections fails the session, and only its cluster is named', async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli', IMPATIENT)
  await sim.fault('silent', '--hsm', lastHsm(a))
  expect(await failureOf(open([a]))).toMatchObject({
    kind: 'not-responding',
    where: { clusterId: A, hsmIds: [] },
  })
  await sim.fault('silent', '--off')
  await open([a])
})

test.each([
  'unreachable',
  'silent',
])("a skipped HSM that is %s doesn't stop a write", async (fault) => {
  const { sim, a, openAsAdmin, changed } = await startFleet('cloudhsm-cli', IMPATIENT)
  await sim.fault(fault, '--hsm', lastHsm(a))
  const target = skippingLast(a)
  expect(await (await openAsAdmin(target)).setPassword(target, APP, NEW, SEND)).toEqual(DONE)
  expect(await changed()).toEqual(idsOf(target))
})

test("a skipped HSM that is up doesn't count for a needed one that is down", async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli')
  const down = idsOf(a).slice(0, 1)
  await sim.fault('unreachable', '--hsm', ...down)
  expect(await failureOf(open([skippingLast(a)]))).toMatchObject({
    kind: 'unreachable',
    where: { hsmIds: down },
  })
})

test('a skipped HSM that comes back fails only one session', async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli')
  await sim.fault('unreachable', '--hsm', lastHsm(a))
  await open([skippingLast(a)])
  await sim.fault('unreachable', '--off')
  expect(await failureOf(open([skippingLast(a)]))).toMatchObject({ kind: 'hsms-changed' })
  await open([skippingLast(a)])
})

test('an added HSM fails sessions until the target lists it', async () => {
  const { sim, a, open, targetIn } = await startFleet('cloudhsm-cli')
  await open([a])
  await sim.fault('added', '--cluster', A)
  expect(await failureOf(open([a]))).toMatchObject({ kind: 'hsms-changed' })
  await open([await targetIn(A)])
})

test("a successful login doesn't count if an HSM was lost in it", async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli', {
    behaviour: { cliLoginRefusedByOne: 'success' },
  })
  const session = await open([a])
  await sim.fault('drop', '--hsm', lastHsm(a), '--operation', 'login')
  expect(await failureOf(session.login(a, APP, OLD, SEND))).toMatchObject({ kind: 'disconnected' })
})

test.each([
  'left-out',
  'listed',
])("a lost HSM that is %s in hsm-info doesn't refuse a login", async (reading) => {
  const { sim, a, open } = await startFleet('cloudhsm-cli', {
    behaviour: { cliLostInHsmInfo: reading },
  })
  const session = await open([a])
  await sim.fault('drop', '--hsm', lastHsm(a), '--operation', 'login')
  expect(await failureOf(session.login(a, APP, OLD, SEND))).toMatchObject({ kind: 'disconnected' })
})

test.each([
  'distinct',
  'equal',
])("with %s serial numbers, a list of users doesn't count if an HSM was lost in it", async (cliSerialNumbers) => {
  const { sim, a, open } = await startFleet('cloudhsm-cli', { behaviour: { cliSerialNumbers } })
  const session = await open([a])
  await sim.fault('drop', '--hsm', lastHsm(a), '--operation', 'list')
  expect(await failureOf(session.listUsers())).toMatchObject({ kind: 'disconnected' })
})
