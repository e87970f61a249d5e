import { isAlwaysEnabled } from '../../aws/regions.js'
import { groupByCause } from '../../clusters/discovery/region-problems.js'
import { groupBy } from '../../common/group-by.js'
import type { AwsFailure } from '../../common/problems/aws-failure.js'
import { refusalOf } from '../../common/problems/aws-failure.js'
import type { DiscoveryProblem } from '../../common/problems/clusters.js'
import { cutShort } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { wordsOfFailure } from './aws-failures.js'
import { awsCliAdvice } from './command-words.js'

const OUTCOMES: Readonly<Record<AwsFailure['kind'], string>> = {
  denied: 'rejected the request',
  rejected: 'answered with an error',
  throttled: 'throttled the request',
  'not-enabled': 'rejected the credentials',
  'no-credentials': "couldn't be searched",
  unreachable: "didn't answer",
  failed: 'answered with an error',
}

const UNKNOWN_KEYS = /^(UnrecognizedClientException|InvalidClientTokenId|AuthFailure)$/

/**
 * Returns one line for each cause, such as `eu-west-1 (profile prod) denied
 * cloudhsm:DescribeClusters: AccessDenied…`.
 * @param shown how many Regions a line names. Those that the operator named come first.
 */
export const formatProblems = (problems: readonly DiscoveryProblem[], shown = 8): string[] =>
  groupByCause(problems).map((alike) => {
    const [problem] = alike
    const { profile, roleArn, failure } = problem
    const regions = alike
      .toSorted((a, b) => Number(b.named) - Number(a.named))
      .map(({ region }) => region)
    const identity = [profile && `profile ${profile}`, roleArn].filter(Boolean).join(', ')
    const subject = `${cutShort(regions, ', ', shown)}${identity && ` (${identity})`}`
    const [message] = wordsOfFailure(failure)
    return `${subject} ${formatOutcome(problem)}: ${message}`
  })

const formatOutcome = ({ operation, failure }: DiscoveryProblem): string => {
  const why = failure.cause.reason === 'error' && refusalOf(failure)?.why
  if (why === 'not-allowed' || why === 'explicit-deny') return `denied cloudhsm:${operation}`
  return operation === 'DescribeBackups' ? "didn't list backups" : OUTCOMES[failure.kind]
}

/** The name of AWS's error. It's empty if the cause is more specific than that. */
const errorNameOf = ({ cause }: AwsFailure): string =>
  cause.reason === 'error' ? (cause.error.name ?? '') : ''

/** Says what to do about these problems, each step once. */
export const problemAdvice = (problems: readonly DiscoveryProblem[]): readonly Advice[] => {
  const textOf = (step: Advice) => (typeof step === 'string' ? step : step.text)
  return [...groupBy(problems.flatMap(adviceFor), textOf).values()].map(([step]) => step)
}

const adviceFor = ({ region, profile, operation, failure }: DiscoveryProblem): Advice[] => {
  const [, ...own] = wordsOfFailure(failure, {
    access: { profile },
    allow: [`Allow cloudhsm:${operation} in your IAM and service control policies.`],
  })
  if (failure.kind !== 'not-enabled' && !UNKNOWN_KEYS.test(errorNameOf(failure))) return own

  const aws = (text: string, command: string) => awsCliAdvice(text, command, { profile })
  const checkKeys = aws('Check that AWS knows your credentials', 'sts get-caller-identity')
  if (isAlwaysEnabled(region)) return [checkKeys]
  const checkRegion = aws(
    'Check that the Region is enabled',
    `account get-region-opt-status --region-name ${region}`,
  )
  return failure.kind === 'not-enabled' ? [checkRegion] : [checkRegion, checkKeys]
}
