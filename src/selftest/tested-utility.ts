// Finds the utility that this host's commands would use, so that the selftest judges no other.

import { catchExpected, LockstepError, withoutErrors } from '../core/errors/errors.js'
import type { UtilityName } from '../core/model/utility.js'
import { tryOrNull } from '../core/try-or-null.js'
import type { FamilySettings } from '../family/settings/settings.js'
import {
  hasSettingsFile,
  readSettingsFile,
  SettingsError,
} from '../family/settings/settings-file.js'
import { chooseUtility, type Installation, programPath } from '../hsm/client-config/installation.js'
import type { TestClusters } from './hsm-testbed.js'

/** All that the selftest takes from lockstep.yaml. */
export interface TestedUtility {
  readonly installation: Installation & { readonly utility: UtilityName }
  /** The families that have one of the test clusters, which may therefore be in production. */
  readonly familiesWithClusters: readonly string[]
  /** The families whose settings name another utility, for which the verdict doesn't hold. */
  readonly familiesWithOtherUtility: readonly string[]
}

/**
 * Returns the utility of the first family that has one of these clusters. Usually none does, and it's
 * then that of the first family whose utility can connect to them. Without a lockstep.yaml, it's the
 * default.
 * @throws {LockstepError} `SETTINGS_INVALID`, or as `chooseUtility` does
 */
export async function findTestedUtility(clusters: TestClusters): Promise<TestedUtility> {
  const results = await readFamilies()
  const families = withoutErrors(results)
  const ids = clusters.map(({ clusterId }) => clusterId)
  const withClusters = families.filter(({ members }) =>
    members.some(({ clusterId }) => ids.includes(clusterId)),
  )
  // The family with the mistake may be the one that says which utility to use.
  const mistake = results.find((result) => result instanceof LockstepError)
  if (mistake && withClusters.length === 0) throw mistake

  function programOf(settings: Installation): string | null {
    return tryOrNull(() => programPath(chooseUtility(settings, clusters), settings.utilityPath))
  }
  const chosen: Installation = withClusters[0] ?? families.find(programOf) ?? families[0] ?? {}
  const { utilityPath, clientConfig } = chosen
  return {
    installation: { utility: chooseUtility(chosen, clusters), utilityPath, clientConfig },
    familiesWithClusters: withClusters.map(({ name }) => name),
    familiesWithOtherUtility: families
      .filter((family) => programOf(family) !== programOf(chosen))
      .map(({ name }) => name),
  }
}

/** Returns each family of lockstep.yaml or its mistake, and nothing if there is no such file. */
async function readFamilies(): Promise<(FamilySettings | LockstepError)[]> {
  if (!hasSettingsFile()) return []
  const file = await catchExpected(readSettingsFile())
  if (file instanceof SettingsError) throw file
  // The usual remedy is `--file`, which the selftest doesn't have.
  if (file instanceof LockstepError)
    throw file.withRemedy({
      instruction:
        'The selftest takes the utility from your settings. Name a file that you trust in LOCKSTEP_FILE.',
    })
  const families = file.names.map(async (name) => file.family(name))
  return Promise.all(families.map(catchExpected))
}
