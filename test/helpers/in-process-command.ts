import { type Command, Config, settings } from '@oclif/core'
import { captureOutput } from '@oclif/test'
import { useCheapPassphrases } from './cheap-passphrases.js'
import { projectPath } from './project.js'

// Otherwise oclif looks for the TypeScript sources in a test.
settings.enableAutoTranspile = false
const config = await Config.load(projectPath())
useCheapPassphrases()

/** Runs a command in this process. The line begins with its ID, such as `rotate:start`. */
export function run(line: string, ...more: string[]) {
  const [id = '', ...args] = line.split(/ +/)
  return capture(() => config.runCommand(id, [...args, ...more]))
}

/** Runs a command that a test has defined. */
export function runClass(command: Command.Class, ...args: string[]) {
  return capture(() => command.run(args, config))
}

async function capture(work: () => Promise<unknown>) {
  const { error, stdout, stderr } = await captureOutput(work)
  if (error) throw error
  const { exitCode = 0 } = process
  process.exitCode = undefined
  return { exitCode, stdout, stderr }
}
