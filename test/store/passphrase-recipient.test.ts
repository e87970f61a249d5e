import { expect, test } from '@jest/globals'
import { Secret } from '../../src/domain/secret.js'
import { passphraseRecipient } from '../../src/store/passphrase-recipient.js'

test('each file gets its own salt, even if files are encrypted at the same time', async () => {
  const recipient = passphraseRecipient(new Secret('TEST-passphrase'))
  const headers = await Promise.all([1, 2, 3].map(() => recipient.wrapFileKey(new Uint8Array(16))))
  expect(new Set(headers.map(([stanza]) => stanza?.args[1])).size).toBe(3)
})
