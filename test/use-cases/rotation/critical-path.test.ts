import { expect, test } from '@jest/globals'
import { lengthOf, type PathLength, pathLengths } from '../../../src/domain/rotation/critical-path.js'
import { SPREADS } from '../../../src/domain/rotation/plan.js'
import type { UtilityName } from '../../../src/domain/utility/utility.js'
import { operationsDriven } from '../../bench/as-driven.js'
import { rosterOf } from '../../helpers/rotation.js'
import { planOf } from '../../helpers/run-bench.js'

test.each<[UtilityName, readonly [number, number], number]>([
  ['cmu', [1, 1], 1],
  ['cmu', [3, 3], 5],
  ['cloudhsm-cli', [2, 2], 1],
  ['cloudhsm-cli', [2, 2], 20],
])('by %s no rotation of %j HSMs and %i users is shorter than its plan says, nor twice as long with many', async (utility, clusters, users) => {
  const names = Array.from({ length: users }, (_, nth) => `app_${nth}`)
  const planned = pathLengths(planOf(rosterOf(...clusters), utility, names))
  const driven: PathLength[] = []
  for (const spread of SPREADS) {
    driven.push({ spread, operations: lengthOf(await operationsDriven({ clusters, users }, utility, spread)) })
  }
  for (const [nth, { operations }] of driven.entries()) {
    const least = planned[nth]?.operations ?? Number.POSITIVE_INFINITY
    expect(operations).toBeGreaterThanOrEqual(least)
    if (users >= 20) expect(operations).toBeLessThan(2 * least)
  }
})
