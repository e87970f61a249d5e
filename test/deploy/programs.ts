import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from '@jest/globals'

/** Declares a test that is skipped, with the reason on stderr, unless PATH has a program. */
export function testWith(program: string, name: string, body: () => Promise<void>): void {
  const folders = process.env['PATH']?.split(':') ?? []
  const isInstalled = folders.some((folder) => existsSync(join(folder, program)))
  if (!isInstalled) process.stderr.write(`Skipped without ${program}: ${name}\n`)
  const declare = isInstalled ? test : test.skip
  declare(name, body)
}
