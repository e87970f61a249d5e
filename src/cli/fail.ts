import { formatJson } from '../common/printable.js'
import { leave } from '../host/terminal/output.js'
import { formatFor } from '../host/terminal/wrap.js'
import { type ErrorReport, renderError } from './error-report.js'

/** Prints an error that happened outside a command as a command would. */
export const printError = (report: ErrorReport): void => {
  if (wantsJson(process.argv)) process.stdout.write(formatJson({ error: report }))
  else process.stderr.write(`${formatFor(process.stderr, renderError(report))}\n`)
}

/**
 * Reports the error and exits. Hooks and help can't throw instead: oclif ignores most errors of a
 * hook, and prints the others in its own form.
 */
export const fail = async (error: Error): Promise<never> => {
  // Help and the version start faster without the catalog.
  const { explainError } = await import('./advice/advise.js')
  const { report, exitCode } = explainError(error, { command: '', family: null, flags: [] })
  process.exitCode = exitCode
  printError(report)
  if (process.env['DEBUG'] && report.code === 'UNEXPECTED') console.error(error.stack)
  return leave()
}

const wantsJson = (argv: readonly string[]): boolean =>
  argv.find((word) => word === '--json' || word === '--') === '--json'
