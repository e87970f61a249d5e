import { expect, test } from '@jest/globals'
import { cliFamily, failuresOf, USER } from '../helpers/cli-rotation.js'
import { cmuFamily as testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const families = { cli: cliFamily('cli'), cmu: testFamily('cmu') }
const fleet = sharedFleet(families, { behaviour: { cliLogNoise: 3 } }, { acceptsNoWayBack: true })

test.each([
  'cli',
  'cmu',
] as const)('HSMs that are busy now and then are rotated (%s), and no login is counted', async (name) => {
  const place = await fleet.at(name)
  const { source, destination } = await place.hsmIds()
  for (const hsmId of [...source, ...destination]) await fleet.fault('busy', '--times', '3', '--hsm', hsmId)
  const { json, exitCode, stderr } = await place.start()
  expect([json.error, json.outcome, exitCode]).toEqual([undefined, 'completed', 0])
  expect(stderr).not.toContain('ThreadId')
  expect(new Set(await place.holds(USER, NEW_PASSWORD))).toEqual(new Set([true]))
  expect(new Set(await failuresOf(place))).toEqual(new Set([0]))
})
