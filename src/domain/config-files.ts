import type { CliConfigDocument } from './cli-config.js'
import { mergedCliConfig } from './cli-config.js'
import type { ConfigDocument } from './merged-config.js'
import { mergedConfig } from './merged-config.js'
import type { MergedClusters } from './merged-roster.js'
import type { UtilityName } from './utility/utility.js'

/** A client config, in the format of its utility. */
export type UtilityConfig =
  | { readonly utility: 'cmu'; readonly document: ConfigDocument }
  | { readonly utility: 'cloudhsm-cli'; readonly document: CliConfigDocument }

/** The file that `config generate` writes. */
export interface ConfigFile {
  /** Null if the file is missing or empty. */
  readonly config: UtilityConfig | null
  /** What `write` would change, as a unified diff. Empty if at most the layout differs. */
  diff(config: UtilityConfig): string
  /** Replaces the file atomically. Keeps its owner, mode and indentation. */
  write(config: UtilityConfig): Promise<void>
}

/** A client config that lists only these clusters, with the settings of `base`, or AWS's defaults if it has no document. */
export const newConfig = (
  clusters: MergedClusters,
  base: UtilityConfig | { utility: UtilityName; document?: never },
): UtilityConfig =>
  base.utility === 'cmu'
    ? { utility: 'cmu', document: mergedConfig(clusters, base.document).document }
    : { utility: 'cloudhsm-cli', document: mergedCliConfig(clusters, base.document).document }
