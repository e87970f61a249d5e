import { CLI_PORT } from '../client-config/cloudhsm-cli.js'
import { CMU_PORT } from '../client-config/cmu.js'
import type { UtilityName } from '../clusters/choose-utility.js'
import { activeHsms, type Cluster, showCluster } from '../clusters/cluster.js'
import { unansweredIn } from '../clusters/discovery/region-problems.js'
import { counted } from '../common/text.js'
import { whyNoConnection } from '../hsm/reachability.js'
import { summarize } from '../rotation/history/summary.js'
import {
  type Finding,
  failedBy,
  failure,
  notChecked,
  ok,
  warning,
  withoutLabel,
} from './finding.js'
import { type Check, explained, type Job, orNull, type Shared } from './job.js'

export const formatUtility = (utility: UtilityName | null, version: string | null): string =>
  [utility === 'cmu' ? 'CMU' : 'CloudHSM CLI', version].filter(Boolean).join(' ')

export const checkUtility: Check = async (_job, shared) => {
  const [utility, version] = [await shared.utility, await shared.version]
  return [ok(`${formatUtility(utility, version)} is installed`)]
}

/** Connects to each HSM's port. If that works, it runs the checks of a plan. */
export const checkClusters: Check = async (job, shared) => {
  if (job.clusters.length === 0) return []
  const utility = await orNull(shared.utility)
  const clusters = (await shared.clusters).filter((cluster) => activeHsms(cluster).length > 0)
  const ports = await Promise.all(
    clusters.map((cluster) => checkPort(cluster, utility === 'cmu' ? CMU_PORT : CLI_PORT)),
  )
  const problem = ports.some(({ status }) => status !== 'ok')
    ? 'an HSM is unreachable'
    : await whyNoPlan(shared)
  if (problem !== null)
    return [...ports, notChecked(`the HSMs' users and the clones, because ${problem}`)]

  const planned = await checkPlan(job).catch((error) => [
    failedBy('the clusters', explained(job, error)),
  ])
  return [...ports, ...planned]
}

const checkPlan = async (job: Job): Promise<Finding[]> => {
  const { state, warnings } = await job.plan()
  // A start logs in with the old password, unless it sets the store's current one.
  const locked = summarize(state).hsmUsers.find(
    (row) => row.locked && job.newPasswords.get(row.user) !== 'current',
  )
  if (locked !== undefined)
    throw job.explain({ code: 'USER_LOCKED', user: locked.user, where: locked, isAdmin: false })

  const needed = Math.max(0, ...(state.plan?.quorums.map((quorum) => quorum.needed) ?? []))
  return [
    ok('every HSM answers, and lockstep found no other clones'),
    ...(needed > 0
      ? [notChecked(`the approvers' keys; ${needed} admins must sign each change`)]
      : []),
    ...warnings.map(withoutLabel).map((text) => warning(text)),
  ]
}

const whyNoPlan = async (shared: Shared): Promise<string | null> => {
  const discovery = await orNull(shared.discovery)
  if (discovery === null || unansweredIn(discovery).some(({ named }) => named))
    return "AWS didn't list the clusters"
  return shared.version.then(
    () => null,
    () => "the utility can't be used",
  )
}

const checkPort = async (cluster: Cluster, port: number): Promise<Finding> => {
  const hsms = activeHsms(cluster)
  const errors = await Promise.all(hsms.map(({ eniIp }) => whyNoConnection(eniIp, port)))
  const unreachable = hsms.flatMap((hsm, index) =>
    errors[index] === null ? [] : [{ ...hsm, error: errors[index] }],
  )
  const [name, all] = [showCluster(cluster), counted(hsms.length, 'HSM')]
  const [first] = unreachable
  if (first === undefined) return ok(`${name}: reached ${all} on port ${port}`)
  const details = unreachable.map(({ hsmId, eniIp, error }) => `${hsmId} (${eniIp}): ${error}`)
  return failure(
    [`${name}: can't reach ${unreachable.length} of ${all} on port ${port}`, ...details].join('\n'),
    {
      text: `Allow TCP ${port} from this host in the cluster's security group, then test it`,
      command: `nc -vz ${first.eniIp} ${port}`,
    },
  )
}
