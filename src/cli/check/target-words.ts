import type { AwsFailure } from '../../common/problems/aws-failure.js'
import type { Problem } from '../../common/problems/problem.js'
import { clustersOf } from '../../family/members.js'
import type { Where } from '../../hsm/target.js'
import { mayPass } from '../catalog/cluster-states.js'
import { awsCliAdvice, LIST_AS_COLD } from '../catalog/command-words.js'
import { ifLost, mayBeOutage } from '../catalog/dr-advice.js'
import { CONFIRMED_CONFIG, explainConfirming } from '../catalog/network.js'
import { problemAdvice } from '../catalog/regions.js'
import { step, type Words } from '../catalog/row.js'
import { formatCommand } from '../command-line.js'
import { type NextStep, resolveAdvice } from '../error-report.js'
import { type Called, command } from './row.js'

/**
 * The words for a cluster or an HSM that can't be used. A rotation only waits for it, but a check
 * must say how to get it back. Returns null for any other problem.
 * @param message the one that other commands have for it
 */
export const wordsOfTarget = (problem: Problem, message: string, called: Called): Words | null => {
  if (!('where' in problem)) return null
  const { where } = problem
  switch (problem.code) {
    case 'REGION_NOT_RESPONDING':
      return [message, ...regionSteps(problem.failure, where, called)]
    case 'CLUSTER_NOT_FOUND':
      return [message, ...notFoundSteps(where, called)]
    case 'CLUSTER_NOT_ACTIVE':
      if (problem.state === 'without HSMs') return wordsOfEmpty(where, called)
      return [message, ...notActiveSteps(problem.state, where, called)]
    case 'HSM_NOT_ACTIVE':
      return [message, ...notActiveSteps(problem.state, where, called)]
    case 'ROUTE_NOT_CONFIRMED': {
      if (!problem.network) return null
      const generate = command(called, 'config generate', { out: CONFIRMED_CONFIG })
      return [message, step(explainConfirming(problem.network, where.clusterId), generate)]
    }
    case 'HSM_UNREACHABLE':
    case 'HSM_NOT_RESPONDING':
      if (problem.network || problem.wasTurnedAway)
        return [message, step('Test the connections', command(called, 'doctor'))]
      return [message, ...unreachableSteps(where, called)]
    default:
      return null
  }
}

/** Waiting doesn't help if AWS has rejected the credentials. */
const regionSteps = (failure: AwsFailure | undefined, where: Where, called: Called): NextStep[] => {
  const place = { region: where.region, profile: profilesOf(where, called)[0] ?? null, named: true }
  const cures = failure ? problemAdvice([{ ...place, operation: 'DescribeClusters', failure }]) : []
  const again = cures.length > 0 ? 'Then check again' : 'When the Region is back, check again'
  const isDown = failure === undefined || mayBeOutage(failure)
  return [
    ...resolveAdvice(cures),
    step(again, command(called, 'check')),
    ...(isDown ? [ifLost(where.region, called)] : []),
  ]
}

const notFoundSteps = (where: Where, called: Called): NextStep[] => [
  step('See the clusters that they have there', listClusters(where, called)),
  step("If the ID is wrong, or the cluster was deleted, correct the family's clusters."),
  step(`If it's in another account, name it as PROFILE:${where.region}/${where.clusterId}.`),
]

/** `create-hsm` costs money, and a second call makes a second HSM. So it isn't given to paste. */
const wordsOfEmpty = (where: Where, called: Called): Words => {
  const { region, clusterId } = where
  const { roleArn } = called.settings
  const zones = awsCliAdvice(
    'Add one with "aws cloudhsmv2 create-hsm". See the zones that it can be in',
    `cloudhsmv2 describe-clusters --filters clusterIds=${clusterId} --query 'Clusters[0].SubnetMapping'`,
    { region, profile: profilesOf(where, called)[0] ?? null, ...(roleArn && { roleArn }) },
  )
  return [
    `${clusterId} (${region}) has no HSMs\nApplications can't use it. Its next HSM comes from a backup, which may have an older password.`,
    zones,
    step('When that HSM is ACTIVE, see what it needs', command(called, 'check')),
    clusterId !== called.settings.source?.clusterId && step(LIST_AS_COLD),
  ]
}

const notActiveSteps = (state: string | undefined, where: Where, called: Called): NextStep[] => {
  if (state !== undefined && !mayPass(state))
    return [step('Then check again', command(called, 'check'))]
  if (state?.endsWith('_IN_PROGRESS') || state === 'PENDING_ROLLBACK')
    return [step('When AWS has finished, check again', command(called, 'check'))]
  return [
    step('See the state of each HSM', listClusters(where, called)),
    step('When all are ACTIVE, check again', command(called, 'check')),
  ]
}

const unreachableSteps = (where: Where, called: Called): NextStep[] => [
  step('See whether AWS is replacing the HSM', listClusters(where, called)),
  step(
    "If not, this host needs a route to it, and the cluster's security group must allow TCP 2223-2225. Test that",
    command(called, 'doctor'),
  ),
]

/** `clusters list` takes no family, so it needs the family's credentials as flags. */
export const listClusters = (where: Where, called: Called): string => {
  const { roleArn, accountsFile } = called.settings
  return formatCommand({ ...called.line, family: null }, 'clusters list', {
    region: where.region,
    profile: profilesOf(where, called),
    'role-arn': roleArn ?? false,
    accounts: accountsFile ?? false,
    verbose: true,
  })
}

const profilesOf = ({ clusterId }: Where, { settings }: Called): readonly string[] => {
  const { profiles = [] } = settings
  const own = clustersOf(settings).find((ref) => ref.clusterId === clusterId)?.profile
  return own === undefined ? profiles : [own]
}
