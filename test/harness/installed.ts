// Skips the tests whose program, or root, is missing. Only those of `npm run test:all` may need
// one.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from '@jest/globals'
import { TEST_ALL } from './test-all.js'

if (!TEST_ALL)
  throw new Error('`npm test` needs only Node. Move this test to a *.all.test.ts file.')

/** Declares a test that needs these programs. `isInstalled` says what happens without one. */
export function testWith(
  programs: string | readonly string[],
  name: string,
  body: () => Promise<void>,
): void {
  const declare = [programs].flat().every((program) => isInstalled(program, name))
    ? test
    : test.skip
  declare(name, body)
}

/**
 * Tells whether PATH has a program. If it hasn't, stderr says which tests are skipped.
 * @throws if the program is missing and `CI` is set, so that CI can't pass by skipping
 */
export function isInstalled(program: string, tests: string): boolean {
  const folders = process.env['PATH']?.split(':') ?? []
  if (folders.some((folder) => existsSync(join(folder, program)))) return true
  if (process.env['CI']) throw new Error(`CI is set, but ${program} is missing for: ${tests}`)
  process.stderr.write(`Skipped without ${program}: ${tests}\n`)
  return false
}

/**
 * Tells whether the tests run as root, who alone can give a file to another account. If they don't,
 * stderr says which tests are skipped. GitHub's workflow runs those a second time, with sudo.
 */
export function isRoot(tests: string): boolean {
  if (process.geteuid?.() === 0) return true
  process.stderr.write(`Skipped without root: ${tests}\n`)
  return false
}
