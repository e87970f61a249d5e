import { expect, test } from '@jest/globals'
import { failsOnlySomeHsms, type HsmLocation, type Target } from '../../../src/hsm/api/target.js'

/** Returns a target with these HSMs, and with `hsm-skipped`, which it ignores. */
function targetOf(clusterId: string, ...hsmIds: string[]): Target {
  const hsms = hsmIds.map((hsmId) => ({ hsmId, eniIp: '10.0.0.1' }))
  return {
    id: clusterId,
    clusterId,
    region: 'us-east-1',
    hsms,
    ignored: ['hsm-skipped'],
  } as unknown as Target
}

test.each([
  ['one of two HSMs', ['hsm-1'], true],
  ['every HSM that is not skipped', ['hsm-1', 'hsm-2'], false],
  ['no HSM', [], false],
])('whether a failure that names %s leaves its cluster an HSM', (_, hsmIds, expected) => {
  const where = { region: 'us-east-1', clusterId: 'cluster-a', hsmIds } as unknown as HsmLocation
  const other = targetOf('cluster-b', 'hsm-3')
  const perCluster = [targetOf('cluster-a', 'hsm-1', 'hsm-2'), other]
  const perHsm = [targetOf('cluster-a', 'hsm-1'), targetOf('cluster-a', 'hsm-2'), other]
  expect(failsOnlySomeHsms(where, perCluster)).toBe(expected)
  expect(failsOnlySomeHsms(where, perHsm)).toBe(expected)
})
