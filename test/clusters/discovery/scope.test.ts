import { expect, test } from '@jest/globals'
import { scopeForClusters } from '../../../src/clusters/discovery/scope.js'
import type { RegionName } from '../../../src/common/ids.js'
import { everywhere, ref } from '../../helpers/aws-fixtures.js'

const prod = ref('prod:eu-west-1/cluster-aaaaaaaaaaa')
const bare = ref('cluster-bbbbbbbbbbb')

test("a cluster's profile is searched, and the default credentials if another cluster names none", () => {
  expect(scopeForClusters(everywhere, [prod, bare])).toMatchObject({
    regions: [],
    profiles: ['prod'],
    targets: [{ profile: null, regions: [] }],
  })
  expect(scopeForClusters(everywhere, [prod])).toMatchObject({
    regions: [],
    profiles: ['prod'],
    targets: [],
  })
})

test("a cluster's Region is searched with and without --region", () => {
  const regions = ['us-east-1' as RegionName]
  expect(scopeForClusters({ ...everywhere, regions }, [prod]).regions).toEqual([
    'us-east-1',
    'eu-west-1',
  ])
  expect(scopeForClusters(everywhere, [prod])).toMatchObject({
    regions: [],
    clusterRegions: ['eu-west-1'],
  })
})
