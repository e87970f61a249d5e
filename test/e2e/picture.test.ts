import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { expect, test } from '@jest/globals'
import { spawnProgram } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'

const newFolder = tempFolders()

test("the README's picture shows what a rotation prints now, or needs `npm run picture`", async () => {
  const fresh = resolve(await newFolder(), 'terminal.svg')
  const { ended } = spawnProgram(process.execPath, ['scripts/picture.mjs', fresh], {
    cwd: projectPath(),
  })
  expect(await ended).toMatchObject({ exitCode: 0 })
  expect(readPicture(projectPath('docs/terminal.svg'))).toBe(readPicture(fresh))
})

/**
 * Returns a picture's words and colors, without the dates and durations that differ between runs.
 */
function readPicture(path: string): string {
  return readFileSync(path, 'utf8').replaceAll(/ x="[\d.]+"|\d{4}-\d\d-\d\d|\b\d+s\b/g, '')
}
