import { randomUUID } from 'node:crypto'
import { createKey } from '../../hsm/token-key.js'
import { listOf } from '../command-line.js'
import type { Command } from '../program.js'
import { checkAllSucceeded } from '../replies.js'
import { ASSUMED } from '../texts.js'
import { describeKey } from './keys.js'
import { CLUSTER_ID, list, required } from './options.js'

/**
 * `key generate-symmetric aes` gives a new key to every HSM of one cluster.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-generate-*`.
 */
export const generateAes: Command = {
  name: 'key generate-symmetric aes',
  about: 'Generate an AES key',
  options: [
    CLUSTER_ID,
    required('label', 'Label of the key'),
    required('key-length-bytes', 'Length of the key', ['16', '24', '32']),
    list('share-crypto-users', 'Crypto users that can use the key too'),
  ],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const key = createKey('secret-key', {
      seed: randomUUID(),
      label: values['label'] ?? '',
      owner: cluster.user?.username ?? null,
      sharedWith: listOf(values['share-crypto-users']).map((name) => name.toLowerCase()),
    })
    const replies = await cluster.send({ op: 'create-key', key })
    checkAllSucceeded(replies, (...counts) => ASSUMED.changeFailed('Key generation', ...counts))
    return { key: describeKey({ ...key, copies: [key], hsms: 1 }) }
  },
}
