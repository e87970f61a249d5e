import { expect, test } from '@jest/globals'
import { formatProblems, problemAdvice } from '../../../src/cli/catalog/regions.js'
import type { AwsFailure } from '../../../src/common/problems/aws-failure.js'
import type { DiscoveryProblem } from '../../../src/common/problems/clusters.js'
import { awsFailure } from '../../helpers/aws-failure.js'

const problem = (region: string, change: Partial<DiscoveryProblem>): DiscoveryProblem => ({
  region,
  profile: null,
  failure: awsFailure('failed', 'TEST'),
  operation: 'DescribeClusters',
  named: true,
  ...change,
})
const UNKNOWN_KEYS = awsFailure('denied', 'TEST', 'UnrecognizedClientException')
const NO_SESSION: AwsFailure = {
  kind: 'no-credentials',
  cause: { reason: 'no-session', profile: 'prod', isSso: false, isExpired: true },
}
const REGION_STATUS = 'aws account get-region-opt-status --region-name ap-east-1'

test.each<[string, DiscoveryProblem, string[]]>([
  ['its own advice', problem('eu-west-1', { failure: NO_SESSION }), ['aws login --profile prod']],
  [
    'a missing permission',
    problem('eu-west-1', {
      failure: awsFailure('denied', 'no', 'AccessDenied'),
      operation: 'DescribeBackups',
    }),
    [
      'Allow cloudhsm:DescribeBackups in your IAM and service control policies.',
      "If that is allowed already, the request doesn't meet a Condition there.",
    ],
  ],
  [
    'no opt-in',
    problem('ap-east-1', { failure: awsFailure('not-enabled', 'no'), profile: 'prod' }),
    [`${REGION_STATUS} --profile prod`],
  ],
  [
    'unknown keys',
    problem('eu-west-1', { failure: UNKNOWN_KEYS }),
    ['aws sts get-caller-identity'],
  ],
  [
    'unknown keys or no opt-in',
    problem('ap-east-1', { failure: UNKNOWN_KEYS }),
    [REGION_STATUS, 'aws sts get-caller-identity'],
  ],
  [
    'expired keys',
    problem('eu-west-1', {
      failure: awsFailure('no-credentials', 'no', 'ExpiredTokenException'),
      profile: 'prod',
    }),
    ['Renew the credentials of profile prod.'],
  ],
  ['an unknown cause', problem('eu-west-1', {}), []],
])('a Region with %s gets its advice once', (_, failure, expected) => {
  const advice = problemAdvice([failure, failure])
  expect(
    advice.map((step) => (typeof step !== 'string' && 'command' in step ? step.command : step)),
  ).toEqual(expected)
})

test("Regions with the same failure share a line, even if AWS's message names the Region", () => {
  const denied = (region: string) =>
    problem(region, { failure: awsFailure('denied', `not in ${region}`, 'AccessDenied') })
  expect(
    formatProblems([
      denied('eu-west-1'),
      problem('sa-east-1', { failure: awsFailure('unreachable', 'TEST') }),
      denied('us-east-2'),
    ]),
  ).toEqual([
    'eu-west-1, us-east-2 denied cloudhsm:DescribeClusters: AccessDenied: not in eu-west-1',
    "sa-east-1 didn't answer: TEST",
  ])
})

test('a long list of failed Regions is cut, but keeps those that the operator named', () => {
  const others = Array.from({ length: 20 }, (_, index) =>
    problem(`ap-east-${index}`, { named: false }),
  )
  expect(formatProblems([...others, problem('us-east-1', {})])).toEqual([
    expect.stringMatching(/^us-east-1, .* and 13 more /),
  ])
})
