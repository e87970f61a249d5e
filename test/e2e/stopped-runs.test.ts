import { describe, expect, test } from '@jest/globals'
import { expectRolledBack, USER } from '../helpers/cli-rotation.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const fleet = sharedFleet({
  back: testFamily('back', { source: 2 }),
  apart: testFamily('apart'),
  pausing: testFamily('pausing'),
})

describe('rollback of a paused run', () => {
  test('restores the old password on every HSM; another rollback or resume changes nothing', async () => {
    const place = await fleet.at('back')
    expect((await place.start(['--pause-before=finalize'])).exitCode).toBe(4)
    expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, true, true])
    expect(await place.stored('pending')).not.toBeNull()

    await expectRolledBack(place, await place.rollback())

    const after = await place.truth({ counters: true })
    for (const again of [place.rollback, place.resume, place.status]) await expectRolledBack(place, await again())
    expect(await place.truth({ counters: true })).toEqual(after)
  })

  test('with no HSM left on the old password and none known it is refused, and forward goes on', async () => {
    const place = await fleet.at('apart')
    const paused = await place.startWithoutOld(['--accept-no-way-back', '--pause-before=finalize'])
    expect(paused.exitCode).toBe(4)
    const refused = await place.rollback()
    expect(refused.exitCode).toBe(3)
    expect(refused.json).toMatchObject({ outcome: 'paused', error: { code: 'NO_WAY_BACK' } })
    expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])
    const resumed = await place.resume()
    expect(resumed.exitCode).toBe(0)
    expect(resumed.json.outcome).toBe('completed')
  })
})

test('an open rotation keeps another one off its clusters (exit 5), and its name leads to it', async () => {
  const place = await fleet.at('pausing')
  const paused = await place.start(['--pause-before=change'])
  expect(paused.exitCode).toBe(4)
  const { rotationId } = paused.json
  const second = await place.start()
  expect(second.exitCode).toBe(5)
  expect(second.json.error.code).toBe('ROTATION_OPEN')
  expect(second.json.error.suggestions).toContain(`lockstep rotate resume --rotation ${rotationId}`)
  const back = await place.run(['rotate', 'rollback', '--rotation', rotationId, ...place.againFlags, '--json'])
  expect(back.exitCode).toBe(0)
  expect(await place.stored('pending')).toBeNull()
})
