import { expect, test } from '@jest/globals'
import type { DiscoveryProblem } from '../../../src/clusters/discovery/region-problems.js'
import { problemAdvice } from '../../../src/clusters/discovery/region-problems.js'

const silent = (region: string, more: Partial<DiscoveryProblem>): DiscoveryProblem => ({
  ...{
    region,
    profile: null,
    error: 'so the test wants it',
    kind: 'failed',
    operation: 'DescribeClusters',
    named: true,
  },
  ...more,
})
const unknownKeys = 'UnrecognizedClientException: The security token included in the request is invalid.'

test.each([
  ['a cause that is known', silent('eu-west-1', { advice: ['aws login'] }), ['aws login']],
  [
    'a permission',
    silent('eu-west-1', { kind: 'denied' }),
    [expect.stringMatching(/^allow cloudhsm:DescribeClusters/)],
  ],
  [
    'a Region that the account has not',
    silent('ap-east-1', { kind: 'not-enabled', profile: 'prod' }),
    ['aws account enable-region --region-name ap-east-1 --profile prod'],
  ],
  [
    'keys that are unknown where every account is: no permission mends it',
    silent('eu-west-1', { kind: 'denied', error: unknownKeys }),
    [expect.stringMatching(/^aws sts get-caller-identity {3}/)],
  ],
  [
    'keys that are unknown where the account may not be',
    silent('ap-east-1', { kind: 'denied', error: unknownKeys }),
    [expect.stringContaining('get-region-opt-status'), expect.stringContaining('get-caller-identity')],
  ],
  [
    'keys that have expired',
    silent('eu-west-1', { kind: 'no-credentials', error: 'ExpiredTokenException: no', profile: 'prod' }),
    ['renew the keys of profile "prod", which have expired'],
  ],
  ['anything else', silent('eu-west-1', {}), []],
])('what mends %s', (_, problem, advice) => {
  expect(problemAdvice([problem, problem])).toEqual(advice)
})
