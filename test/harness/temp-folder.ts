import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from '@jest/globals'

/**
 * Returns a function that creates empty folders, which are removed after the file's last test.
 * Call it at the top of the file: `const newFolder = tempFolders()`.
 */
export function tempFolders(): () => Promise<string> {
  const folders: string[] = []
  afterAll(async () => {
    for (const folder of folders) await rm(folder, { recursive: true, force: true })
  })
  return async () => {
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-test-'))
    folders.push(folder)
    return folder
  }
}
