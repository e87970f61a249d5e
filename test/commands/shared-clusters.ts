import { type RunningFleet, simulate } from '../harness/simulator.js'
import { A, ADMIN, B, EU, US } from '../world/layout.js'

/**
 * Simulates two clones with one HSM each, for several families that share them. Each name gets a
 * user, and an empty secret for its state in both Regions. The admin's password is TEST-officer-1.
 */
export function simulateSharedClusters(names: readonly string[]): Promise<RunningFleet> {
  const users = names.map((name) => ({ type: 'CU', name, password: 'TEST-old-1' }))
  return simulate({
    version: 1,
    families: [
      {
        name: 'all',
        users: [{ type: 'CO', name: ADMIN, password: 'TEST-officer-1' }, ...users],
        clusters: [
          { clusterId: A, region: US, hsms: 1 },
          { clusterId: B, region: EU, hsms: 1, clonedFrom: A },
        ],
      },
    ],
    secrets: [US, EU].flatMap((region) => names.map((name) => ({ region, name }))),
  })
}
