import type { ClusterId, RegionName } from '../ids.js'

/** How one start of a utility ended. Nothing had been typed into it yet. */
export interface ProgramEnd {
  readonly path: string
  readonly args: readonly string[]
  readonly ending: 'exited' | 'crashed' | 'asking' | 'overdue'
  /** Null if it was still running. */
  readonly exitCode: number | null
  /** The last lines that it printed. */
  readonly lines: readonly string[]
}

/** One way in which the installed client config differs from what AWS lists. */
export type ConfigDifference =
  | { kind: 'lacks-cluster' | 'lacks-id'; clusterId: ClusterId }
  | { kind: 'lacks-hsm' | 'disables-hsm'; clusterId: ClusterId; address: string }
  | { kind: 'more-addresses'; clusterId: ClusterId; addresses: readonly string[] }

/** This is the only client config that the program reads, and the clusters that it must serve. */
export interface FixedConfig {
  readonly code: 'CLI_CONFIG_DIFFERS'
  readonly path: string
  readonly clusters: readonly { clusterId: ClusterId; region: RegionName }[]
}

/** The environment variable that can name another program, and the program's usual file name. */
export interface ProgramSetting {
  readonly variable: string
  readonly program: string
}

/** The problems of AWS's utilities. */
export type HsmProblem =
  | { code: 'UTILITY_NOT_FOUND'; path: string; setBy: ProgramSetting }
  | {
      code: 'UTILITY_NOT_EXECUTABLE'
      /** `forbidden`: its mode allows it, but the account or the file system doesn't. */
      reason: 'hidden' | 'no-file' | 'mode' | 'forbidden'
      path: string
      setBy: ProgramSetting
    }
  /** `lacksLibraries` is the binary that the loader complained of, if it did. */
  | { code: 'UTILITY_CANNOT_RUN'; reason: 'host'; end: ProgramEnd; lacksLibraries: string | null }
  /** `detail` is the system's message. */
  | { code: 'UTILITY_CANNOT_RUN'; reason: 'no-terminal'; detail: string }
  | { code: 'UTILITY_NO_ANSWER'; reason: 'probe' | 'session'; end: ProgramEnd }
  | { code: 'CLI_TOO_OLD'; path: string; version: string; feature: string; since: string }
  | (FixedConfig & { reason: 'hsms'; differences: readonly ConfigDifference[] })
  | (FixedConfig & { reason: 'key-availability'; withOneHsm: readonly ClusterId[] })
  | { code: 'NOT_TYPABLE'; reason: 'password' | 'command' }
  /** `text` is the beginning of the name, or the user. */
  | { code: 'NOT_TYPABLE'; reason: 'name' | 'role'; text: string }
