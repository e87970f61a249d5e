import { probeHsm } from '../client-config/addresses.js'
import { PORTS } from '../client-config/config-file.js'
import { activeHsms, type Cluster, inRegion } from '../clusters/cluster.js'
import { unansweredIn } from '../clusters/discovery/region-problems.js'
import type { Notice } from '../common/problems/problem.js'
import {
  caught,
  type Finding,
  failure,
  notChecked,
  ok,
  type PlanObstacle,
  warning,
} from './finding.js'
import { type Check, type Job, orNull, type Shared } from './job.js'

export const checkUtility: Check = async (_job, shared) => {
  const utility = { name: await shared.utility, version: await shared.version }
  return [ok({ code: 'UTILITY_INSTALLED', utility })]
}

/** Connects to each HSM's port. If that works, a plan tries the utility, the admin and the signers. */
export const checkClusters: Check = async (job, shared) => {
  if (job.clusters.length === 0) return []
  const utility = await orNull(shared.utility)
  const clusters = (await shared.clusters).filter((cluster) => activeHsms(cluster).length > 0)
  const ports = await Promise.all(
    clusters.map((cluster) => checkPort(cluster, PORTS[utility ?? 'cloudhsm-cli'])),
  )
  const obstacle = ports.some(({ status }) => status !== 'ok')
    ? 'hsm-unreachable'
    : await whyNoPlan(shared)
  if (obstacle !== null) return [...ports, notChecked({ code: 'PLAN_NOT_RUN', obstacle })]

  const planned = await checkPlan(job).catch((error: unknown) => [failure(caught(error))])
  return [...ports, ...planned]
}

/** These warnings of a plan come from what AWS lets this host's identity see or do. */
const SHOWN: readonly Notice['code'][] = ['ORIGIN_NOT_SEEN', 'REPLICA_FAILED']

const checkPlan = async (job: Job): Promise<Finding[]> => {
  const { summary, preview } = await job.plan()
  if (summary.problems.length > 0) return [failure({ code: 'PLAN_STOPPED', summary })]

  const notices = (preview?.warnings ?? []).filter(({ code }) => SHOWN.includes(code))
  const needed = Math.max(0, ...(preview?.plan.quorums.map((quorum) => quorum.needed) ?? []))
  return [
    ok({ code: 'PLAN_PASSED' }),
    ...notices.map((notice) => warning({ code: 'NOTICE', notice })),
    ...(needed > 0 ? [notChecked({ code: 'KEYS_NOT_TRIED', needed })] : []),
  ]
}

const whyNoPlan = async (shared: Shared): Promise<PlanObstacle | null> => {
  const discovery = await orNull(shared.discovery)
  if (discovery === null || unansweredIn(discovery).some(({ named }) => named)) return 'not-listed'
  return shared.version.then(
    () => null,
    () => 'utility',
  )
}

const checkPort = async (cluster: Cluster, port: number): Promise<Finding> => {
  const hsms = activeHsms(cluster)
  const tried = await Promise.all(
    hsms.map(async (hsm) => ({ hsmId: hsm.hsmId, ...(await probeHsm(hsm, { port })) })),
  )
  const unreachable = tried.filter(({ failures }) => failures.length > 0)
  const { securityGroup } = cluster
  const facts = { cluster: inRegion(cluster), port, hsms: hsms.length }
  if (unreachable.length === 0) return ok({ code: 'PORT_OPEN', ...facts })
  return failure({ code: 'PORT_CLOSED', ...facts, securityGroup, unreachable })
}
