import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { LockstepError } from '../../core/errors/errors.js'
import { type Cluster, formatCluster, isHsm1 } from '../../core/model/cluster.js'
import type { UtilityName } from '../../core/model/utility.js'

/** The settings of lockstep.yaml that choose this host's utility, and locate its files. */
export interface Installation {
  readonly utility?: UtilityName | undefined
  readonly utilityPath?: string | undefined
  readonly clientConfig?: string | undefined
}

/** The HSM port that each utility uses. Source: AWS CloudHSM User Guide, `choose-client-sdk`. */
export const HSM_PORTS: Record<UtilityName, number> = { 'cloudhsm-cli': 2223, cmu: 2225 }

/** The utility that works with every type of HSM, and can list keys. */
export const UNIVERSAL_UTILITY: UtilityName = 'cloudhsm-cli'

/**
 * Where AWS's packages install each utility and its client config, and the environment variables
 * that override those paths. The variables also override lockstep.yaml, because `lockstep-sim env`
 * sets them, and a rehearsal must never start the real utility.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-modes`, `activate-cluster`.
 */
export const UTILITY_LOCATIONS = {
  'cloudhsm-cli': {
    program: '/opt/cloudhsm/bin/cloudhsm-cli',
    programVariable: 'LOCKSTEP_CLOUDHSM_CLI',
    config: '/opt/cloudhsm/etc/cloudhsm-cli.cfg',
    configVariable: 'LOCKSTEP_CLOUDHSM_CLI_CONFIG',
  },
  cmu: {
    program: '/opt/cloudhsm/bin/cloudhsm_mgmt_util',
    programVariable: 'LOCKSTEP_CMU',
    config: '/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg',
    configVariable: 'LOCKSTEP_CMU_CONFIG',
  },
} satisfies Record<UtilityName, unknown>

/** Returns where a utility is. `setting` is the `utility-path` of lockstep.yaml. */
export function programPath(utility: UtilityName, setting?: string): string {
  const { programVariable, program } = UTILITY_LOCATIONS[utility]
  return process.env[programVariable] || setting || program
}

/** Returns where the host's client config is. `setting` is the `client-config` of lockstep.yaml. */
export function configPath(utility: UtilityName, setting?: string): string {
  const { configVariable, config } = UTILITY_LOCATIONS[utility]
  return process.env[configVariable] || setting || config
}

/** Tells whether a file is the host's client config. `setting` is as for `configPath`. */
export function isHostConfig(path: string, utility: UtilityName, setting?: string): boolean {
  const hostPaths = [UTILITY_LOCATIONS[utility].config, resolve(configPath(utility, setting))]
  return hostPaths.includes(resolve(path))
}

/** Tells whether this host has a utility's program. */
export function isUtilityInstalled(utility: UtilityName): boolean {
  return existsSync(programPath(utility))
}

/**
 * Returns the utility for these clusters. By default it's CMU for hsm1.medium, the only type that
 * CMU supports, unless this host has only CloudHSM CLI.
 * Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`.
 * @throws {LockstepError} `CLUSTER_UNUSABLE` if the settings choose CMU for a newer type
 */
export function chooseUtility(
  { utility }: Installation,
  clusters: readonly Cluster[],
): UtilityName {
  const newerCluster = clusters.find((cluster) => !isHsm1(cluster))
  if (newerCluster && utility === 'cmu') {
    throw new LockstepError(
      'CLUSTER_UNUSABLE',
      `CMU can't connect to ${formatCluster(newerCluster)}, which is ${newerCluster.hsmType}`,
      'CMU only supports hsm1.medium. Set the utility to cloudhsm-cli.',
    )
  }
  if (utility !== undefined) return utility
  // If LOCKSTEP_CMU is set, CMU counts as installed even if that file is missing. The mistake is
  // then reported, instead of being hidden by a switch to CloudHSM CLI.
  const hasCmu = programPath('cmu') !== UTILITY_LOCATIONS.cmu.program || isUtilityInstalled('cmu')
  const hasOnlyCli = !hasCmu && isUtilityInstalled('cloudhsm-cli')
  return newerCluster || hasOnlyCli ? 'cloudhsm-cli' : 'cmu'
}
