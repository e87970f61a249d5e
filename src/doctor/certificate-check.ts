import { usesSimulator } from '../aws/provider.js'
import { isHostname } from '../client-config/addresses.js'
import { DEFAULT_CA_FILE, hasIssued, parseChain } from '../client-config/certificates.js'
import { type ClientConfig, inheritFrom } from '../client-config/config-file.js'
import type { Surroundings } from '../client-config/inheritance.js'
import { type Cluster, inRegion } from '../clusters/cluster.js'
import { groupBy } from '../common/group-by.js'
import { readText } from '../host/files/decode-text.js'
import { faultOf } from '../host/files/file-error.js'
import { installedConfig } from '../hsm/installed-config.js'
import { type Finding, failure, ok, warning } from './finding.js'
import { type Check, mainIdentity, orNull } from './job.js'

const SOON_MS = 30 * 24 * 3_600_000

/**
 * Whether the CA certificates of the client config are valid, and issued the clusters'
 * certificates.
 */
export const checkCertificates: Check = async (job, shared) => {
  const config = await orNull(shared.utility.then(installedConfig))
  const clusters = await shared.clusters
  const family = job.clusters.map(({ clusterId }) => clusterId)
  const listed = (await orNull(shared.discovery))?.clusters ?? []
  const caFileOf = (cluster: Cluster) => {
    const { caFile, wrongCaFile } = inheritFrom(config, cluster, { family, listed })
    return wrongCaFile ?? caFile
  }
  const files: Iterable<readonly [string, readonly Cluster[]]> =
    clusters.length === 0 ? [[guessCaFile(config, family), []]] : groupBy(clusters, caFileOf)
  const isSimulator = await usesSimulator(mainIdentity(job))
  const findings = [...files].map(async ([path, issued]) => {
    try {
      return checkFile(path, await readText(path), issued)
    } catch (error) {
      if (path === DEFAULT_CA_FILE && isSimulator) return ok({ code: 'CA_NOT_NEEDED' })
      // A utility in a container has its own files. If there are clusters, connecting to them
      // decides.
      const finding = clusters.length === 0 ? failure : warning
      return finding({ code: 'CA_UNREADABLE', path, fault: faultOf(error) })
    }
  })
  return [...(await Promise.all(findings)), ...checkEntry(config, clusters, { family, listed })]
}

/** An entry without an ID may be an unrelated cluster's. Its CA is checked, but its key can't be. */
const checkEntry = (
  config: ClientConfig | null,
  [cluster]: readonly Cluster[],
  surroundings: Surroundings,
): Finding[] => {
  if (cluster === undefined) return []
  const { from, hostnames, caFile, keyFile } = inheritFrom(config, cluster, surroundings)
  const address = hostnames.find(isHostname)
  if (from !== 'unidentified' || address === undefined || keyFile === undefined) return []
  return [warning({ code: 'NOTICE', notice: { code: 'CONFIG_LACKS_FAMILY', address, caFile } })]
}

/** Without AWS's list, only an ID shows whose entry it is. */
const guessCaFile = (config: ClientConfig | null, family: readonly string[]): string => {
  if (config?.utility === 'cmu') {
    return config.document.servers[0]?.e2e_encryption?.owner_cert_path ?? DEFAULT_CA_FILE
  }
  const clusters = config?.document.clusters ?? []
  const own =
    clusters.find(({ cluster }) => family.includes(cluster.cluster_id ?? '')) ??
    clusters.find(({ cluster }) => family.length === 0 || cluster.cluster_id === undefined)
  return own?.cluster.hsm_ca_file ?? DEFAULT_CA_FILE
}

const checkFile = (path: string, text: string, clusters: readonly Cluster[]): Finding => {
  const chain = parseChain(text)
  if (chain.length === 0) return failure({ code: 'CA_EMPTY', path })
  const from = Math.max(...chain.map(({ validFrom }) => Date.parse(validFrom)))
  const until = Math.min(...chain.map(({ validTo }) => Date.parse(validTo)))
  if (until <= Date.now()) return failure({ code: 'CA_EXPIRED', path, day: dayOf(until) })
  if (from > Date.now()) return failure({ code: 'CA_NOT_YET', path, day: dayOf(from) })
  const foreign = clusters.filter(
    ({ certificate }) => certificate && !hasIssued(chain, certificate),
  )
  if (foreign.length > 0)
    return failure({ code: 'CA_FOREIGN', path, clusters: foreign.map(inRegion) })
  if (until - Date.now() < SOON_MS) return warning({ code: 'CA_EXPIRING', path, day: dayOf(until) })
  return ok({ code: 'CA_VALID', path, day: dayOf(until) })
}

const dayOf = (time: number): string => new Date(time).toISOString().slice(0, 10)
