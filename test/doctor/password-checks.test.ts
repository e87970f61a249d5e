import { expect, jest, test } from '@jest/globals'
import type { Job, Shared } from '../../src/doctor/job.js'
import { checkReplicas } from '../../src/doctor/password-checks.js'
import type { Store } from '../../src/store/store.js'
import { twoClones } from '../helpers/clusters.js'

test('doctor reads the replica of a cluster that is named without its Region', async () => {
  const { b } = twoClones()
  const job = { users: ['CU:app'], alternate: false, clusters: [{ clusterId: b.clusterId }] }
  const shared: Partial<Shared> = { clusters: Promise.resolve([b]) }
  const store = { replicaRegions: () => [b.region, 'ap-south-1'], readCopy: jest.fn() }
  await checkReplicas(job as unknown as Job, shared as Shared, store as unknown as Store)
  expect(store.readCopy.mock.calls).toEqual([['CU:app', b.region]])
})
