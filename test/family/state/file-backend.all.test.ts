import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { spawn } from '@lydell/node-pty'
import { generateIdentity } from 'age-encryption'
import type { RegionName } from '../../../src/core/ids.js'
import { Secret } from '../../../src/core/text/secret.js'
import { FileBackend } from '../../../src/family/state/file-backend.js'
import { FileKey } from '../../../src/family/state/file-key.js'
import { blockOf } from '../../docs/code-blocks.js'
import { testWith } from '../../harness/installed.js'
import { tempFolders } from '../../harness/temp-folder.js'

const IDENTITY = await generateIdentity()
const newFolder = tempFolders()

testWith(
  'age',
  "the page's commands open a state with the real age, by a passphrase or an identity",
  async () => {
    const block = blockOf('Keep the state in files', 'sh', { page: 'docs/secrets.md' })
    const commands = block.replaceAll('DIR', '.').trim().split('\n')
    for (const [index, key] of ['TEST-passphrase', IDENTITY].entries()) {
      const folder = await newFolder()
      const fileKey = new FileKey(join(folder, 'key.age'), async () => new Secret(key))
      const state = new FileBackend('us-east-1' as RegionName, async () => fileKey)
      await state.write(await state.read(), new Secret('TEST-text'))
      await writeFile(join(folder, 'identity.txt'), IDENTITY)
      // age reads a passphrase only from a terminal.
      const shell = spawn('sh', ['-c', `{ ${commands[index]}\n} > opened`], { cwd: folder })
      shell.onData((text) => text.includes('passphrase') && shell.write(`${key}\r`))
      await new Promise((resolve) => shell.onExit(resolve))
      expect(await readFile(join(folder, 'opened'), 'utf8')).toBe('TEST-text')
    }
  },
)
