import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { leave, surviveLostOutput, surviveLostTerminal } from '../host/terminal/output.js'
import { withFlags } from './at-once.js'
import { leaveOnInterrupt } from './interrupts.js'
import { leaveEarly, wantsJson } from './leave-early.js'

/**
 * Runs the program.
 * @param root folder of the package
 */
export const start = async (root: string): Promise<void> => {
  const argv = withFlags(process.argv.slice(2))
  surviveLostOutput()
  surviveLostTerminal()
  leaveOnInterrupt(() => leaveEarly(argv))
  const read = (path: string) => readFileSync(join(root, path), 'utf8')
  // Before anything is loaded that could start a program.
  const { takeSecretVariables } = await import('../host/shell/secret-variables.js')
  takeSecretVariables(argv)
  // package.json asks for a newer Node than oclif does; its own check would load semver at every start.
  process.env['OCLIF_DISABLE_ENGINE_WARNING'] ??= '1'
  // Without it the framework asks the system for it, which fails where the user has no name there, as in a container.
  process.env['SHELL'] ??= '/bin/sh'
  process.env['HOME'] ||= (await import('../host/folders.js')).homeFolder()
  // Which Node the AWS SDK will want some day is no news for an operator in the middle of a rotation.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
  const { default: oclif } = await import('@oclif/core')
  surviveLostOutput()
  try {
    await oclif.run(argv, root)
  } catch (error) {
    await fail(argv, error as FrameworkError, read, oclif.handle)
  }
  // A utility that was left in the middle of a write keeps its terminal open, and would keep this program waiting.
  await leave()
}

type FrameworkError = Error & { oclif?: { exit?: number }; next?: string[] }

/** What the command framework could not hand to a command: above all one that does not exist. */
const fail = async (
  argv: readonly string[],
  error: FrameworkError,
  read: (path: string) => string,
  handle: (error: FrameworkError) => Promise<void>,
): Promise<void> => {
  // Its way to end `--help` and the like.
  if (error.oclif?.exit === 0) return
  const [{ printableJson, printableLines }, { reportOf, exitCodeOf, renderError }] = await Promise.all([
    import('../host/terminal/printable.js'),
    import('./error-report.js'),
  ])
  // The framework ends an unknown command with 2, or with 127 once a hook looks at it; here it is 2.
  const isUnknown = error.oclif?.exit === 2 || error.oclif?.exit === 127
  const told = isUnknown ? await unknown(argv, read) : error
  if (wantsJson(argv)) {
    process.stdout.write(`${printableJson(JSON.stringify({ error: reportOf(told) }, null, 2))}\n`)
    process.exitCode = exitCodeOf(told)
    return
  }
  if (isUnknown) {
    process.stderr.write(`${printableLines(renderError(reportOf(told)))}\n`)
    process.exitCode = exitCodeOf(told)
    return
  }
  error.message = printableLines(error.message)
  if (error.stack !== undefined) error.stack = printableLines(error.stack)
  await handle(error)
}

const unknown = async (argv: readonly string[], read: (path: string) => string): Promise<Error> => {
  const { unknownCommand } = await import('./unknown-command.js')
  const end = argv.findIndex((word) => word.startsWith('-'))
  const { commands } = JSON.parse(read('oclif.manifest.json')) as { commands: object }
  return unknownCommand(end < 0 ? argv : argv.slice(0, end), Object.keys(commands))
}
