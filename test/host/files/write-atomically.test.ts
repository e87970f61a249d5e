import { spawnSync } from 'node:child_process'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from '../../helpers/lockstep.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const owner = { uid: process.getuid?.(), gid: process.getgid?.() }

test.each([
  ['creates a file exclusively', null, { exclusive: true }, 'new'],
  ['keeps an existing file if the write is exclusive', 'old', { exclusive: true }, 'old'],
  ['replaces a file whose owner and mode are to be kept', 'old', { owner, mode: 0o666 }, 'new'],
])('on a share without links, modes or folder flushes, writeAtomically %s', async (_, before, options, after) => {
  const cwd = await newFolder()
  if (before !== null) await writeFile(join(cwd, 'file'), before)
  const script = `const { writeAtomically } = await import('${projectPath('dist/src/host/files/write-atomically.js')}')
    await writeAtomically('file', 'new', ${JSON.stringify({ mode: 0o600, ...options })})`
  const share = `--import=${projectPath('test/support/share.mjs')}`
  const { stderr } = spawnSync(process.execPath, [share, '--input-type=module', '--eval', script], {
    cwd,
  })
  expect(stderr.toString()).toMatch(after === 'new' ? /^$/ : /EEXIST/)
  expect([await readdir(cwd), await readFile(join(cwd, 'file'), 'utf8')]).toEqual([['file'], after])
})
