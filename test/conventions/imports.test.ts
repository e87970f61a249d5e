// Tries the script with which `npm run lint` checks that imports point one way.

import { spawnSync } from 'node:child_process'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'

/** For each file, the one file that it imports. Both are paths without an extension. */
type Imports = Record<string, string>

const newFolder = tempFolders()

test('imports that point downward pass', async () => {
  const imports = { 'src/dr/a': 'src/dr/x/b', 'src/dr/x/b': 'src/core/c', 'test/d': 'src/dr/a' }
  expect(await checkImports(imports)).toEqual({ status: 0, stderr: '' })
})

test.each<[string, Imports]>([
  ['three siblings', { 'test/a/1': 'test/b/2', 'test/b/1': 'test/c/2', 'test/c/1': 'test/a/2' }],
  ['a folder and its subfolder', { 'src/cli/1': 'src/cli/a/2', 'src/cli/a/1': 'src/cli/2' }],
  ['different subfolders', { 'test/a/w/1': 'test/b/x/1', 'test/b/y/1': 'test/a/z/1' }],
])('a cycle through %s is refused, and its files are named', async (_, imports) => {
  const { status, stderr } = await checkImports(imports)
  expect(status).toBe(1)
  for (const file of Object.keys(imports)) expect(stderr).toContain(`  ${file}.ts imports`)
})

test.each([
  ['src/core', 'src/family', "src/family isn't below src/core"],
  ['src/check', 'src/rotation', "src/rotation isn't below src/check"],
  ['src/simulator', 'src/core', "src/simulator isn't in LAYERS"],
  ['src/cli', 'src/simulator', "src/simulator isn't in LAYERS"],
])("%s can't import %s", async (from, to, complaint) => {
  expect(await checkImports({ [`${from}/a`]: `${to}/b` })).toEqual({
    status: 1,
    stderr: expect.stringContaining(complaint),
  })
})

async function checkImports(imports: Imports): Promise<{ status: number | null; stderr: string }> {
  const cwd = await newFolder()
  for (const folder of ['src', 'test', ...Object.keys(imports).map(dirname)])
    await mkdir(join(cwd, folder), { recursive: true })
  for (const [from, to] of Object.entries(imports)) {
    const path = `./${relative(dirname(from), to)}.js`
    await writeFile(join(cwd, `${from}.ts`), `import type { T } from '${path}'\n`)
  }
  const script = projectPath('scripts/check-imports.mjs')
  const { status, stderr } = spawnSync(process.execPath, [script], { cwd, encoding: 'utf8' })
  return { status, stderr }
}
