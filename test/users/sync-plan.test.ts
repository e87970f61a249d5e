import { expect, test } from '@jest/globals'
import type { UtilityName } from '../../src/clusters/choose-utility.js'
import type { HsmUser } from '../../src/common/hsm-user.js'
import type { TargetProblem } from '../../src/common/problems/rotation.js'
import type { Target } from '../../src/hsm/target.js'
import { chooseTargets, planSync } from '../../src/users/sync-plan.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { app, listsOf } from './lists.js'

const plan = (utility: UtilityName, here: HsmUser[], there: HsmUser[], user = here[0] ?? app()) => {
  const lists = listsOf(here, there)
  const targets = lists.map(({ target }) => target)
  return planSync(utility, { user, origins: [targets[0] as Target], destinations: targets }, lists)
}

test.each<[UtilityName, Partial<HsmUser> | null, string | null]>([
  ['cloudhsm-cli', null, null],
  ['cloudhsm-cli', {}, 'USER_EXISTS'],
  ['cloudhsm-cli', { type: 'CO' }, 'USER_EXISTS'],
  ['cmu', null, null],
  ['cmu', { name: 'APP' }, null],
  ['cmu', { name: 'other' }, 'USER_ID_TAKEN'],
  ['cmu', { type: 'CO' }, 'USER_ID_TAKEN'],
  ['cmu', { userId: 4 }, 'USER_ID_DIFFERS'],
  ['cmu', { mfa: true }, 'USER_HAS_KEYS'],
])('with %s, a destination whose user is %j has the obstacle %s', (utility, there, obstacle) => {
  expect(plan(utility, [app()], there === null ? [] : [app(there)]).to).toMatchObject([
    { obstacle },
  ])
})

test.each<[string, HsmUser[], HsmUser[]]>([
  ['USER_NOT_FOUND', [], []],
  ['USER_MISSING', [], [app()]],
  ['USER_INCONSISTENT', [app({ inconsistent: ['locked'] })], []],
  ['USER_NOT_ROTATABLE', [app({ name: 'kmsuser' })], []],
])('there is no plan if the origin has the problem %s', (code, here, there) => {
  expect(() => plan('cloudhsm-cli', here, there)).toThrow(code)
})

test('an unusable HSM stops users sync only if it would be a destination', async () => {
  const targets = listsOf([], []).map(({ target }) => target)
  const where = { region: 'eu-west-1', clusterId: 'cluster-a', hsmIds: ['hsm-3'] }
  const listed = {
    targets,
    problems: [{ code: 'HSM_NOT_ACTIVE', where } as unknown as TargetProblem],
  }
  expect(chooseTargets({ from: 'hsm-1', to: ['hsm-2'] }, listed).destinations).toEqual([targets[1]])
  for (const to of [undefined, ['hsm-3'], ['cluster-a']]) {
    expect(() => chooseTargets({ from: 'hsm-1', to }, listed)).toThrow('HSM_NOT_ACTIVE')
  }
  expect(
    (await operatorErrorOf(() => chooseTargets({ from: 'hsm-1', to: ['hsm-9'] }, listed))).message,
  ).toContain("--to can't be hsm-9")
  expect(
    (await operatorErrorOf(() => chooseTargets({ from: 'hsm-1', to: ['hsm-1'] }, listed))).message,
  ).toContain('the only destination')
})
