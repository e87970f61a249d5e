import { readFile, writeFile } from 'node:fs/promises'
import { expect } from '@jest/globals'
import { projectPath } from '../harness/project.js'

/** Checks that `update` leaves a file as it is. With `UPDATE_SCREENS=1`, it first updates the file. */
export async function expectUpToDate(
  file: string,
  update: (text: string) => string,
): Promise<void> {
  const path = projectPath(file)
  const current = update(await readFile(path, 'utf8'))
  if (process.env['UPDATE_SCREENS']) await writeFile(path, current)
  expect(await readFile(path, 'utf8')).toBe(current)
}
