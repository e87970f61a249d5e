import { type ClientConfig, openConfigFile, readConfig } from '../client-config/config-file.js'
import { type GeneratedConfig, generateConfig } from '../client-config/merged-config.js'
import type { UtilityName } from '../clusters/choose-utility.js'
import { showCluster } from '../clusters/cluster.js'
import { throwIfInterrupted } from '../common/errors.js'
import { chooseClusters, type NamedClusters } from './choose-clusters.js'
import type { OpenFamily } from './family.js'

/** The flags of `config generate`. */
export interface ConfigRequest {
  /** Without it, no file is written. */
  readonly out?: string | undefined
  /** The settings come from this file, and by default from `out`. */
  readonly base?: string | undefined
  readonly utility?: UtilityName | undefined
  readonly skip?: readonly string[] | undefined
  /** The file is only compared. */
  readonly check?: boolean | undefined
}

/** A merged client config, and how it differs from the file. */
export interface ConfigResult extends GeneratedConfig {
  /** This is what the file had, or null if it was missing or empty. */
  readonly before: ClientConfig | null
  /** This unified diff is empty if the file was up to date. */
  readonly diff: string
  readonly changed: boolean
}

/**
 * Generates the merged client config of a family or of named clusters, and updates a file with it.
 * @throws {LockstepError} `FILE_UNUSABLE`, `CLIENT_CONFIG_UNUSABLE`, and those of `chooseClusters`
 */
export async function writeConfig(
  from: OpenFamily | NamedClusters,
  request: ConfigRequest,
): Promise<ConfigResult> {
  const { out, skip = [], check } = request
  const file = out === undefined ? null : await openConfigFile(out)
  const before = file?.config ?? null
  const base = request.base === undefined ? before : await readConfig(request.base)
  const usual = 'settings' in from ? from.settings.utility : undefined
  const utility = request.utility ?? (before ?? base)?.utility ?? usual

  const { clusters, cold, omitted, listed } = await chooseClusters(from, skip)
  const generated = await generateConfig(clusters, { base, utility, listed, omitted, skip })
  const warnings = [
    ...cold.map((cluster) => `${showCluster(cluster)} has no HSMs, and isn't included.`),
    ...skip.map((name) => `${name} is skipped, so changes made with this config may miss it.`),
    ...generated.warnings,
  ]
  for (const message of warnings) from.operator.report({ type: 'warning', message })

  throwIfInterrupted(from.operator.signal)
  const diff = file?.diff(generated.config) ?? ''
  const changed = diff !== '' && !check
  if (changed) await file?.write(generated.config)
  return { ...generated, warnings, before, diff, changed }
}
