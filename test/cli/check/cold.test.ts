import { expect, test } from '@jest/globals'
import type { ColdCluster } from '../../../src/check/result.js'
import { adviseColdStart, describeCold } from '../../../src/cli/check/cold.js'
import { renderPrometheus } from '../../../src/cli/check/metrics.js'
import type { ClusterId, RegionName } from '../../../src/common/ids.js'
import { checkOf, readyFamily } from './checked-families.js'

const backup = {
  backupId: 'backup-b',
  createdAt: '2026-09-30T03:00:00Z',
  mayHaveOlderPasswords: false,
}
const COLD: ColdCluster = {
  clusterId: 'cluster-bbbbbbbbbbb' as ClusterId,
  region: 'eu-west-1' as RegionName,
  profile: 'dr',
  zones: ['eu-west-1a', 'eu-west-1b'],
  backup,
  isBehind: false,
}

const familyWith = (changes: Partial<ColdCluster>) =>
  readyFamily('payments', { state: 'cold', cold: [{ ...COLD, ...changes }] })

test.each<[string, Partial<ColdCluster>]>([
  ['from a backup of 2026-09-30.', {}],
  ['and need a repair then.', { isBehind: true }],
  ['and may need a repair then.', { backup: { ...backup, mayHaveOlderPasswords: true } }],
  ['no backup was seen', { backup: null }],
])('a check says "%s" of a cold cluster with %j', (words, changes) => {
  expect(describeCold(familyWith(changes).regions).join()).toContain(words)
})

test('a cold Region has a metric of its own, and none that says ready or not', () => {
  const lines = renderPrometheus(checkOf(familyWith({}))).split('\n')
  expect(lines.filter((line) => line.includes('eu-west-1'))).toEqual([
    'lockstep_region_cold{family="payments",region="eu-west-1"} 1',
  ])
})

test("a cold start puts its HSMs into two zones, with the cluster's profile", () => {
  const [first, , second] = adviseColdStart(COLD)
  expect(first?.command).toContain('--availability-zone eu-west-1a --region eu-west-1 --profile dr')
  expect(second?.command).toContain('--availability-zone eu-west-1b')
})
