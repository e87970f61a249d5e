import { LockstepError } from '../common/errors.js'
import { formatJson } from '../common/printable.js'
import { explainError } from './advice/advise.js'
import { NO_LINE } from './command-line.js'
import { renderError } from './error-report.js'
import { EXIT } from './exit-codes.js'
import { flushOutput } from './terminal/output.js'
import { formatFor } from './terminal/wrap.js'

/** Prints an error that happened outside a command as a command would, and sets the exit code. */
export const reportError = (error: Error): void => {
  const { report, exitCode } = explainError(error, NO_LINE)
  process.exitCode = exitCode
  if (wantsJson(process.argv)) process.stdout.write(formatJson({ error: report }))
  else process.stderr.write(`${formatFor(process.stderr, renderError(report))}\n`)
  if (process.env['DEBUG'] && report.code === 'UNEXPECTED') console.error(error.stack)
}

/**
 * Reports the error and exits. Hooks and help can't throw instead: oclif ignores most errors of a
 * hook, and prints the others in its own form.
 */
export const fail = (error: Error): Promise<never> => {
  reportError(error)
  return leave()
}

/** Exits when all output is written. Lost output is an error of a command that only prints. */
export const leave = async (): Promise<never> => {
  const problem = await flushOutput()
  if (problem === null) return process.exit()
  const { report, exitCode } = explainError(new LockstepError(problem), NO_LINE)
  process.stderr.write(`${renderError(report)}\n`)
  return process.exit(process.exitCode || (problem.isWorkDone ? EXIT.done : exitCode))
}

const wantsJson = (argv: readonly string[]): boolean =>
  argv.find((word) => word === '--json' || word === '--') === '--json'
