import { randomUUID } from 'node:crypto'
import { createKey, type ListedKey } from '../../hsm/key.js'
import type { ClusterConnection } from '../runtime/cluster-connection.js'
import { listOf } from '../runtime/command-line.js'
import type { CliCommand } from '../runtime/program.js'
import { checkAllSucceeded } from '../runtime/replies.js'
import { ASSUMED_CLI_TEXTS } from '../runtime/texts.js'
import { describeKey } from './keys.js'
import { CLUSTER_ID, list, requiredOption } from './options.js'

/**
 * `key generate-symmetric aes` gives a new key to every HSM of one cluster.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-generate-*`.
 */
export const generateAes: CliCommand = {
  name: 'key generate-symmetric aes',
  about: 'Generate an AES key',
  options: [
    CLUSTER_ID,
    requiredOption('label', 'Label of the key'),
    requiredOption('key-length-bytes', 'Length of the key', ['16', '24', '32']),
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
    return { key: await store(cluster, key) }
  },
}

/**
 * `key generate-asymmetric-pair ec` gives both halves of a new pair to every HSM of one cluster.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-generate-asymmetric-pair-ec`.
 */
export const generateEcPair: CliCommand = {
  name: 'key generate-asymmetric-pair ec',
  about: 'Generate an EC key pair',
  options: [
    CLUSTER_ID,
    requiredOption('public-label', 'Label of the public key'),
    requiredOption('private-label', 'Label of the private key'),
    requiredOption('curve', 'Elliptic curve of the pair'),
    list('private-attributes', 'Attributes of the private key; only id=0x… is simulated'),
  ],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const pair = { seed: randomUUID(), owner: cluster.user?.username ?? null, sharedWith: [] }
    const id = listOf(values['private-attributes']).find((word) => word.startsWith('id='))
    const publicKey = createKey('public-key', { ...pair, label: values['public-label'] ?? '' })
    const privateKey = createKey('private-key', {
      ...pair,
      label: values['private-label'] ?? '',
      id: id?.replace('id=', ''),
    })
    return {
      public_key: await store(cluster, publicKey),
      private_key: await store(cluster, privateKey),
    }
  },
}

/** Sends a new key to every HSM, and returns it as the answer shows it. */
async function store(cluster: ClusterConnection, key: ListedKey): Promise<object> {
  const replies = await cluster.send({ op: 'create-key', key })
  checkAllSucceeded(replies, (...counts) =>
    ASSUMED_CLI_TEXTS.changeFailed('Key generation', ...counts),
  )
  return describeKey({ ...key, copies: [key], hsms: 1 })
}
