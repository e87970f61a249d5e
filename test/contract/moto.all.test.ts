import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { isInstalled } from '../helpers/installed.js'
import { testState } from '../state/in-secrets-manager.js'
import { type Moto, startMoto } from './moto.js'
import { SECRET_BELIEFS } from './secret-beliefs.js'
import { startStandIns } from './stand-ins.js'

afterAll(runUtilitiesInProcess())

const describeWithMoto = isInstalled('moto_server', 'the state and the beliefs, on moto')
  ? describe
  : describe.skip

describeWithMoto("moto's Secrets Manager", () => {
  let moto: Moto | undefined
  beforeAll(async () => {
    moto = await startMoto()
  })
  afterAll(() => moto?.stop())

  for (const { fact, check, motoLacks } of SECRET_BELIEFS) {
    const checkOnMoto = async () => check((await startStandIns({ moto })).secrets)
    if (motoLacks === undefined) test(fact, checkOnMoto)
    // This fails once moto has what it lacks. Then remove `motoLacks` from the belief.
    else
      test(`moto can't tell whether ${fact}, because ${motoLacks.reason}`, () =>
        expect(checkOnMoto()).rejects.toThrow(motoLacks.error))
  }
  testState(() => startStandIns({ moto }))
})
