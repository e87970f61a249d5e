import { execFileSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { readPublicKey } from '../../src/approvals/key-file.js'
import { formatRequest, requestCodeOf } from '../../src/approvals/signing-request.js'
import { projectPath } from '../helpers/lockstep.js'
import { isSignedBy } from '../helpers/rsa-keys.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { DIGEST, requestOf } from './fixtures.js'

const newFolder = tempFolders()

test('the openssl commands in docs/approvals.md make a key, the code and a valid signature', async () => {
  const cwd = await newFolder()
  await writeFile(join(cwd, 'REQUEST.txt'), formatRequest(requestOf()))
  const page = await readFile(projectPath('docs/approvals.md'), 'utf8')
  const env = { ...process.env, DIGEST: DIGEST.toString('base64') }
  const [, code = '', signature = ''] = [...page.matchAll(/```sh\n([\s\S]*?)```/g)].map(
    ([, block = '']) =>
      String(
        execFileSync('/bin/sh', ['-ec', block], { cwd, env, stdio: ['ignore', 'pipe', 'ignore'] }),
      ),
  )
  expect(code.trim()).toBe(requestCodeOf(requestOf()).replaceAll(' ', ''))
  expect(
    isSignedBy(await readPublicKey(join(cwd, 'alice.pem')), DIGEST, Buffer.from(signature)),
  ).toBe(true)
})
