// Reads and generates `cloudhsm-cli.cfg`, the client config of CloudHSM CLI.

import * as z from 'zod'
import { type HsmEndpoint, hasAddress, isCold, normalizeAddress } from '../../core/model/cluster.js'
import { hostnameOf, isHostname } from './addresses.js'
import { DEFAULT_CA_FILE, filePathsIn, type LocateFile } from './certificates.js'
import type { ConfigEntry, KnownClusters, RoutedCluster } from './entries.js'
import { HSM_PORTS } from './installation.js'

/** One HSM's address in the file. A server without `enable` is enabled. */
const serverSchema = z.looseObject({ hostname: z.string(), enable: z.boolean().optional() })
type CliServer = z.infer<typeof serverSchema>

/** One element of the file's `clusters` list. */
const elementSchema = z.looseObject({
  type: z.string(),
  cluster: z.looseObject({
    cluster_id: z.string().optional(),
    hsm_ca_file: z.string().optional(),
    options: z.looseObject({}).nullish(),
    servers: z.array(serverSchema),
  }),
})
type CliElement = z.infer<typeof elementSchema>

/** The parts of `cloudhsm-cli.cfg` that lockstep reads. Other keys are allowed. */
export const cliConfigSchema = z.looseObject({ clusters: z.array(elementSchema) })

/** The content of `cloudhsm-cli.cfg`, with one element of `clusters` for each cluster. */
export type CliDocument = z.infer<typeof cliConfigSchema>

/**
 * The settings that AWS's configure tool writes on Linux. Users report that the type is `hsm1` for
 * hsm2m.medium clusters too.
 * Source of the path: AWS CloudHSM User Guide, `configure-tool-params5`.
 */
const DEFAULTS = {
  type: 'hsm1',
  logging: {
    log_type: 'file',
    log_file: '/opt/cloudhsm/run/cloudhsm-cli.log',
    log_level: 'info',
    log_interval: 'daily',
  },
}

/**
 * Matches the settings that name a file, such as `client_cert_hsm_tls_path`. It's a pattern,
 * because the settings for mutual TLS differ between versions.
 */
const FILE_KEYS = /_(path|file)$/

/** Returns a `ConfigEntry` for each cluster in a client config of CloudHSM CLI. */
export function cliEntries({ clusters }: CliDocument, locate: LocateFile): ConfigEntry[] {
  return clusters.map(({ type, cluster }, position) => {
    const { cluster_id: clusterId, hsm_ca_file: caFile, servers, ...settings } = cluster
    const enabled = servers.filter(({ enable }) => enable !== false)
    return {
      position,
      clusterId,
      type,
      hostnames: enabled.map(({ hostname }) => hostname).filter(isHostname),
      caFile: locate(caFile || DEFAULT_CA_FILE),
      files: filePathsIn(settings, FILE_KEYS, locate),
      settings,
    }
  })
}

/**
 * Returns the `clusters` of the client config for one of lockstep's own sessions. They turn off the
 * key availability check, with which CloudHSM CLI refuses to list the keys of a cluster that has
 * one HSM. That is safe, because the check protects new keys, and a session creates none.
 * Source: AWS CloudHSM User Guide, `troubleshoot-key-availability-check`.
 */
export function cliSessionClusters(clusters: readonly RoutedCluster[]): CliElement[] {
  return clusters.map(newElement).map(withoutAvailabilityCheck)
}

/** Tells whether an entry leaves the key availability check on, which is the default. */
export function checksKeyAvailability({ settings }: ConfigEntry): boolean {
  return Object(settings['options']).disable_key_availability_check !== true
}

/** Returns an entry that leaves the key availability check on. */
export function withAvailabilityCheck<Entry extends ConfigEntry>(entry: Entry): Entry {
  if (checksKeyAvailability(entry)) return entry
  const options = { ...Object(entry.settings['options']), disable_key_availability_check: false }
  return { ...entry, settings: { ...entry.settings, options } }
}

