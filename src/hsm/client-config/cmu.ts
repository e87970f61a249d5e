// Reads and generates `cloudhsm_mgmt_util.cfg`, the client config of cloudhsm_mgmt_util (CMU).
import * as z from 'zod'
import { hasAddress, normalizeAddress } from '../../core/model/cluster.js'
import { hostnameOf, isHostname } from './addresses.js'
import {
  checkIssuer,
  DEFAULT_CA_FILE,
  filePathsIn,
  type LocateFile,
  PACKAGED_CLIENT_CERTIFICATE,
} from './certificates.js'
import type { ConfigEntry, KnownClusters, RoutedCluster } from './entries.js'
import { HSM_PORTS } from './installation.js'

const serverSchema = z.looseObject({
  hostname: z.string(),
  name: z.unknown().optional(),
  enable: z.unknown().optional(),
  e2e_encryption: z.looseObject({ owner_cert_path: z.string().optional() }).optional(),
})
type CmuServer = z.infer<typeof serverSchema>

/** The parts of `cloudhsm_mgmt_util.cfg` that lockstep reads. Other keys are allowed. */
export const cmuConfigSchema = z.looseObject({ servers: z.array(serverSchema) })

/** The content of `cloudhsm_mgmt_util.cfg`. See `numberedServers` for its server IDs. */
export type CmuDocument = z.infer<typeof cmuConfigSchema>

/**
 * The settings that AWS's configure tool writes on Linux, taken from files that it wrote.
 * Source of the paths: AWS CloudHSM User Guide, `cloudhsm_mgmt_util-getting-started`.
 */
const DEFAULTS = {
  scard: { certificate: 'cert-sc', enable: 'no', pkey: 'pkey-sc', port: HSM_PORTS.cmu },
  server: {
    CAfile: '',
    CApath: '/opt/cloudhsm/etc/certs',
    certificate: PACKAGED_CLIENT_CERTIFICATE,
    pkey: '/opt/cloudhsm/etc/client.key',
    server_ssl: 'yes',
    ssl_ciphers: '',
  },
}

/** Matches the settings of a server that name a file or a folder. */
const FILE_KEYS = /^(CAfile|CApath|certificate|pkey)$/

/**
 * Returns an entry for each enabled server. Disabled servers are left out, because their
 * certificates may be outdated.
 */
export function cmuEntries({ servers }: CmuDocument, locate: LocateFile): ConfigEntry[] {
  return servers.flatMap((server, position) => {
    const { hostname, name: _name, port: _port, enable, e2e_encryption, ...settings } = server
    if (enable !== 'yes') return []
    return {
      position,
      hostnames: [hostname].filter(isHostname),
      caFile: locate(e2e_encryption?.owner_cert_path || DEFAULT_CA_FILE),
      files: filePathsIn(settings, FILE_KEYS, locate),
      settings,
    }
  })
}

/**
 * Returns the hostnames, indexed by server ID. CMU 3.4.4 gives an ID only to a server that has
 * `"enable": "yes"`, and skips one without that key.
 */
export function numberedServers({ servers }: CmuDocument): string[] {
  return servers.filter(({ enable }) => enable === 'yes').map(({ hostname }) => hostname)
}

/** Returns the client config for one of lockstep's own sessions: exactly these HSMs, in order. */
export function cmuSessionConfig(clusters: readonly RoutedCluster[]): CmuDocument {
  return { scard: DEFAULTS.scard, servers: clusters.flatMap(serversOf) }
}

/**
 * Returns a client config with the current HSMs of these clusters. Scripts name HSMs by server ID,
 * so an HSM that is already in `entries` keeps its position if possible. New HSMs first fill the
 * positions that have become free, and then go at the end.
 * @param existing the file that `entries` came from. Pass it to keep its unrelated servers, and to
 * keep the family's servers exactly as they are written.
 */
export function mergedCmuConfig(
  clusters: readonly RoutedCluster[],
  knownClusters: KnownClusters,
  entries: readonly ConfigEntry[],
  existing?: CmuDocument,
): CmuDocument {
  const hsms = clusters.flatMap((cluster) => cluster.hsms)
  const unplaced = new Map(clusters.flatMap(serversOf).map((server) => [server.hostname, server]))
  const positions: (CmuServer | undefined)[] = []
  for (const entry of entries) {
    const existingServer = existing?.servers[entry.position ?? -1]
    const hsm = hsms.find((candidate) =>
      entry.hostnames.some((name) => hasAddress(candidate, name)),
    )
    const server = hsm && unplaced.get(hostnameOf(hsm))
    if (server === undefined) {
      positions.push(isUnrelated(entry, clusters, knownClusters) ? existingServer : undefined)
      continue
    }
    unplaced.delete(server.hostname)
    positions.push(
      existingServer && normalizeAddress(existingServer.hostname) === server.hostname
        ? existingServer
        : server,
    )
  }
  const added = [...unplaced.values()]
  const placed = positions.flatMap((server) => server ?? added.shift() ?? [])
  return { ...(existing ?? { scard: DEFAULTS.scard }), servers: [...placed, ...added] }
}

/**
 * Returns a server for each HSM of a cluster. Its `name` is its address, because CMU's results show
 * the name, and sessions look for the address there.
 */
function serversOf({ hsms, entry }: RoutedCluster): CmuServer[] {
  return hsms.map(hostnameOf).map((hostname) => ({
    name: hostname,
    hostname,
    port: HSM_PORTS.cmu,
    enable: 'yes',
    ...(entry.from === 'defaults' ? DEFAULTS.server : entry.settings),
    ...entry.files,
    e2e_encryption: { enable: 'yes', owner_cert_path: entry.caFile },
  }))
}

/**
 * Tells whether a server belongs to a cluster outside the family. CMU's file has no cluster IDs, so
 * the server's address is looked up in AWS's listing. If it isn't there, the server may be an HSM
 * that the family once had, and counts as unrelated only if it has a different CA.
 */
function isUnrelated(
  { hostnames: [hostname], caFile }: ConfigEntry,
  clusters: readonly RoutedCluster[],
  { family, listedClusters }: KnownClusters,
): boolean {
  if (hostname === undefined) return false
  const familyCluster = listedClusters.find(({ clusterId }) => family.includes(clusterId))
  const owners = listedClusters.filter(({ hsms }) => hsms.some((hsm) => hasAddress(hsm, hostname)))
  if (owners.length > 0) {
    return owners.every(
      ({ clusterId, certificateFingerprint }) =>
        !family.includes(clusterId) &&
        certificateFingerprint !== familyCluster?.certificateFingerprint,
    )
  }
  if (clusters.some(({ entry }) => entry.caFile === caFile)) return false
  return checkIssuer(caFile, familyCluster) !== true
}
