import { awsCliAdvice } from '../../aws/access.js'
import type { Advice } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { cutShort } from '../../common/text.js'
import type { Discovery } from './discovery.js'

/** A request to one Region that failed. */
export interface DiscoveryProblem {
  readonly region: string
  readonly profile: string | null
  readonly roleArn?: string
  /** After a failed `DescribeBackups`, the Region's list of clusters is still complete. */
  readonly operation: 'DescribeClusters' | 'DescribeBackups'
  /** `not-enabled`: this Region rejects credentials that other Regions accept. */
  readonly kind: 'not-enabled' | 'denied' | 'no-credentials' | 'unreachable' | 'failed'
  /** The error message of AWS or of the network. */
  readonly error: string
  /** Whether the operator named this Region. */
  readonly named: boolean
  readonly advice?: readonly Advice[]
}

type WithProblems = Pick<Discovery, 'problems'>

/**
 * Whether part of the answer is missing. An opt-in Region that isn't enabled counts only if it was
 * named.
 */
export const isGap = ({ kind, named, region }: DiscoveryProblem): boolean =>
  kind !== 'not-enabled' || named || ALWAYS_ENABLED.test(region)

/** The problems of the Regions whose clusters aren't known, or of `only` that Region. */
export const unansweredIn = (
  { problems }: WithProblems,
  only?: string,
): readonly DiscoveryProblem[] =>
  problems
    .filter((problem) => isGap(problem) && problem.operation === 'DescribeClusters')
    .filter(({ region }) => only === undefined || region === only)

/** `unansweredIn`, formatted. */
export const gapsIn = (discovery: WithProblems, only?: string): string[] =>
  formatProblems(unansweredIn(discovery, only))

/**
 * One line for each cause, such as `eu-west-1 (profile prod) denied cloudhsm:DescribeClusters:
 * AccessDenied…`.
 * @param shown how many Regions a line names. Those that the operator named come first.
 */
export const formatProblems = (problems: readonly DiscoveryProblem[], shown = 8): string[] => {
  // AWS's message may name the Region.
  const causeOf = ({ region, profile, roleArn, operation, kind, error }: DiscoveryProblem) =>
    [profile, roleArn, operation, kind, error.replaceAll(region, '')].join()
  return [...groupBy(problems, causeOf).values()].map((alike) => {
    const [problem] = alike
    const { profile, roleArn, operation, kind, error } = problem
    const regions = alike
      .toSorted((a, b) => Number(b.named) - Number(a.named))
      .map(({ region }) => region)
    const identity = [profile && `profile ${profile}`, roleArn].filter(Boolean).join(', ')
    const failure = operation === 'DescribeBackups' ? "didn't list backups" : FAILURES[kind]
    const outcome = lacksPermission(problem) ? `denied cloudhsm:${operation}` : failure
    return `${cutShort(regions, ', ', shown)}${identity && ` (${identity})`} ${outcome}: ${error}`
  })
}

const FAILURES: Readonly<Record<DiscoveryProblem['kind'], string>> = {
  denied: 'rejected the request',
  'not-enabled': 'rejected the credentials',
  'no-credentials': "couldn't be searched",
  unreachable: "didn't answer",
  failed: 'answered with an error',
}

const UNKNOWN_KEYS = /^(UnrecognizedClientException|InvalidClientTokenId|AuthFailure)\b/
const EXPIRED_KEYS = /^(ExpiredToken|RequestExpired)/

/** The other Regions are opt-in. Source: AWS Account Management, "Enable or disable Regions". */
const ALWAYS_ENABLED =
  /^(us-(east|west)-[12]|ca-central-1|sa-east-1|eu-(central-1|north-1|west-[123])|ap-(northeast-[123]|south-1|southeast-[12])|us-gov-.*)$/

/** No permission fixes a wrong signature or unknown keys. */
const lacksPermission = ({ kind, error }: DiscoveryProblem): boolean =>
  kind === 'denied' && !UNKNOWN_KEYS.test(error) && !/Signature|AuthenticationToken/.test(error)

/** What to do about these problems, each step once. */
export const problemAdvice = (problems: readonly DiscoveryProblem[]): readonly Advice[] => {
  const steps = problems.flatMap((problem) => problem.advice ?? adviceFor(problem))
  return [...groupBy(steps, (step) => (typeof step === 'string' ? step : step.text)).values()].map(
    ([step]) => step,
  )
}

const adviceFor = (problem: DiscoveryProblem): readonly Advice[] => {
  const { region, profile, operation, kind, error } = problem
  if (lacksPermission(problem))
    return [`Allow cloudhsm:${operation} in your IAM and service control policies.`]
  if (EXPIRED_KEYS.test(error)) {
    return [
      `Renew ${profile === null ? 'your AWS credentials' : `the credentials of profile ${profile}`}.`,
    ]
  }
  if (kind !== 'not-enabled' && !UNKNOWN_KEYS.test(error)) return []
  const aws = (text: string, command: string) => awsCliAdvice(text, command, { profile })
  const checkKeys = aws('Check that AWS knows your credentials', 'sts get-caller-identity')
  if (ALWAYS_ENABLED.test(region)) return [checkKeys]
  const checkRegion = aws(
    'Check that the Region is enabled',
    `account get-region-opt-status --region-name ${region}`,
  )
  return kind === 'not-enabled' ? [checkRegion] : [checkRegion, checkKeys]
}
