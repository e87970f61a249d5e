import {
  type Certificates,
  findCertificateFault,
  readExpiry,
} from '../client-config/certificates.js'
import { type HostConfig, readHostConfig } from '../client-config/host-config.js'
import { inherit } from '../client-config/inheritance.js'
import type { Cluster } from '../clusters/cluster.js'
import { LockstepError, orError } from '../common/errors.js'
import { errnoOf } from '../common/files.js'
import { formatDay } from '../common/text.js'
import type { UtilityName } from '../common/utility.js'
import type { OpenFamily } from '../family/family.js'
import { type Observation, observe, problem, type Seen } from './observation.js'

/** Reads the host's client config, and checks the certificates that sessions would take from it. */
export async function observeHostConfig(
  family: OpenFamily,
  utility: UtilityName,
  clusters: readonly Cluster[],
): Promise<Observation[]> {
  const { settings, clock } = family
  const host = await orError(readHostConfig(utility, settings))
  if (host instanceof LockstepError) return [problem('config', null, host)]

  const known = {
    family: settings.members.map(({ clusterId }) => clusterId),
    listed: family.seenClusters(),
  }
  const certificates = clusters.map((cluster) => {
    const entry = inherit(host.entries, cluster, known)
    return observe('certificate', null, checkCertificates(entry, cluster, clock.now()))
  })
  return Promise.all([observe('config', null, describeConfig(host)), ...certificates])
}

/** Sessions take their HSMs from AWS, so a config that lacks some is no problem. */
async function describeConfig({ path, content }: HostConfig): Promise<Seen> {
  if (content !== null) return `${path} can be read`
  return { unchecked: `there is no ${path}, so lockstep uses AWS's default paths` }
}

async function checkCertificates(
  certificates: Certificates,
  cluster: Cluster,
  now: number,
): Promise<Seen> {
  const fault = findCertificateFault(certificates, cluster, now)
  // A wrapper with sudo can read more than this account. Otherwise the session names the file.
  if (errnoOf(fault) === 'EACCES') return { unchecked: `this account ${fault?.message}` }
  if (fault !== null) throw fault
  const { caFile } = certificates
  const expiry = readExpiry(caFile, cluster)
  if (expiry === null) return { unchecked: `${caFile} isn't on this host` }
  return `${caFile} expires on ${formatDay(expiry)}`
}
