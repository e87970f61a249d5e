import { isAlwaysEnabled } from '../../aws/regions.js'
import { groupBy } from '../../common/group-by.js'
import type { ClustersNotice, DiscoveryProblem } from '../../common/problems/clusters.js'

interface WithProblems {
  readonly problems: readonly DiscoveryProblem[]
}

/**
 * Whether part of the answer is missing. An opt-in Region that isn't enabled counts only if it was
 * named.
 */
export const isGap = ({ failure, named, region }: DiscoveryProblem): boolean =>
  failure.kind !== 'not-enabled' || named || isAlwaysEnabled(region)

/** The problems of the Regions whose clusters aren't known, or of `only` that Region. */
export const unansweredIn = (
  { problems }: WithProblems,
  only?: string,
): readonly DiscoveryProblem[] =>
  problems
    .filter((problem) => isGap(problem) && problem.operation === 'DescribeClusters')
    .filter(({ region }) => only === undefined || region === only)

/** Groups the problems that differ only in their Region, which AWS's message may name too. */
export const groupByCause = (problems: readonly DiscoveryProblem[]) => {
  const causeOf = ({ region, profile, roleArn, operation, failure }: DiscoveryProblem) =>
    [profile, roleArn, operation, JSON.stringify(failure).replaceAll(region, '')].join()
  return [...groupBy(problems, causeOf).values()]
}

/** Warns, once for each cause, that Regions which didn't answer may have more clones. */
export const gapNotices = (discovery: WithProblems): ClustersNotice[] =>
  groupByCause(unansweredIn(discovery)).map((problems) => ({
    code: 'CLONES_NOT_CHECKED',
    problems,
  }))
