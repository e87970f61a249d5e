import { chooseUtility } from '../../clusters/choose-utility.js'
import { checkClones, otherClones } from '../../clusters/clone-verdict.js'
import { type Cluster, requireDistinctAddresses, showCluster } from '../../clusters/cluster.js'
import { findCluster } from '../../clusters/discovery/discovery.js'
import { unansweredIn } from '../../clusters/discovery/region-problems.js'
import { EXIT, LockstepError } from '../../common/errors.js'
import type { TargetProblem } from '../../common/problems/rotation.js'
import { openClient } from '../../hsm/open-client.js'
import { readListing } from '../../rotation/record/targets.js'
import type { ListedHsms } from '../../users/list.js'
import { errorOf } from '../advice/advise.js'
import type { Output } from '../base-command.js'
import { formatNotice } from '../catalog/catalog.js'
import type { ErrorReport } from '../error-report.js'
import type { FlagValues } from '../options/flags.js'
import { parseResponseTimeout } from '../options/values.js'
import { waitingFor } from '../progress/notices.js'
import { discover, namedClusters } from './clusters.js'

type ListedFlags = FlagValues<'CLUSTERS' | 'AWS' | 'response-timeout'>

/**
 * Reads AWS's list of the clusters that the flags name. One that can't be used doesn't hide the
 * others.
 */
export const listedHsms = async (
  flags: ListedFlags,
  note: (text: string) => void,
): Promise<ListedHsms & { readonly clusters: readonly Cluster[] }> => {
  const refs = namedClusters(flags)
  const discovery = await discover(flags, refs)

  const problems: TargetProblem[] = []
  const clusters = refs.flatMap((ref): Cluster[] => {
    const { region, clusterId } = ref
    const [gap] = unansweredIn(discovery, region)
    const isListed = discovery.clusters.some((cluster) => cluster.clusterId === clusterId)
    if (isListed || region === undefined || gap === undefined) return [findCluster(discovery, ref)]
    problems.push({
      code: 'REGION_NOT_RESPONDING',
      where: { region, clusterId, hsmIds: [] },
      detail: '',
      failure: gap.failure,
    })
    return []
  })
  requireDistinctAddresses(clusters)
  for (const warning of checkClones(discovery, clusters, 'warn')) note(formatNotice(warning))
  for (const clone of otherClones(discovery, refs))
    note(`${showCluster(clone)} is also a clone, and isn't included.`)
  const { utility } = chooseUtility(flags.utility, clusters)

  const targets = clusters.flatMap((cluster) => {
    const { region, clusterId, state } = cluster
    const known = { ...cluster, account: null, hsmIds: [] }
    const listing = { ...cluster, kind: 'listed' as const }
    const { targets, unusable } = readListing(utility, known, listing, { skipped: [], inUse: [] })
    for (const { hsmIds, ...facts } of unusable)
      problems.push({ ...facts, where: { region, clusterId, hsmIds } })
    if (targets?.length === 0 && unusable.length === 0) {
      const where = { region, clusterId, hsmIds: [] }
      problems.push({
        code: 'CLUSTER_NOT_ACTIVE',
        where,
        state: state === 'ACTIVE' ? 'without HSMs' : state,
      })
    }
    return targets ?? []
  })
  if (targets.length === 0 && problems[0] !== undefined)
    throw new LockstepError(problems[0], { others: problems.slice(1) })

  const client = await openClient({
    utility,
    responseTimeoutMs: parseResponseTimeout(flags['response-timeout']),
    onWaiting: (where, giveUpAt) => note(waitingFor(where, giveUpAt)),
  })
  return { client, clusters, targets, problems }
}

/**
 * Prints the error for the HSMs that couldn't be read, and sets the exit code. With `--json` it's
 * only returned.
 */
export const reportProblems = (
  [first, ...others]: readonly TargetProblem[],
  output: Output,
): ErrorReport | null => {
  if (first === undefined) return null
  const { code, message, next } = errorOf(first, output.line, others)
  const error = { code, message, next }
  process.exitCode = EXIT.refused
  if (!output.json) output.logError(error)
  return error
}
