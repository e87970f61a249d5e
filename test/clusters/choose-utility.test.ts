import { expect, test } from '@jest/globals'
import {
  chooseUtility,
  migrationWarnings,
  outOfSupport,
} from '../../src/clusters/choose-utility.js'
import { clusterOf, twoClones } from '../helpers/clusters.js'
import { operatorErrorOf } from '../helpers/errors.js'

const { a, b } = twoClones('hsm1.medium')
const mixed = [a, { ...b, hsmType: 'hsm2m.medium' }]

test.each([
  ['auto', 'hsm1.medium', 'cmu'],
  ['auto', 'hsm2m.medium', 'cloudhsm-cli'],
  ['auto', 'hsm9.large', 'cloudhsm-cli'],
  ['cmu', 'hsm1.medium', 'cmu'],
  ['cloudhsm-cli', 'hsm1.medium', 'cloudhsm-cli'],
] as const)('--utility %s with %s clusters means %s', (choice, hsmType, utility) => {
  expect(chooseUtility(choice, Object.values(twoClones(hsmType)))).toEqual({
    utility,
    warnings: [],
  })
})

test('clusters of both HSM types use CloudHSM CLI, with a warning about the older one', () => {
  expect(chooseUtility('auto', mixed)).toEqual({
    utility: 'cloudhsm-cli',
    warnings: [expect.stringContaining(`${a.clusterId} is hsm1.medium`)],
  })
})

test('--utility cmu is refused for hsm2m.medium, with the flag that works', async () => {
  expect(await operatorErrorOf(() => chooseUtility('cmu', mixed))).toMatchObject({
    code: 'HSM_TYPE_NOT_SUPPORTED',
    exitCode: 3,
    next: [{ flags: { utility: 'cloudhsm-cli' } }],
  })
})

test.each([
  ['cloudhsm-cli', '5.9.0', '2026-11-29', 'cloudhsm-cli 5.9.0 is out of support'],
  ['cloudhsm-cli', '5.15.0', '2026-11-29', 'cloudhsm-cli 5.15.0 is out of support'],
  ['cloudhsm-cli', '5.16.2', '2026-11-29', 'cloudhsm-cli 5.16.2 is out of support'],
  ['cloudhsm-cli', '5.17.1', '2026-11-29', null],
  ['cloudhsm-cli', '5.17.1', '2027-03-20', 'cloudhsm-cli 5.17.1 is out of support'],
  ['cloudhsm-cli', '5.18.1', '2026-11-29', null],
  ['cloudhsm-cli', '5.19.0', '2029-01-01', null],
  ['cloudhsm-cli', null, '2029-01-01', null],
  ['cmu', null, '2026-03-31', null],
  ['cmu', null, '2026-04-01', 'cloudhsm_mgmt_util is out of support'],
] as const)('the support warning for %s %s on %s is %s', (utility, version, day, expected) => {
  const text = outOfSupport(utility, version, new Date(`${day}T12:00:00Z`))
  expect(text === null ? null : text.slice(0, expected?.length)).toBe(expected)
})

test('a migration gets a warning while it can be rolled back, or if AWS sends an unreadable time', () => {
  const migrated = (hsmTypeRollbackExpiration: string | null) =>
    clusterOf('a', 'us-east-1', [], { hsmTypeRollbackExpiration })
  const warningCount = (until: string | null) =>
    migrationWarnings([migrated(until)], new Date('2026-11-29T12:00:00Z')).length
  expect(
    ['2026-11-29T12:00:01.000Z', '2026-11-29T12:00:00.000Z', '"soon"', null].map(warningCount),
  ).toEqual([1, 0, 1, 0])
})
