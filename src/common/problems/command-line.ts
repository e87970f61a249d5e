import type { FileFault } from './host.js'

/**
 * The problems of the command line. Their facts are what a command declares, never what was typed,
 * which may be a password. A `command` is a name such as `rotate start`.
 */
export type CommandLineProblem =
  | ({ code: 'USAGE' } & Mistake)
  | { code: 'EVENTS_AND_JSON' }
  | { code: 'OUTPUT_UNWRITABLE'; detail: string; isWorkDone: boolean }
  | { code: 'TRANSCRIPT_UNWRITABLE'; path: string; fault: FileFault }
  | { code: 'EVENTS_UNWRITABLE'; path: string; fault: FileFault }
  | { code: 'DIAGNOSTICS_SHOW_SECRETS'; reason: 'node-debug'; value: string }
  | { code: 'DIAGNOSTICS_SHOW_SECRETS'; reason: 'memory-dump'; option: string }

/** What is wrong with a command line. */
export type Mistake =
  | { reason: 'flag-first' | 'aws-command' | 'not-a-family' }
  | { reason: 'due-needs-new-password' | 'check-needs-file' }
  | { reason: 'several-need-due' | 'all-and-names' }
  | { reason: 'one-family'; flag: string }
  | { reason: 'unknown-command'; similar: string | null; topic: string | null }
  | { reason: 'unknown-group'; command: string; groups: readonly string[] }
  | { reason: 'unknown-flag'; command: string; similar: string | null; place: number }
  | { reason: 'stray-argument'; command: string; argument: string | null }
  | { reason: 'wrong-argument'; command: string; argument: string; options: readonly string[] }
  | { reason: 'repeated-flag' | 'switch-value'; command: string; flag: string }
  | { reason: 'missing-value' | 'wrong-value'; command: string; flag: string; takes: FlagValue }
  | { reason: 'exclusive-flags' | 'dependent-flag'; command: string; flag: string; other: string }
  | { reason: 'unparsable'; command: string }

/** What a flag takes: one of these words or placeholders, or a whole number. */
export type FlagValue = { oneOf: readonly string[] } | { min: number; max: number }
