import { tmpdir } from 'node:os'
import type { ClusterSource } from '../../domain/ports.js'
import { checkStoreFile } from '../../store/file-store.js'
import type { Host } from '../../use-cases/doctor/host.js'
import { callerOf, sessionOf } from '../aws/caller.js'
import { clockAhead } from '../aws/clock.js'
import { regionCatalogue } from '../cloudhsm-api/regions.js'
import { journals } from '../journals.js'
import { checkLockTable } from '../lock/dynamodb/check-table.js'
import { secretSource } from '../secret-source/secret-source.js'
import { stateDirectory } from '../state-directory.js'
import { requireFixedConfig } from '../utilities/cloudhsm-cli/fixed-config.js'
import { clusterParts } from '../utilities/cloudhsm-cli/roster-proof.js'
import { installedConfig } from '../utilities/installed-config.js'
import { installedUtility } from '../utilities/installed-utility.js'
import { certificatesIn } from './certificate-file.js'
import { whyNoConnection } from './connect.js'
import { placeAt } from './place.js'

/** The machine this program runs on. */
export const thisHost = (source: ClusterSource): Host => {
  const now = () => new Date()
  return {
    env: process.env,
    columns: process.stdin.isTTY === true && process.stderr.isTTY === true ? (process.stderr.columns ?? 80) : null,
    now,
    source,
    clientConfig: installedConfig,
    journals: journals(),
    stateDirectory: stateDirectory(),
    tempDirectory: tmpdir(),
    regions: () => regionCatalogue().all,
    utility: installedUtility,
    requireFixedConfig: (path, roster) => requireFixedConfig(path, clusterParts(roster, roster)),
    place: placeAt,
    certificates: certificatesIn,
    whyNoConnection,
    clockAhead,
    callerOf,
    sessionOf,
    trySecret: async (form, use) => {
      const warnings: string[] = []
      const warn = (text: string) => void warnings.push(text.replace(/^Warning: |; chmod .*/g, ''))
      await secretSource({ warn, mayAsk: () => false }).resolve(form, use)
      return warnings
    },
    checkStorePlace: checkStoreFile,
    checkLock: async ({ table }, clusterIds) => {
      const { LockTable } = await import('../lock/dynamodb/lock-table.js')
      return checkLockTable(new LockTable(table, process.env), clusterIds)
    },
    reachNotified: async (notifying) => {
      const { reachTargets } = await import('../notification/reach-targets.js')
      return reachTargets(notifying)
    },
  }
}
