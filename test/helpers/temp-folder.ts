import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from '@jest/globals'

/** Returns a function that creates folders. They are removed after the file's last test. */
export const tempFolders = (): (() => Promise<string>) => {
  const made: string[] = []
  afterAll(async () => {
    for (const folder of made) await rm(folder, { recursive: true, force: true })
  })
  return async () => {
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-test-'))
    made.push(folder)
    return folder
  }
}
