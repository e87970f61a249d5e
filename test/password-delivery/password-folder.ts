// Prepares folders for the tests of `password get --to file:`.

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import type { LockstepError } from '../../src/core/errors/errors.js'
import { Secret } from '../../src/core/text/secret.js'
import { writePasswordFile } from '../../src/password-delivery/password-file.js'
import { errorOf } from '../assertions/errors.js'

/** The password that these tests write. */
export const PASSWORD = new Secret('TEST-one')

/** Runs a script in a folder, with umask 077, and returns that folder. */
export function prepareFolder(folder: string, script: string): string {
  runScript(`umask 077; ${script}`, folder)
  return folder
}

/** Expects that writing a password fails for this reason, and leaves every file as it was. */
export async function expectRefused(
  folder: string,
  relative: string,
  reason: string,
): Promise<LockstepError> {
  const listFiles = "find . ! -type d -printf '%p %i %s %m %U\\n' | sort"
  const before = runScript(listFiles, folder)
  const error = await errorOf(writePasswordFile(join(folder, relative), PASSWORD))
  expect(error.code).toBe('FILE_UNUSABLE')
  expect(error.message).toEqual(expect.stringContaining(reason))
  expect(runScript(listFiles, folder)).toBe(before)
  return error
}

function runScript(script: string, cwd: string): string {
  return execFileSync('/bin/bash', ['-ec', script], { cwd, encoding: 'utf8' })
}
