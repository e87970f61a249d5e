import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { EXIT, NOTHING_CHANGED, OperatorError, usageError } from '../common/errors.js'
import { formatJson } from '../common/printable.js'
import { takeSecretVariables } from '../host/shell/secret-variables.js'
import { leave, prepareStreams, surviveLostOutput } from '../host/terminal/output.js'
import { formatFor } from '../host/terminal/wrap.js'
import { exitCodeOfError, renderError, reportOf } from './error-report.js'
import { leaveOnInterrupt } from './interrupts.js'
import { COMMANDS } from './options/table.js'
import { normalizeArgv, quickAnswer } from './quick-answers.js'

/**
 * Runs the program.
 * @param root folder of the package
 */
export const start = async (root: string): Promise<void> => {
  const argv = normalizeArgv(process.argv.slice(2))
  prepareStreams()
  // Commands that change something replace this before they do.
  leaveOnInterrupt(() => {
    fail(new OperatorError('INTERRUPTED', NOTHING_CHANGED, { exitCode: EXIT.interrupted }), argv)
    process.exit()
  })
  // Before anything is loaded that could start a program.
  takeSecretVariables(argv)
  await run(argv, root).catch((error) => fail(error, argv))
  // A utility that was left in the middle of a write keeps its terminal open, and would keep this
  // program waiting.
  await leave()
}

const run = async (argv: readonly string[], root: string): Promise<void> => {
  const command = COMMANDS.find((name) =>
    name.split(' ').every((word, index) => word === argv[index]),
  )
  if (command === undefined || flagWords(argv).some((word) => /^(-h$|--help\b)/.test(word))) {
    const read = (path: string) => readFileSync(join(root, path), 'utf8')
    const text =
      quickAnswer(argv, read) ??
      (await (await import('./help/help.js')).helpFor(argv, command, read))
    process.stdout.write(`${formatFor(process.stdout, text)}\n`)
    return
  }
  refuseDiagnostics()
  // Otherwise oclif looks up the account's shell, which fails in a container whose user has no
  // name.
  process.env['SHELL'] ??= '/bin/sh'
  const { checkWorkingFolder, homeFolder } = await import('../host/folders.js')
  checkWorkingFolder()
  // oclif and the AWS SDK fail without one.
  process.env['HOME'] ||= homeFolder()
  // The SDK's notice about future Node versions is of no use during a rotation.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
  const { default: oclif } = await import('@oclif/core')
  surviveLostOutput()
  // Otherwise oclif runs plugins from the home folder, and warns if it can't read that.
  const config = await oclif.Config.load({ root, userPlugins: false })
  await config.runCommand(command.replace(' ', ':'), argv.slice(command.split(' ').length))
}

/** The words that can be flags. */
const flagWords = (argv: readonly string[]) =>
  argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv

/** Reports an error that no command has caught. */
const fail = (error: Error, argv: readonly string[]): void => {
  const report = reportOf(error)
  process.exitCode = exitCodeOfError(error)
  if (flagWords(argv).includes('--json')) {
    process.stdout.write(formatJson({ error: report }))
  } else process.stderr.write(`${formatFor(process.stderr, renderError(report))}\n`)
  if (process.env['DEBUG'] && report.code === 'UNEXPECTED') console.error(error.stack)
}

/** Node's options that write the memory of this process to a file. */
const MEMORY_DUMP = /^--(heapsnapshot[\w-]*|abort[-_]on[-_]uncaught[-_]exception)(=.*)?$/

/**
 * Node itself prints streams and dumps memory, so this program can't remove passwords from them.
 * Diagnostic reports are safe: they have no memory, and the variables with passwords are gone
 * before one can be written.
 * @throws {OperatorError} `DIAGNOSTICS_SHOW_SECRETS` (exit 2)
 */
const refuseDiagnostics = (): void => {
  const { NODE_DEBUG, NODE_OPTIONS = '' } = process.env
  const code = 'DIAGNOSTICS_SHOW_SECRETS'
  if (NODE_DEBUG) {
    const next = [{ text: 'Turn it off', command: 'unset NODE_DEBUG' }]
    throw usageError(code, `NODE_DEBUG="${NODE_DEBUG}" could make Node print passwords`, next)
  }
  const dump = [...process.execArgv, ...NODE_OPTIONS.split(/\s+/)].find((option) =>
    MEMORY_DUMP.test(option),
  )
  if (dump === undefined) return
  throw usageError(code, `${dump} could write passwords to a file`, [
    "Remove it from NODE_OPTIONS or Node's arguments.",
  ])
}
