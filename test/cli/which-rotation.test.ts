import { expect, test } from '@jest/globals'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const hsmType = 'hsm2m.medium'
const fleet = sharedFleet({ older: testFamily('older', { hsmType }), newer: testFamily('newer', { hsmType }) })

test('a command without a name takes the only open rotation, and refuses if there are several', async () => {
  const [older, newer] = [await fleet.at('older'), await fleet.at('newer')]
  const sameHost = { env: { LOCKSTEP_STATE_DIR: older.stateDir } }
  const pause = ['--current-password=env:OLD', '--pause-before=change']
  const first = (await older.start(pause)).json.rotationId
  const second = (await newer.start(pause, sameHost)).json.rotationId

  const refused = await older.rollback()
  expect([refused.exitCode, refused.json.error.code]).toEqual([2, 'SEVERAL_ROTATIONS'])
  for (const id of [first, second]) expect(refused.json.error.suggestions.join()).toContain(`--rotation ${id}`)

  expect((await newer.resume([`--rotation=${second}`], sameHost)).exitCode).toBe(0)
  expect((await older.status()).json.rotationId).toBe(first)
  expect((await older.rollback()).json).toMatchObject({ rotationId: first, outcome: 'rolled-back' })
})
