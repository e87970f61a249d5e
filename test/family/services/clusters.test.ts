import { afterEach, expect, jest, test } from '@jest/globals'
import { reachClusters } from '../../../src/family/services/clusters.js'
import { ACCOUNT, MemoryAws, twoClones } from '../../helpers/clusters.js'

const { a, b } = twoClones()
const recorded = [a, b].map((cluster) => ({ ...cluster, account: ACCOUNT, hsmIds: [] }))

afterEach(() => {
  jest.useRealTimers()
})

test('a resume waits 3 seconds for an unrelated Region, and only once', async () => {
  const aws = new MemoryAws([a, b], { 'ap-south-1': 'hangs' })
  const { inventory } = await reachClusters(aws, {}, recorded, [])
  jest.useFakeTimers()
  const onListed = jest.fn()
  const listing = inventory.list(recorded).then(onListed)
  await jest.advanceTimersByTimeAsync(2_900)
  expect(onListed).not.toHaveBeenCalled()
  await jest.advanceTimersByTimeAsync(100)
  await listing
  expect((await inventory.list(recorded)).size).toBe(2)
})

test('a resume asks each Region once, but no skipped one, and with no other profile', async () => {
  const aws = new MemoryAws([a, b])
  aws.scope = { ...aws.scope, profiles: ['prod', 'other'] }
  const ofProd = recorded.map((cluster) => ({ ...cluster, profile: 'prod' }))
  const { inventory } = await reachClusters(aws, {}, ofProd, [b.region])
  await inventory.list(ofProd.slice(0, 1))
  expect(aws.asked.toSorted()).toEqual(['ap-south-1', a.region])
})
