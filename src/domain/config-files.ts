import type { CliConfigDocument } from './cli-config.js'
import type { ConfigDocument } from './merged-config.js'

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
