import { afterAll, describe, expect, test } from '@jest/globals'
import { UTILITIES } from '../../src/core/model/utility.js'
import type { Assumption } from '../../src/selftest/assumption.js'
import { HSM_ASSUMPTIONS } from '../../src/selftest/hsm-assumptions.js'
import type { HsmTestbed } from '../../src/selftest/hsm-testbed.js'
import { SECRET_ASSUMPTIONS } from '../../src/selftest/secret-assumptions.js'
import type { Switches } from '../../src/simulator/core/switches.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { OLD } from '../hsm/fleet.js'
import { FAILS_WITH } from './fails-with.js'
import { type StandIns, startStandIns } from './stand-ins.js'
import { describeStateTests } from './state-tests.js'

afterAll(runUtilitiesInProcess())

describe.each(UTILITIES)('the simulated %s', (utility) => {
  testAssumptions(HSM_ASSUMPTIONS[utility], async (assumption, switches) =>
    checkHsms(assumption, await startStandIns({ utility, switches })),
  )

  test("a wrong admin's password costs a testbed one failed login", async () => {
    const { sim, openHsmTestbed } = await startStandIns({ utility })
    const testbed = await openHsmTestbed(OLD)
    await expect(testbed.requireAdminEverywhere()).rejects.toThrow()
    const afterOne = await sim.state()
    await expect(testbed.openAsAdmin()).rejects.toThrow()
    await testbed.cleanUp()
    expect(await sim.state()).toEqual(afterOne)
  })
})

describe("the simulator's Secrets Manager", () => {
  testAssumptions(SECRET_ASSUMPTIONS, async (assumption, switches) => {
    const { secrets } = await startStandIns({ switches })
    await assumption.test(secrets)
    const made = [...secrets.created]
    await secrets.cleanUp()
    for (const secret of made) await expect(secret.describe()).rejects.toThrow('has no secret')
  })
  describeStateTests(startStandIns)
})

test('each entry of FAILS_WITH belongs to a test', () => {
  const ids = [...Object.values(HSM_ASSUMPTIONS).flat(), ...SECRET_ASSUMPTIONS].map(({ id }) => id)
  expect(ids).toEqual(expect.arrayContaining(Object.keys(FAILS_WITH)))
})

/** Declares a test that each assumption holds, and another that it fails with its `FAILS_WITH`. */
function testAssumptions<Testbed>(
  assumptions: readonly Assumption<Testbed>[],
  check: (assumption: Assumption<Testbed>, switches?: Partial<Switches>) => Promise<void>,
): void {
  for (const assumption of assumptions) {
    const failsWith = FAILS_WITH[assumption.id]
    test(assumption.claim, () => check(assumption))
    if (failsWith === undefined) continue
    test(`with ${JSON.stringify(failsWith)}, the test ${assumption.id} fails`, () =>
      expect(check(assumption, failsWith)).rejects.toMatchObject({ code: 'ERR_ASSERTION' }))
  }
}

/**
 * Tests an assumption, and cleans up. Whether the assumption holds or not, every HSM must have its
 * earlier users and keys afterward, and no others.
 */
async function checkHsms(
  assumption: Assumption<HsmTestbed>,
  { sim, openHsmTestbed }: StandIns,
): Promise<void> {
  const [before] = (await sim.state()).hsms
  const [keysBefore] = sim.keys()
  const testbed = await openHsmTestbed()
  try {
    await assumption.test(testbed)
  } finally {
    await testbed.cleanUp()
    for (const { users } of (await sim.state()).hsms) expect(users).toEqual(before?.users)
    for (const keys of sim.keys()) expect(keys).toEqual(keysBefore)
  }
}
