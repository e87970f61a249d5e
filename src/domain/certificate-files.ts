import { CLI_DEFAULTS } from './cli-config.js'
import type { UtilityConfig } from './config-files.js'
import type { ClusterId } from './ids.js'

/** A file with the certificate that issued those of clusters. */
export interface IssuerFile {
  readonly path: string
  /** Whether it is where AWS has people put it. */
  readonly isDefault: boolean
  /** Whose certificates it is to have issued. */
  readonly clusterIds: readonly ClusterId[]
}

/** For either utility. Source: AWS CloudHSM User Guide, `activate-cluster`. */
const USUAL = CLI_DEFAULTS.hsmCaFile

/** The files by which a utility knows HSMs, each once, with the clusters it is for. */
export const issuerFiles = (config: UtilityConfig | null, clusterIds: readonly ClusterId[]): readonly IssuerFile[] => {
  const files = new Map<string, ClusterId[]>()
  for (const clusterId of clusterIds) {
    const path = fileIn(config, clusterId) ?? USUAL
    files.set(path, [...(files.get(path) ?? []), clusterId])
  }
  if (files.size === 0) files.set(fileIn(config, null) ?? USUAL, [])
  return [...files].map(([path, ids]) => ({ path, isDefault: path === USUAL, clusterIds: ids }))
}

const fileIn = (config: UtilityConfig | null, clusterId: ClusterId | null): string | undefined => {
  if (config === null) return undefined
  if (config.utility === 'cmu') return ownerCertificate(config.document.servers)
  const { clusters } = config.document
  const own = clusters.find(({ cluster }) => cluster.cluster_id === clusterId) ?? clusters[0]
  return own?.cluster.hsm_ca_file
}

/** All servers have that of the first one, which the others are made from. */
const ownerCertificate = ([first]: readonly object[]): string | undefined =>
  (first as { e2e_encryption?: { owner_cert_path?: string } }).e2e_encryption?.owner_cert_path
