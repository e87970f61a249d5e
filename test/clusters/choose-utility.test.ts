import { expect, test } from '@jest/globals'
import { chooseUtility } from '../../src/clusters/choose-utility.js'
import { twoClones } from '../helpers/clusters.js'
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
    warnings: [
      {
        code: 'CANNOT_REPLICATE_TO_HSM1',
        cluster: { clusterId: a.clusterId, region: a.region },
        hsmType: 'hsm1.medium',
        newerType: 'hsm2m.medium',
      },
    ],
  })
})

test('--utility cmu is refused for hsm2m.medium, with the flag that works', async () => {
  expect(await operatorErrorOf(() => chooseUtility('cmu', mixed))).toMatchObject({
    code: 'HSM_TYPE_NOT_SUPPORTED',
    exitCode: 3,
    next: [{ flags: { utility: 'cloudhsm-cli' } }],
  })
})
