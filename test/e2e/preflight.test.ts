import { expect, test } from '@jest/globals'
import { failuresOf } from '../helpers/cli-rotation.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import type { Workplace } from '../helpers/workplace.js'

const families = {
  limited: testFamily('limited', { source: 2 }),
  locked: testFamily('locked', { source: 2 }),
  wrong: testFamily('wrong', { source: 2, destination: 2 }),
}
const fleet = sharedFleet(families)
process.env['TEST_OTHER'] = 'TEST-other-1'

/** Refused before anything was begun, and the HSMs are as they were. */
const expectRefused = async (place: Workplace, code: string, words: RegExp, args: readonly string[] = []) => {
  const before = await place.truth()
  const ended = await place.start(args)
  expect([ended.exitCode, ended.json.error.code]).toEqual([3, code])
  expect(ended.json.error.message).toMatch(words)
  expect(await place.truth()).toEqual(before)
  expect(await place.kept()).toEqual({ rotations: [], store: false, locks: [] })
  return ended
}

test('a migration in progress: nothing is begun', async () => {
  const place = await fleet.at('limited')
  await fleet.fault('limited-write', '--cluster', families.limited.source.slice(10))
  await expectRefused(place, 'CLUSTER_NOT_ACTIVE', /MODIFY_IN_PROGRESS/)
})

test('a locked user stops the start, and the advised command shows the lock', async () => {
  const place = await fleet.at('locked')
  const { source } = await place.hsmIds()
  await fleet.fault('failures', '--user', 'CU:app_crypto', '--count', '5', ...source.flatMap((id) => ['--hsm', id]))
  await expectRefused(place, 'USER_LOCKED', /CU:app_crypto/)
  await fleet.fault('failures', '--user', 'CU:app_crypto', '--count', '0', '--hsm', source[0] ?? '')
  const { json } = await expectRefused(place, 'USER_INCONSISTENT', /CU:app_crypto/)
  const advice = json.error.suggestions.find((one: string) => one.startsWith('lockstep users drift'))
  const drift = advice
    .replace(/ {3}.*/, '')
    .split(' ')
    .slice(1)
  const { exitCode, stdout } = await place.run(drift)
  expect(exitCode).toBe(6)
  expect(stdout).toMatch(/CU:app_crypto +cluster-locked\w+ +locked +false +true\n/)
})

test('a current password that is wrong costs one failed login on one cluster, and none elsewhere', async () => {
  const place = await fleet.at('wrong')
  const ended = await place.start(['--current-password=env:WRONG'], { env: { WRONG: 'TEST-wrong-1' } })
  expect([ended.exitCode, ended.json.error.code]).toEqual([3, 'CURRENT_REFUSED'])
  expect(ended.json.error.suggestions[0]).toMatch(
    /lockstep users prove --source \S+ --destination .* --password prompt /,
  )
  expect(await failuresOf(place)).toEqual([1, 1, 0, 0])
  // The other utility does not serve these clusters.
  const cmu = await place.start(['--utility=cmu'])
  expect([cmu.exitCode, cmu.json.error.code]).toEqual([3, 'HSM_TYPE_NOT_SUPPORTED'])
  expect(cmu.json.error.suggestions[0]).toContain('--utility cloudhsm-cli')
})
