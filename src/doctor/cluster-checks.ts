import { CLI_PORT } from '../client-config/cloudhsm-cli.js'
import { CMU_PORT } from '../client-config/cmu.js'
import {
  activeHsms,
  type Cluster,
  requireDistinctAddresses,
  secondAddress,
  showCluster,
  showClusterRef,
} from '../clusters/cluster.js'
import { findCluster } from '../clusters/discovery/find-cluster.js'
import { outOfSupport } from '../clusters/utility.js'
import { counted } from '../common/text.js'
import { type HsmClient, HsmFailure } from '../hsm/hsm-client.js'
import { installedConfig } from '../hsm/installed-config.js'
import { whyNoConnection } from '../hsm/reachability.js'
import { targetsOf } from '../hsm/target.js'
import { type Finding, failedBy, failure, ok, skipped, warning } from './finding.js'
import { type Check, orNull } from './job.js'

export const checkUtility: Check = async (_, shared) => {
  const { client, version } = await shared.client
  const name = client.utility === 'cmu' ? 'cloudhsm_mgmt_util' : 'cloudhsm-cli'
  const unsupported = outOfSupport(client.utility, version, new Date())
  if (unsupported === null) return [ok(name, version === null ? 'is installed' : `version ${version} runs`)]
  const advice = client.utility === 'cmu' ? 'Migrate to hsm2m.medium.' : 'Install the latest CloudHSM CLI.'
  return [warning(name, unsupported, advice)]
}

export const checkClientConfig: Check = async (_, shared) => {
  const utility = await orNull(shared.utility)
  const config = utility === null ? null : await installedConfig(utility)
  return [config === null ? skipped('client config', 'this host has none') : ok('client config', 'is valid')]
}

export const checkClusters: Check = async (job, shared) => {
  if (job.clusters.length === 0) return [skipped('clusters', 'no FAMILY or --source is given')]
  const discovery = await orNull(shared.discovery)
  if (discovery === null) return [skipped('clusters', "AWS didn't answer")]
  const findings = job.clusters.map((ref) => {
    try {
      return checkState(findCluster(discovery, ref))
    } catch (error) {
      return failedBy(showClusterRef(ref), error)
    }
  })
  try {
    requireDistinctAddresses(await shared.clusters)
  } catch (error) {
    findings.push(failedBy('addresses', error))
  }
  return findings
}

const checkState = (cluster: Cluster): Finding => {
  const { hsms, hsmType, state, clusterId } = cluster
  const subject = showCluster(cluster)
  const wait = (ids: readonly string[]) => `Wait, or rotate with ${ids.map((id) => `--skip ${id}`).join(' ')}.`
  const active = activeHsms(cluster).map(({ hsmId }) => hsmId)
  const others = hsms.filter(({ hsmId }) => !active.includes(hsmId))
  if (others.length > 0) {
    const states = others.map((hsm) => `${hsm.hsmId} is ${hsm.state === 'ACTIVE' ? 'without an address' : hsm.state}`)
    return failure(subject, states.join(', '), wait(others.map(({ hsmId }) => hsmId)))
  }
  if (state !== 'ACTIVE') return failure(subject, `is ${state}`, wait([clusterId]))
  if (hsms.length === 0) return failure(subject, 'has no HSMs', `Add one, or rotate with --skip ${clusterId}.`)
  return ok(subject, `is ACTIVE with ${counted(hsms.length, 'HSM')} (${hsmType})`)
}

/** Connects to each HSM's port, and then with the utility, as a rotation would. */
export const checkReach: Check = async (_, shared) => {
  const port = (await orNull(shared.utility)) === 'cmu' ? CMU_PORT : CLI_PORT
  const opened = await orNull(shared.client)
  const clusters = (await shared.clusters).filter((cluster) => activeHsms(cluster).length > 0)
  return Promise.all(
    clusters.map(async (cluster) => {
      const finding = await checkPort(cluster, port)
      return finding.status === 'ok' && opened !== null ? checkSession(cluster, opened.client) : finding
    }),
  )
}

const checkPort = async (cluster: Cluster, port: number): Promise<Finding> => {
  const hsms = activeHsms(cluster)
  const errors = await Promise.all(hsms.map(({ address }) => whyNoConnection(address, port)))
  const lost = hsms.flatMap((hsm, at) => (errors[at] === null ? [] : [{ ...hsm, error: errors[at] }]))
  if (lost.length === 0) return ok(showCluster(cluster), `reached ${counted(hsms.length, 'HSM')} on port ${port}`)
  const names = lost.map(({ hsmId, address, error }) => `${hsmId} (${address}, ${error})`)
  return failure(
    showCluster(cluster),
    `can't reach ${names.join(', ')} on port ${port}`,
    `nc -vz ${lost[0]?.address} ${port}   allow TCP ${port} from this host in the cluster's security group, then test it`,
  )
}

const checkSession = async (cluster: Cluster, client: HsmClient): Promise<Finding> => {
  const { clusterId, region } = cluster
  const hsms = activeHsms(cluster).map((hsm) => ({ hsmId: hsm.hsmId, eniIp: hsm.address, ...secondAddress(hsm) }))
  const ignored = cluster.hsms.map(({ hsmId }) => hsmId).filter((id) => !hsms.some(({ hsmId }) => hsmId === id))
  const targets = targetsOf(client.utility, { clusterId, region, hsms, ignored })
  try {
    await (await client.open(targets, new AbortController().signal)).close()
    return ok(showCluster(cluster), `${client.utility} connected to ${counted(hsms.length, 'HSM')}`)
  } catch (error) {
    if (!(error instanceof HsmFailure)) return failedBy(showCluster(cluster), error)
    return failure(showCluster(cluster), error.message, 'Check the CA certificate and the client config.')
  }
}
