import { expect, test } from '@jest/globals'
import { testFamily } from '../../helpers/families.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../../helpers/workplace.js'

const families = { outdated: testFamily('outdated'), pending: testFamily('pending') }
const fleet = sharedFleet(families)

/** A family whose current password is the variable `OLD`, and whose new one is `NEW`. */
const open = async (name: keyof typeof families) => {
  const place = await fleet.at(name)
  const payments = {
    source: families[name].source,
    destination: families[name].destination,
    user: 'CU:app_crypto',
    'current-password': 'env:OLD',
    'new-password': 'env:NEW',
  }
  await place.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))
  const rotate = async (line: string, env: Record<string, string> = {}) => {
    const args = ['rotate', ...line.split(' '), ...place.resumeFlags, '--yes', '--json']
    const { json } = await place.run(args, { env })
    return json.error?.code ?? json.outcome
  }
  return { place, rotate }
}

test("a family's current password counts only until the store has one, but a typed one always", async () => {
  const { rotate } = await open('outdated')
  expect(await rotate('start payments')).toBe('completed')
  expect(await rotate('start payments', { NEW: 'TEST-new-2' })).toBe('completed')
  const typed = 'start payments --current-password env:OLD'
  expect(await rotate(typed, { NEW: 'TEST-new-3' })).toBe('OLD_PASSWORD_REFUSED')
})

test("a family's new password doesn't replace the pending one", async () => {
  const { place, rotate } = await open('pending')
  await rotate('start payments --pause-before source')
  expect(await rotate('resume payments', { NEW: 'TEST-new-2' })).toBe('completed')
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])
})
