import { sign } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { requestPathsOf } from '../../src/hsm/approvals/request-files.js'
import { tempFolders } from '../harness/temp-folder.js'
import { RECORD, REQUEST } from '../hsm/approvals/sample-request.js'
import { keyPairOf } from '../world/signers.js'
import { startLockstepInTerminal } from './terminal.js'

const newFolder = tempFolders()
const { privateKey, publicKey } = keyPairOf('alice')
const SIGNATURE = sign('sha256', RECORD, privateKey)

describe('approve', () => {
  test('the command signs after a yes on the terminal', async () => {
    const folder = await newFolder()
    const key = join(await newFolder(), 'alice.key')
    await writeFile(key, privateKey.export({ type: 'pkcs8', format: 'pem' }))
    const request = { ...REQUEST, publicKey }
    await writeFile(requestPathsOf(folder, 'alice', request).request, JSON.stringify(request))

    const screen = startLockstepInTerminal(['approve', folder, '--as', 'alice', '--key', key])
    await screen.until(/Sign it\?/)
    screen.type('y\r')
    expect(await screen.ended).toBe(0)
    const answer = await readFile(requestPathsOf(folder, 'alice', REQUEST).signature, 'utf8')
    expect(Buffer.from(answer, 'base64')).toEqual(SIGNATURE)
  })
})
