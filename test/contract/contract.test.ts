import { afterAll, describe, expect, test } from '@jest/globals'
import { UTILITIES } from '../../src/common/utility.js'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { OLD } from '../hsm/fleet.js'
import { testState } from '../state/in-secrets-manager.js'
import type { Belief } from './belief.js'
import { HSM_BELIEFS } from './hsm-beliefs.js'
import type { HsmLab } from './hsm-lab.js'
import { SECRET_BELIEFS } from './secret-beliefs.js'
import { type StandIns, startStandIns } from './stand-ins.js'

afterAll(runUtilitiesInProcess())

describe.each(UTILITIES)('the simulated %s', (utility) => {
  testBeliefs(HSM_BELIEFS[utility], async (belief, switches) =>
    checkHsms(belief, await startStandIns({ utility, switches })),
  )

  test("a wrong admin's password costs the suite one failed login", async () => {
    const { sim, openHsmLab } = await startStandIns({ utility })
    const lab = await openHsmLab(OLD)
    await expect(lab.requireAdmin()).rejects.toThrow()
    const afterOne = await sim.state()
    await expect(lab.openAsAdmin()).rejects.toThrow()
    await lab.cleanUp()
    expect(await sim.state()).toEqual(afterOne)
  })
})

describe("the simulator's Secrets Manager", () => {
  testBeliefs(SECRET_BELIEFS, async (belief, switches) => {
    const { secrets } = await startStandIns({ switches })
    await belief.check(secrets)
    const made = [...secrets.left]
    await secrets.cleanUp()
    for (const secret of made) await expect(secret.describe()).rejects.toThrow('has no secret')
  })
  testState(startStandIns)
})

function testBeliefs<Lab>(
  beliefs: readonly Belief<Lab>[],
  check: (belief: Belief<Lab>, switches?: Belief<Lab>['failsWith']) => Promise<void>,
): void {
  for (const belief of beliefs) {
    const { fact, failsWith } = belief
    test(fact, () => check(belief))
    if (failsWith === undefined) continue
    test(`with ${JSON.stringify(failsWith)}, it's false that ${fact}`, () =>
      expect(check(belief, failsWith)).rejects.toMatchObject({ code: 'ERR_ASSERTION' }))
  }
}

/** Whether the belief holds or not, every HSM must have its earlier users and keys afterward, and no others. */
async function checkHsms(belief: Belief<HsmLab>, { sim, openHsmLab }: StandIns): Promise<void> {
  const [before] = (await sim.state()).hsms
  const [keysBefore] = sim.keys()
  const lab = await openHsmLab()
  try {
    await belief.check(lab)
  } finally {
    await lab.cleanUp()
    for (const { users } of (await sim.state()).hsms) expect(users).toEqual(before?.users)
    for (const keys of sim.keys()) expect(keys).toEqual(keysBefore)
  }
}
