import { catchExpected, LockstepError } from '../core/errors/errors.js'
import type { ClusterId } from '../core/ids.js'
import type { Cluster } from '../core/model/cluster.js'
import type { UtilityName } from '../core/model/utility.js'
import { errnoOf } from '../core/os/files.js'
import { formatDay } from '../core/text/format.js'
import type { FamilyContext } from '../family/context/family.js'
import {
  type Certificates,
  checkIssuer,
  findCertificateFault,
  readCaExpiry,
} from '../hsm/client-config/certificates.js'
import { findConfigEntry } from '../hsm/client-config/entries.js'
import { type HostConfig, readHostConfig } from '../hsm/client-config/host-config.js'
import { type CheckMessage, type DoctorCheck, failedCheck, runCheck } from './doctor-check.js'

/**
 * Reads the host's client config, and checks the certificates that sessions would take from it.
 * @param connected the clusters that the utility has connected to
 */
export async function diagnoseHostConfig(
  family: FamilyContext,
  utility: UtilityName,
  clusters: readonly Cluster[],
  connected: readonly ClusterId[],
): Promise<DoctorCheck[]> {
  const { settings, clock } = family
  const host = await catchExpected(readHostConfig(utility, settings))
  if (host instanceof LockstepError) return [failedCheck('config', null, host)]

  const knownClusters = {
    family: settings.members.map(({ clusterId }) => clusterId),
    listedClusters: family.seenClusters(),
  }
  const certificateChecks = clusters.map((cluster) => {
    const entry = findConfigEntry(host.entries, cluster, knownClusters)
    const hasConnected = connected.includes(cluster.clusterId)
    return runCheck(
      'certificate',
      null,
      checkCertificates(entry, cluster, hasConnected, clock.now()),
    )
  })
  return Promise.all([runCheck('config', null, describeConfig(host)), ...certificateChecks])
}

/**
 * Reports whether the host's client config exists. Its list of HSMs isn't checked, because
 * lockstep's sessions get their HSMs from AWS.
 */
async function describeConfig({ path, content }: HostConfig): Promise<CheckMessage> {
  if (content !== null) return `${path} can be read`
  return { unchecked: `there is no ${path}, so lockstep uses AWS's default paths` }
}

async function checkCertificates(
  certificates: Certificates,
  cluster: Cluster,
  hasConnected: boolean,
  now: number,
): Promise<CheckMessage> {
  const { caFile } = certificates
  // AWS allows a chain of CAs. If the file has only its root, lockstep can't follow the chain.
  const mayBeRoot = hasConnected && checkIssuer(caFile, cluster) === false
  const fault = findCertificateFault(certificates, mayBeRoot ? undefined : cluster, now)
  // An unreadable file may be fine, because the utility may run through a wrapper with sudo. If the
  // utility can't read the file either, the session's error will name it.
  if (errnoOf(fault) === 'EACCES') return { unchecked: `this account ${fault?.text.headline}` }
  if (fault !== null) throw fault
  if (mayBeRoot)
    return {
      unchecked: `${caFile} isn't the issuer of ${cluster.clusterId}, but the utility accepts it, so it may be the root of a chain`,
    }
  const expiry = readCaExpiry(caFile, cluster)
  if (expiry === null)
    return { unchecked: `${caFile} isn't on this host, so lockstep didn't check it` }
  return `${caFile} expires on ${formatDay(expiry)}`
}
