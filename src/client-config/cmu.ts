import { type Cluster, hasAddress, shortAddress } from '../clusters/cluster.js'
import { hostnameOf, isHostname } from './addresses.js'
import { checkIssuer, DEFAULT_CA_FILE } from './certificates.js'
import { type Inheritance, inherit, type KnownClusters, type RoutedCluster } from './inheritance.js'
import type { CmuConfigDocument } from './schemas.js'

type CmuServer = CmuConfigDocument['servers'][number]

/** CMU connects to this port. */
export const CMU_PORT = 2225

/**
 * AWS's configure tool writes this on Linux, for one server. The keys come from files that it
 * wrote. Source of the paths: AWS CloudHSM User Guide, `cloudhsm_mgmt_util-getting-started`.
 */
export const CMU_DEFAULTS: CmuConfigDocument = {
  scard: { certificate: 'cert-sc', enable: 'no', pkey: 'pkey-sc', port: CMU_PORT },
  servers: [
    {
      CAfile: '',
      CApath: '/opt/cloudhsm/etc/certs',
      certificate: '/opt/cloudhsm/etc/client.crt',
      e2e_encryption: { enable: 'yes', owner_cert_path: DEFAULT_CA_FILE },
      enable: 'yes',
      hostname: '',
      name: '',
      pkey: '/opt/cloudhsm/etc/client.key',
      port: CMU_PORT,
      server_ssl: 'yes',
      ssl_ciphers: '',
    },
  ],
}

/** Finds the server whose settings a cluster's unlisted HSMs get. */
export function inheritFromCmu(
  base: CmuConfigDocument,
  member: RoutedCluster | Cluster,
  known: KnownClusters,
): Inheritance<CmuServer> {
  const entries = base.servers.map((element) => ({
    element,
    hostnames: [element.hostname],
    caFile: caFileOf(element),
    keyFile: element.pkey,
  }))
  const found = inherit(entries, member, known)
  const own = base.servers
    .map(({ hostname }) => hostname)
    .filter((hostname) => member.hsms.some((hsm) => hasAddress(hsm, hostname)))
  return { ...found, hostnames: [...own, ...found.hostnames] }
}

/**
 * Returns a session's client config. Addresses have one spelling, because CMU's output is searched
 * for them.
 */
export function cmuSessionConfig(
  base: CmuConfigDocument,
  members: readonly RoutedCluster[],
  known: KnownClusters,
): CmuConfigDocument {
  return {
    ...base,
    servers: members
      .flatMap((member) => serversOf(base, member, known))
      // A session needs each of its HSMs, at the server ID of its position.
      .map((server) => (server.enable === 'no' ? { ...server, enable: 'yes' as const } : server))
      .map((server) => atAddress(server, shortAddress(server.hostname))),
  }
}

/**
 * Returns the client config with the current HSMs of these clusters, and then the unrelated
 * servers.
 */
export function updatedCmuConfig(
  members: readonly RoutedCluster[],
  known: KnownClusters,
  existing = CMU_DEFAULTS,
): CmuConfigDocument {
  const own = members.flatMap((member) => serversOf(existing, member, known))
  const others = existing.servers.filter((server) => isUnrelated(server, own, known))
  return { ...existing, servers: [...own, ...others] }
}

/**
 * CMU's file names no clusters. If AWS doesn't list an address, only another CA tells an unrelated
 * server from an HSM that the family once had.
 */
function isUnrelated(
  server: CmuServer,
  own: readonly CmuServer[],
  { family, listed }: KnownClusters,
): boolean {
  const member = listed.find(({ clusterId }) => family.includes(clusterId))
  const owners = listed.filter(({ hsms }) => hsms.some((hsm) => hasAddress(hsm, server.hostname)))
  if (owners.length > 0) {
    return owners.every(
      ({ clusterId, certificateFingerprint }) =>
        !family.includes(clusterId) && certificateFingerprint !== member?.certificateFingerprint,
    )
  }
  const caFile = caFileOf(server)
  if (!isHostname(server.hostname) || own.map(caFileOf).includes(caFile)) return false
  return checkIssuer(caFile, member) !== true
}

function caFileOf(server: CmuServer): string {
  return server.e2e_encryption?.owner_cert_path ?? DEFAULT_CA_FILE
}

function serversOf(base: CmuConfigDocument, member: RoutedCluster, known: KnownClusters) {
  const { element, caFile } = inheritFromCmu(base, member, known)
  const e2e_encryption = { enable: 'yes' as const, owner_cert_path: caFile }
  const template = element ?? { ...CMU_DEFAULTS.servers[0], e2e_encryption, port: CMU_PORT }
  return member.hsms.map((hsm): CmuServer => {
    const hostname = hostnameOf(hsm)
    const own = base.servers.find((server) => hasAddress(hsm, server.hostname))
    if (own === undefined) return { ...template, hostname, name: hostname }
    return shortAddress(own.hostname) === hostname ? own : atAddress(own, hostname)
  })
}

function atAddress(server: CmuServer, hostname: string): CmuServer {
  return {
    ...server,
    hostname,
    name: server.name === server.hostname ? hostname : server.name,
  }
}
