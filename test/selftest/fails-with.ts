import type { Switches } from '../../src/simulator/core/switches.js'

/** The simulator's switches with which a test of the selftest must fail, by that test's ID. */
export const FAILS_WITH: Readonly<Record<string, Partial<Switches>>> = {
  'same-password': { acceptsSamePassword: false },
  'failure-count': { loginResetsFailures: false },
  'partial-login': { cliLoginRefusedByOne: 'success' },
  'lost-hsm': { cliQuorumsNeedEveryHsm: false, cliLostInHsmInfo: 'listed' },
  'copy-twice': { cliCopyKeepsReference: false },
  'token-reuse': { repeatedToken: 'overwrite' },
  'token-race': { repeatedToken: 'overwrite' },
  'repeated-write': { repeatedToken: 'overwrite' },
  'kept-label': { replacedVersionKeepsLabels: false },
  'empty-write': { putWithoutValue: 'accept' },
  permissions: { permissionCheckedFirst: false },
}
