import { jest } from '@jest/globals'
import { Config, settings } from '@oclif/core'
import { captureOutput } from '@oclif/test'
import { Retries } from '../../src/rotation/apply/retries.js'
import { baseEnvironment } from './base-environment.js'
import { useCheapPassphrases } from './cheap-passphrases.js'
import type { ProgramOptions } from './lockstep.js'
import { projectPath } from './project.js'

// Otherwise oclif looks for the TypeScript sources in a test.
settings.enableAutoTranspile = false
const config = await Config.load(projectPath())
useCheapPassphrases()

// These commands run on the real clock, so a hook that fails is repeated without a pause.
const { pauseAfter } = Retries.prototype
Retries.prototype.pauseAfter = function (error) {
  return pauseAfter.call(this, error, 0)
}

/**
 * Runs a command in this process, and returns its exit code and its output.
 * @param line is split at spaces, and begins with the command's ID, such as `rotate:start`
 * @param more further arguments, which may contain spaces
 */
export function run(line: string, ...more: string[]) {
  const [id = '', ...args] = line.split(/ +/)
  return capture(() => config.runCommand(id, [...args, ...more]))
}

/** Runs a command as `run` does, in a folder, and with these variables instead of the host's. */
export async function runOnFleet(
  { cwd, env }: Required<Pick<ProgramOptions, 'cwd' | 'env'>>,
  line: string,
  ...more: string[]
) {
  const before = process.cwd()
  // oclif needs SHELL if the account has no name. For the real program, bin/run.js sets it.
  const variables = jest.replaceProperty(process, 'env', {
    ...baseEnvironment(),
    SHELL: '/bin/sh',
    ...env,
  })
  process.chdir(cwd)
  try {
    return await run(line, ...more)
  } finally {
    process.chdir(before)
    variables.restore()
  }
}

async function capture(work: () => Promise<unknown>) {
  const { error, stdout, stderr } = await captureOutput(work)
  if (error) throw error
  const { exitCode = 0 } = process
  process.exitCode = undefined
  return { exitCode, stdout, stderr }
}
