import { generateKeyPairSync, type KeyObject, randomUUID } from 'node:crypto'
import {
  type Attributes,
  aesKey,
  CURVES,
  generateEc,
  keyPair,
  type NewKey,
  type TokenKey,
} from '../../hsm/token-key.js'
import { listOf, type Option, type Values } from '../command-line.js'
import type { Command, Program } from '../program.js'
import { checkAllSucceeded } from '../replies.js'
import { ASSUMED } from '../texts.js'
import { describeKey } from './keys.js'
import { CLUSTER_ID, list, required } from './options.js'

// Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-generate-*`.

const SHARE = list('share-crypto-users', 'Crypto users that can use the key too')

/** @param prefix of the options: none, `public-` or `private-` */
function keyOptions(prefix = ''): Option[] {
  return [
    required(`${prefix}label`, 'Label of the key'),
    list(`${prefix}attributes`, 'For example sign=true'),
  ]
}

function attributesOf(values: Values, prefix = ''): Attributes {
  const entries = listOf(values[`${prefix}attributes`]).map((attribute) => {
    const [name, value = ''] = attribute.split('=')
    return [name, value === 'true' || value === 'false' ? value === 'true' : value]
  })
  return { label: values[`${prefix}label`], ...Object.fromEntries(entries) }
}

/**
 * The program generates the keys itself, and gives them to every HSM. @returns their descriptions
 */
async function create(
  program: Program,
  values: Values,
  generate: (key: Omit<NewKey, 'attributes'>) => TokenKey[],
) {
  const cluster = await program.connectLoggedIn(values['cluster-id'])
  const sharedWith = listOf(values['share-crypto-users']).map((name) => name.toLowerCase())
  const keys = generate({ seed: randomUUID(), owner: cluster.user?.username ?? null, sharedWith })
  const replies = await cluster.send({ op: 'create-keys', keys })
  checkAllSucceeded(replies, (...counts) => ASSUMED.changeFailed('Key generation', ...counts))
  return keys.map((key) => describeKey({ ...key, copies: [key], hsms: 1 }))
}

export const generateAes: Command = {
  name: 'key generate-symmetric aes',
  about: 'Generate an AES key',
  options: [
    CLUSTER_ID,
    ...keyOptions(),
    required('key-length-bytes', 'Length of the key', ['16', '24', '32']),
    SHARE,
  ],
  run: async (program, values) => {
    const attributes = {
      ...attributesOf(values),
      'key-length-bytes': Number(values['key-length-bytes']),
    }
    const [key] = await create(program, values, (key) => [aesKey({ ...key, attributes })])
    return { key }
  },
}

function generatingPair(
  type: string,
  options: Option[],
  generate: (values: Values) => KeyObject,
): Command {
  return {
    name: `key generate-asymmetric-pair ${type}`,
    about: `Generate an ${type.toUpperCase()} key pair`,
    options: [CLUSTER_ID, ...keyOptions('public-'), ...keyOptions('private-'), ...options, SHARE],
    run: async (program, values) => {
      const [publicKey, privateKey] = await create(program, values, (key) =>
        keyPair(
          generate(values),
          { ...key, attributes: attributesOf(values, 'private-') },
          attributesOf(values, 'public-'),
        ),
      )
      return { public_key: publicKey, private_key: privateKey }
    },
  }
}

export const generateEcPair = generatingPair(
  'ec',
  [required('curve', 'Elliptic curve', CURVES)],
  ({ curve = '' }) => generateEc(curve),
)

export const generateRsaPair = generatingPair(
  'rsa',
  [
    required('modulus-size-bits', 'Length of the modulus', ['2048', '3072', '4096']),
    required('public-exponent', 'Public exponent', ['65537']),
  ],
  (values) =>
    generateKeyPairSync('rsa', { modulusLength: Number(values['modulus-size-bits']) }).privateKey,
)
