import type { Transcript } from '../hsm/transcript/transcript.js'
import type { CommandLine } from './command-line.js'
import type { ErrorReport } from './error-report.js'
import type { ExitCode } from './exit-codes.js'

/** What code outside a command needs in order to write as the command does. */
export interface Output {
  readonly line: CommandLine
  readonly json: boolean
  readonly verbose: boolean
  /** The environment as the command got it, with the variables that secrets come from. */
  readonly env: NodeJS.ProcessEnv
  readonly transcript?: Transcript | undefined
  /** Prints the result on stdout, unless that is for JSON. */
  readonly log: (text: string) => void
  /** Prints a line for people on stderr. */
  readonly note: (text: string) => void
  readonly logJson: (document: object) => void
  /** Prints an error as JSON or as text. */
  readonly logError: (error: ErrorReport) => void
  readonly explain: (error: Error) => Promise<Explained>
}

/** An error as a command reports it. */
export interface Explained {
  readonly report: ErrorReport
  readonly exitCode: ExitCode
}
