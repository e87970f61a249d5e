import { randomUUID } from 'node:crypto'
import { createKey, type ListedKey } from '../../hsm/key.js'
import type { ClusterConnection } from '../runtime/cluster-connection.js'
import { splitListOption } from '../runtime/command-line.js'
import type { CliCommand } from '../runtime/program.js'
import { checkAllSucceeded } from '../runtime/replies.js'
import { ASSUMED_CLI_TEXTS } from '../runtime/texts.js'
import { describeKey } from './keys.js'
import { CLUSTER_ID, listOption, requiredOption } from './options.js'

/**
 * Generates an AES key, and stores it on every HSM of one cluster.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-generate-*`.
 */
export const generateAesCommand: CliCommand = {
  name: 'key generate-symmetric aes',
  about: 'Generate an AES key',
  options: [
    CLUSTER_ID,
    requiredOption('label', 'Label of the key'),
    requiredOption('key-length-bytes', 'Length of the key', ['16', '24', '32']),
    listOption('share-crypto-users', 'Crypto users that can use the key too'),
  ],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const key = createKey('secret-key', {
      seed: randomUUID(),
      label: values['label'] ?? '',
      owner: cluster.user?.username ?? null,
      sharedWith: splitListOption(values['share-crypto-users']).map((name) => name.toLowerCase()),
    })
    return { key: await storeKey(cluster, key) }
  },
}

/**
 * Generates an EC key pair, and stores both halves on every HSM of one cluster.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-generate-asymmetric-pair-ec`.
 */
export const generateEcPairCommand: CliCommand = {
  name: 'key generate-asymmetric-pair ec',
  about: 'Generate an EC key pair',
  options: [
    CLUSTER_ID,
    requiredOption('public-label', 'Label of the public key'),
    requiredOption('private-label', 'Label of the private key'),
    requiredOption('curve', 'Elliptic curve of the pair'),
    listOption('private-attributes', 'Attributes of the private key; only id=0x… is simulated'),
  ],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const pair = { seed: randomUUID(), owner: cluster.user?.username ?? null, sharedWith: [] }
    const id = splitListOption(values['private-attributes']).find((word) => word.startsWith('id='))
    const publicKey = createKey('public-key', { ...pair, label: values['public-label'] ?? '' })
    const privateKey = createKey('private-key', {
      ...pair,
      label: values['private-label'] ?? '',
      id: id?.replace('id=', ''),
    })
    return {
      public_key: await storeKey(cluster, publicKey),
      private_key: await storeKey(cluster, privateKey),
    }
  },
}

/** Sends a new key to every HSM, and returns it as the answer shows it. */
async function storeKey(cluster: ClusterConnection, key: ListedKey): Promise<object> {
  const replies = await cluster.send({ op: 'create-key', key })
  checkAllSucceeded(replies, (...counts) =>
    ASSUMED_CLI_TEXTS.changeFailed('Key generation', ...counts),
  )
  return describeKey({ ...key, copies: [key], hsmCount: 1 })
}
