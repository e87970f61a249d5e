import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { SECRET_ASSUMPTIONS } from '../../src/selftest/secret-assumptions.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { isInstalled } from '../harness/installed.js'
import { type Moto, startMoto } from '../harness/moto.js'
import { startStandIns } from './stand-ins.js'
import { describeStateTests } from './state-tests.js'

afterAll(runUtilitiesInProcess())

/** The tests that moto can't run: why, and a part of the error that they end with there. */
const MOTO_LACKS: Record<string, { reason: string; error: string }> = {
  permissions: { reason: "it doesn't enforce a secret's policy", error: "put wasn't denied" },
  'kept-label': { reason: 'it gives a replaced version only AWSPREVIOUS', error: 'strictly equal' },
  // moto answers with an HTML error page.
  promotion: { reason: 'it has no StopReplicationToReplica', error: 'Deserialization error' },
}

const describeWithMoto = isInstalled('moto_server', 'the state and the assumptions, on moto')
  ? describe
  : describe.skip

describeWithMoto("moto's Secrets Manager", () => {
  let moto: Moto | undefined
  beforeAll(async () => {
    moto = await startMoto()
  })
  afterAll(() => moto?.stop())

  for (const assumption of SECRET_ASSUMPTIONS) {
    const testOnMoto = async () => assumption.test((await startStandIns({ moto })).secrets)
    const lack = MOTO_LACKS[assumption.id]
    if (lack === undefined) test(assumption.claim, testOnMoto)
    // This fails once moto has what it lacks. Then remove that entry of `MOTO_LACKS`.
    else
      test(`moto can't run the test ${assumption.id}, because ${lack.reason}`, () =>
        expect(testOnMoto().catch((error) => Promise.reject(error.cause ?? error))).rejects.toThrow(
          lack.error,
        ))
  }
  describeStateTests(() => startStandIns({ moto }))
})
