import { Config, settings } from '@oclif/core'
import { captureOutput } from '@oclif/test'
import { projectPath } from './project.js'

// Otherwise oclif looks for the TypeScript sources in a test.
settings.enableAutoTranspile = false
const config = await Config.load(projectPath())

/** Runs a command in this process. The line begins with its ID, such as `rotate:start`. */
export async function run(line: string, ...more: string[]) {
  const [id = '', ...args] = line.split(/ +/)
  const { error, stdout, stderr } = await captureOutput(() =>
    config.runCommand(id, [...args, ...more]),
  )
  if (error) throw error
  const { exitCode = 0 } = process
  process.exitCode = undefined
  return { exitCode, stdout, stderr }
}
