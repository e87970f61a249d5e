import { existsSync, readFileSync } from 'node:fs'
import { CLIENT_PORT } from '../../hsm/protocol.js'
import type { HsmAddress } from '../../utility/hsm-connection.js'
import type { UtilityProcess, UtilitySettings } from '../../utility/process.js'
import { fatalError } from './errors.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS, UNCONFIGURED_HOSTNAME } from './texts.js'

/** The settings file that the simulator writes, and the wrapper script passes to CloudHSM CLI. */
export interface SimulatedCliSettings extends UtilitySettings {
  /** The path of the config that replaces `/opt/cloudhsm/etc/cloudhsm-cli.cfg`. */
  readonly cliConfigPath: string
  /** All clusters of the fleet, as they were when the utility started. */
  readonly fleetClusters: readonly ConfiguredCluster[]
}

/** The environment variable that overrides `cliConfigPath`. */
export const CONFIG_VARIABLE = 'LOCKSTEP_SIM_CLOUDHSM_CLI_CONFIG'

/** Reads the file that the wrapper script names. */
export function readSettings(path: string, { env }: UtilityProcess): SimulatedCliSettings {
  const settings = JSON.parse(readFileSync(path, 'utf8')) as SimulatedCliSettings
  return { ...settings, cliConfigPath: env[CONFIG_VARIABLE] || settings.cliConfigPath }
}

/** The first version with each feature. Source: AWS CloudHSM User Guide, client version history. */
const SINCE = { quorum: '5.8.0', multiCluster: '5.12.0', userReplicate: '5.15.0' }

/** Something that older versions of CloudHSM CLI lack. */
export type CliFeature = keyof typeof SINCE

/** Tells whether the simulated version has a feature. */
export function supports({ cliVersion }: SimulatedCliSettings, feature: CliFeature): boolean {
  return cliVersion.localeCompare(SINCE[feature], 'en', { numeric: true }) >= 0
}

/** A cluster of the client config. */
export interface ConfiguredCluster {
  /** The cluster's ID, or null if the config was created from an IP address. */
  readonly clusterId: string | null
  /** The addresses of its enabled servers. */
  readonly servers: readonly HsmAddress[]
  /** The option `disable_key_availability_check`. */
  readonly allowsOneHsm: boolean
  /** Whether it names both files for mTLS, and they exist. */
  readonly hasClientCertificate: boolean
}

/**
 * Reads the clusters of `--config`, or of the default config. Until that has an address,
 * `--cluster-id` finds any cluster of the fleet, so that a printed command works as on a host that
 * is set up.
 */
export function readConfiguredClusters(
  values: Readonly<Record<string, string | undefined>>,
  settings: SimulatedCliSettings,
): readonly ConfiguredCluster[] {
  const { config, 'cluster-id': clusterId = values['source-cluster-id'] } = values
  const path = config ?? settings.cliConfigPath
  const mayUseFleet = config === undefined && clusterId !== undefined && existsSync(path)
  if (mayUseFleet && readFileSync(path, 'utf8').includes(UNCONFIGURED_HOSTNAME))
    return settings.fleetClusters
  return readConfig(path, settings)
}

/**
 * Reads `clusters[].cluster.{cluster_id,hsm_ca_file,options,servers[]}` and ignores unknown keys.
 * @throws {PlainOutput} if the file is unreadable or invalid, or has no address yet
 */
function readConfig(path: string, settings: SimulatedCliSettings): readonly ConfiguredCluster[] {
  let clusters: unknown
  try {
    clusters = JSON.parse(readFileSync(path, 'utf8'))?.clusters
  } catch (error) {
    throw error instanceof SyntaxError
      ? malformed(error.message)
      : fatalError(ASSUMED_CLI_TEXTS.configMissing(path))
  }
  if (!Array.isArray(clusters) || clusters.length === 0) throw malformed('no clusters')
  if (clusters.length > 1 && !supports(settings, 'multiCluster'))
    throw fatalError(ASSUMED_CLI_TEXTS.multiClusterTooOld)
  return clusters.map((entry: unknown, index) => readCluster(entry, `clusters[${index}]`, settings))
}

const MTLS_FILES = ['client_cert_hsm_tls_path', 'client_key_hsm_tls_path']

function readCluster(
  entry: unknown,
  path: string,
  settings: SimulatedCliSettings,
): ConfiguredCluster {
  const { cluster, type } = (entry ?? {}) as { cluster?: Record<string, unknown>; type?: unknown }
  if (type !== 'hsm1' && type !== 'hsm2m') throw malformed(`${path}.type`)
  const { cluster_id: id, hsm_ca_file: caFile, servers, options } = cluster ?? {}
  if (id !== undefined && typeof id !== 'string') throw malformed(`${path}.cluster.cluster_id`)
  if (!Array.isArray(servers) || servers.length === 0) throw malformed(`${path}.cluster.servers`)
  if (settings.ownerCertificateChecked && !(typeof caFile === 'string' && existsSync(caFile))) {
    throw fatalError(CLI_TEXTS.fileMissing('hsm_ca_file'))
  }
  return {
    clusterId: id ?? null,
    allowsOneHsm: Object(options).disable_key_availability_check === true,
    hasClientCertificate: MTLS_FILES.every((key) => existsSync(String(cluster?.[key] ?? ''))),
    servers: servers.flatMap((server: Record<string, unknown> | null) => {
      const { enable, hostname, port = CLIENT_PORT } = server ?? {}
      if (typeof hostname !== 'string' || hostname === '' || hostname === UNCONFIGURED_HOSTNAME) {
        throw fatalError(CLI_TEXTS.hostnameInvalid)
      }
      if (typeof port !== 'number') throw malformed(`${path}.cluster.servers: port`)
      return enable === false ? [] : [{ hostname, port }]
    }),
  }
}

function malformed(reason: string): Error {
  return fatalError(ASSUMED_CLI_TEXTS.configMalformed(reason))
}
