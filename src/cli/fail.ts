import { formatJson } from '../common/printable.js'
import { leave } from '../host/terminal/output.js'
import { formatFor } from '../host/terminal/wrap.js'
import { explainError } from './advice/advise.js'
import { renderError } from './error-report.js'

/** Prints an error that happened outside a command as a command would, and sets the exit code. */
export const reportError = (error: Error): void => {
  const { report, exitCode } = explainError(error, { command: '', family: null, flags: [] })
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

const wantsJson = (argv: readonly string[]): boolean =>
  argv.find((word) => word === '--json' || word === '--') === '--json'