/** Returns a copy of a client config in which these clusters have no key availability check. */
export function allowingOneHsm(document: CliDocument, clusterIds: readonly string[]): CliDocument {
  const clusters = document.clusters.map((element) =>
    clusterIds.includes(element.cluster.cluster_id ?? '')
      ? withoutAvailabilityCheck(element)
      : element,
  )
  return { ...document, clusters }
}

function withoutAvailabilityCheck(element: CliElement): CliElement {
  const options = { ...element.cluster.options, disable_key_availability_check: true }
  return { ...element, cluster: { ...element.cluster, options } }
}

/**
 * Returns a client config that has only these clusters.
 * @param host the host's client config. Its logging settings are copied, because this account may
 * not be allowed to write AWS's default log file.
 */
export function newCliConfig(clusters: readonly RoutedCluster[], host?: CliDocument): CliDocument {
  return { clusters: clusters.map(newElement), logging: host?.['logging'] ?? DEFAULTS.logging }
}

/**
 * Returns a copy of `existing` that lists the current HSMs of these clusters. Unrelated clusters
 * are kept, because other programs may use them. So are the clusters of a skipped Region, which a
 * failback will need.
 * @param clusters each one's `entry` must have been read from `existing`
 */
export function updatedCliConfig(
  clusters: readonly RoutedCluster[],
  { family, listedClusters }: KnownClusters,
  existing: CliDocument,
): CliDocument {
  const cold = listedClusters.filter(
    (cluster) => family.includes(cluster.clusterId) && isCold(cluster),
  )
  const updatedIds = [...clusters, ...cold].map(({ clusterId }) => clusterId)
  const added = new Set(clusters)
  const kept: CliElement[] = []
  for (const [position, element] of existing.clusters.entries()) {
    const owner = clusters.find(({ entry }) => entry.from === 'own' && entry.position === position)
    if (owner !== undefined) {
      added.delete(owner)
      kept.push(updatedElement(element, owner))
    } else if (isOtherCluster(element, updatedIds)) kept.push(element)
  }
  return { ...existing, clusters: [...kept, ...[...added].map(newElement)] }
}

/**
 * Tells whether an element describes a cluster that an update isn't for, and must keep. An
 * update drops the family's cold clusters, whose addresses lead nowhere, and the
 * placeholder of a new installation.
 */
function isOtherCluster({ cluster }: CliElement, updatedIds: readonly string[]): boolean {
  if (cluster.cluster_id !== undefined) return !updatedIds.includes(cluster.cluster_id)
  return cluster.servers.some(({ hostname }) => isHostname(hostname))
}

function newElement({ clusterId, hsms, entry }: RoutedCluster): CliElement {
  // Don't copy the type from a clone's entry, because the clone may have HSMs of another type.
  const ownType = entry.from === 'own' ? entry.type : undefined
  return {
    type: ownType ?? DEFAULTS.type,
    cluster: {
      cluster_id: clusterId,
      hsm_ca_file: entry.caFile,
      ...entry.settings,
      ...entry.files,
      servers: hsms.map(newServer),
    },
  }
}

/**
 * Brings an element's servers up to date. A server is kept exactly as written, unless its HSM is
 * gone or is now reached at its other address.
 */
function updatedElement(element: CliElement, { clusterId, hsms }: RoutedCluster): CliElement {
  const addresses: string[] = hsms.map(hostnameOf)
  const kept = element.cluster.servers.filter(({ hostname }) =>
    addresses.includes(normalizeAddress(hostname)),
  )
  const added = hsms.filter((hsm) => !kept.some(({ hostname }) => hasAddress(hsm, hostname)))
  const servers = [...kept, ...added.map(newServer)]
  return { ...element, cluster: { cluster_id: clusterId, ...element.cluster, servers } }
}

function newServer(hsm: HsmEndpoint): CliServer {
  return { hostname: hostnameOf(hsm), port: HSM_PORTS['cloudhsm-cli'], enable: true }
}
