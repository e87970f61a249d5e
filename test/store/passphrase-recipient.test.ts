import { expect, test } from '@jest/globals'
import { Decrypter, Encrypter } from 'age-encryption'
import { Secret } from '../../src/domain/secret.js'
import { passphraseRecipient } from '../../src/store/passphrase-recipient.js'

test("each file gets its own salt, and age's own scrypt opens it", async () => {
  const passphrase = 'TEST-pässphrase-🔑'
  const [encrypter, decrypter] = [new Encrypter(), new Decrypter()]
  encrypter.addRecipient(passphraseRecipient(new Secret(passphrase)))
  decrypter.addPassphrase(passphrase)
  const texts = ['a', 'b', 'c']
  const files = await Promise.all(texts.map((text) => encrypter.encrypt(text)))
  expect(await Promise.all(files.map((file) => decrypter.decrypt(file, 'text')))).toEqual(texts)
  const salts = files.map((file) => /^-> scrypt (\S{22}) 15$/m.exec(Buffer.from(file).toString('latin1'))?.[1])
  expect(new Set(salts).size).toBe(3)
})
