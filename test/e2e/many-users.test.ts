import { describe, expect, test } from '@jest/globals'
import { OLD_PASSWORD, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD, type Workplace } from '../helpers/workplace.js'

// Enough for several rounds of proofs on an HSM.
const names = Array.from({ length: 8 }, (_, index) => `app_${index + 1}`)
const users = names.map((name) => ({ type: 'CU', name, password: OLD_PASSWORD }))
const userFlags = names.map((name) => `--user=CU:${name}`)
const family = (name: string) => testFamily(name, { source: 2, destination: 2, users })
const fleet = sharedFleet({ dropped: family('dropped'), back: family('back') })

const holding = async (place: Workplace, password: string): Promise<boolean> => {
  const held = await Promise.all(names.map((name) => place.holds(`CU:${name}`, password)))
  return held.flat().every((match) => match === true)
}

describe('a rotation of many users', () => {
  test('a connection lost in one conversation pauses the run, and resume converges', async () => {
    const place = await fleet.at('dropped')
    const [, sibling = ''] = (await place.hsmIds()).source
    await fleet.fault('drop', '--operation', 'change', '--executes', '--hsm', sibling)
    const started = await place.start([...userFlags, '--silence-timeout=5'])
    expect([started.exitCode, started.json.outcome]).toEqual([4, 'paused'])
    await fleet.fault('drop', '--operation', 'change', '--hsm', sibling, '--off')
    expect((await place.resume(['--silence-timeout=2'])).exitCode).toBe(0)
    expect(await holding(place, NEW_PASSWORD)).toBe(true)
  })

  test('a paused run is rolled back for every user', async () => {
    const place = await fleet.at('back')
    expect((await place.start([...userFlags, '--pause-before=finalize'])).exitCode).toBe(4)
    const back = await place.rollback()
    expect([back.exitCode, back.json.outcome]).toEqual([0, 'rolled-back'])
    expect(await holding(place, OLD_PASSWORD)).toBe(true)
  })
})
