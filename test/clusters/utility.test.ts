import { describe, expect, test } from '@jest/globals'
import type { Cluster } from '../../src/clusters/cluster.js'
import { chooseUtility, migrationWarnings, outOfSupport } from '../../src/clusters/utility.js'
import { clusterOf, twoClones } from '../helpers/clusters.js'
import { operatorErrorOf } from '../helpers/errors.js'

const { a, b } = twoClones('hsm1.medium')
const newer = (cluster: Cluster): Cluster => ({ ...cluster, hsmType: 'hsm2m.medium' })

describe('the utility for clusters', () => {
  test.each([
    ['auto', [a, b], 'cmu'],
    ['auto', [newer(a), newer(b)], 'cloudhsm-cli'],
    ['auto', [{ ...a, hsmType: 'hsm9.large' }], 'cloudhsm-cli'],
    ['cmu', [a, b], 'cmu'],
    ['cloudhsm-cli', [a, b], 'cloudhsm-cli'],
  ] as const)('%s', (choice, clusters, utility) => {
    expect(chooseUtility(choice, clusters)).toEqual({ utility, warnings: [] })
  })

  test('clusters of both types are driven by cloudhsm-cli, with a warning', () => {
    const warning =
      'the clusters differ in their HSM type (us-east-1/cluster-aaaaaaaaaaa hsm1.medium, eu-west-1/cluster-bbbbbbbbbbb hsm2m.medium): AWS does not support replicating a user from hsm2m.medium to hsm1.medium'
    for (const choice of ['auto', 'cloudhsm-cli'] as const) {
      expect(chooseUtility(choice, [a, newer(b)])).toEqual({ utility: 'cloudhsm-cli', warnings: [warning] })
    }
  })

  test('cmu is refused where it cannot work', async () => {
    const error = await operatorErrorOf(() => chooseUtility('cmu', [a, newer(b)]))
    expect([error.code, error.exitCode]).toEqual(['HSM_TYPE_NOT_SUPPORTED', 3])
    expect(error.message).toBe(
      'cluster eu-west-1/cluster-bbbbbbbbbbb consists of hsm2m.medium HSMs, and the management utility works with hsm1.medium only',
    )
    expect(error.next[0]).toContain('--utility cloudhsm-cli')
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
] as const)('%s %s on %s: %s', (utility, version, day, said) => {
  const text = outOfSupport(utility, version, new Date(`${day}T12:00:00Z`))
  expect(text === null ? null : text.slice(0, said?.length)).toBe(said)
})

test('a migration is spoken of while it can be rolled back, also where AWS gives no time that can be read', () => {
  const migrated = (hsmTypeRollbackExpiration: string | null) =>
    clusterOf('a', 'us-east-1', [], { hsmTypeRollbackExpiration })
  const spoken = (until: string | null) => migrationWarnings([migrated(until)], new Date('2026-11-29T12:00:00Z')).length
  expect(['2026-11-29T12:00:01.000Z', '2026-11-29T12:00:00.000Z', '"soon"', null].map(spoken)).toEqual([1, 0, 1, 0])
})
