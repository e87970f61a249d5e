import { access, constants } from 'node:fs/promises'
import { basename, resolve } from 'node:path'
import { LockstepError, Message } from '../../core/errors/errors.js'
import { fileError } from '../../core/os/files.js'
import type { ClientOptions } from '../api/hsm-client.js'
import type { Transcript } from '../api/transcript.js'
import { programPath, UTILITY_LOCATIONS } from '../client-config/installation.js'
import type { OutputSyntax } from '../pty/output.js'
import { startInTerminal, type TerminalOptions } from '../pty/terminal.js'
import { TerminalDriver } from '../pty/terminal-driver.js'

/** AWS's utility, or a wrapper script that starts it. `path` is absolute. */
export interface Program {
  readonly path: string
  readonly transcript: Transcript | undefined
}

/**
 * Finds the utility's path, and checks that this account may run it.
 * @throws {LockstepError} `UTILITY_FAILED`
 */
export async function findProgram({
  utility,
  utilityPath,
  transcript,
}: ClientOptions): Promise<Program> {
  // The path must be absolute, because each session runs in its own folder.
  const path = resolve(programPath(utility, utilityPath))
  await access(path, constants.X_OK).catch((error) => {
    const { program, programVariable } = UTILITY_LOCATIONS[utility]
    throw new LockstepError(
      'UTILITY_FAILED',
      fileError(error, 'run', path).text,
      `Install ${basename(program)} from AWS's package. If it's elsewhere, set utility-path in lockstep.yaml, or ${programVariable}.`,
    )
  })
  return { path, transcript }
}

/**
 * Starts a program in a terminal, and adds it to the transcript.
 * @throws {LockstepError} `UTILITY_FAILED`
 */
export function startProgram<Name extends string>(
  { path, transcript }: Program,
  syntax: OutputSyntax<Name>,
  options: TerminalOptions,
): TerminalDriver<Name> {
  const driver = new TerminalDriver(startInTerminal(path, options), syntax)
  transcript?.add([path, ...options.args].join(' '), driver)
  return driver
}

/**
 * Returns the error for a program that ended, hung or asked for input instead of starting as AWS's
 * utility does. The error points to the installation, and not to an HSM.
 */
export function notStartedError<Name extends string>(
  { path }: Program,
  driver: TerminalDriver<Name>,
): LockstepError {
  let symptom = `ended with exit code ${driver.exitCode}`
  if (!driver.hasEnded)
    symptom = driver.isAskingAtStart ? 'stopped to ask for input' : "didn't answer in time"
  const message = new Message(
    `${basename(path)} didn't start`,
    `${path} ${symptom}.`,
    ...driver.lastLines(),
  )
  return new LockstepError(
    'UTILITY_FAILED',
    message,
    "Check that AWS's package for this system and processor is installed. If you use a wrapper script, it must not ask for input. It gets only a few environment variables, such as PATH and HOME.",
  )
}
