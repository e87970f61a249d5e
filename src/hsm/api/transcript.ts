import { printable, printableLines } from '../../core/text/printable.js'
import { VERSION } from '../../core/version.js'
import type { TerminalDriver } from '../pty/terminal-driver.js'

/** A program that is running or has ended. */
type RecordedProgram = Pick<TerminalDriver<string>, 'exitCode' | 'wasKilled' | 'history' | 'turns'>

/**
 * A record of the dialogs with AWS's utilities, for a bug report (`--transcript`). Passwords are
 * removed before the text gets here.
 *
 * The file is written when the command ends, so a killed command leaves no transcript. Its server
 * IDs come from the sessions' temporary configs, and may differ from those in the host's config.
 */
export class Transcript {
  /** The programs in the order of their start. `heading` has the time and the command line. */
  readonly runs: { heading: string; program: RecordedProgram }[] = []

  /** Adds a program that has just been started. */
  add(commandLine: string, program: RecordedProgram): void {
    this.runs.push({
      heading: `# ${new Date().toISOString()}\n$ ${printable(commandLine)}`,
      program,
    })
  }

  /** Returns the dialogs so far as text. */
  format(title: string): string {
    const lines = [
      `# ${title}`,
      `# lockstep ${VERSION}, Node ${process.version}, ${process.platform} ${process.arch}`,
      "# Passwords are hidden. Names, addresses and IDs aren't, so read this before you share it.",
    ]
    for (const { heading, program } of this.runs)
      lines.push('', heading, program.history().replaceAll('\t', '  '), describeEnd(program))
    return printableLines(`${lines.join('\n')}\n`)
  }
}

/** Returns a dialog's last line. lockstep kills even a healthy CMU, which mustn't look like a crash. */
function describeEnd({ exitCode, wasKilled }: RecordedProgram): string {
  if (exitCode === null) return '# still running'
  return wasKilled ? '# ended by lockstep' : `# exit code ${exitCode}`
}
