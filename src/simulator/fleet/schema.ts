import * as z from 'zod'
import { milliseconds, SWITCHES } from '../core/switches.js'
import { MAX_SHARED_USERS } from '../hsm/key.js'
import { OPERATIONS } from '../hsm/protocol.js'
import { USER_TYPES } from '../hsm/user.js'

const clusterId = pattern(
  /^cluster-[2-7a-zA-Z]{11,16}$/,
  '"cluster-" and 11 to 16 characters of 2-7, a-z, A-Z',
)
const account = pattern(/^\d{12}$/, 'an account ID of 12 digits, in quotes')
const region = pattern(/^[a-z]{2}(-[a-z]+)+-\d$/, 'a Region name such as eu-west-1')
const shortText = z.string().max(32)

/**
 * A public key: PEM text, a path, or `generate`, which writes `keys/NAME.key` and `keys/NAME.pem`
 * in the simulator's folder.
 */
const publicKey = z.string().min(1).max(8192)
const approvals = z.int().min(0).max(8).default(0)

/**
 * An HSM user. It has no defaults, because a cluster or an HSM can override single fields of the
 * family's.
 */
const user = object({
  /** `CO` is an admin, and `CU` a crypto user. There are also `PCO`, `PRECO` and `AU`. */
  type: z.enum(USER_TYPES),
  name: pattern(/^\w{1,31}$/, 'a user name: 1 to 31 letters, digits or "_"'),
  password: z.string().min(7).max(32).optional(),
  /** The user ID. By default, IDs follow the order of the list, with AWS's `AU:app_user` second. */
  id: z.int().min(1).optional(),
  /** Whether a quorum key is registered. The default is true if there is a `quorumKey`. */
  mofnPubKey: z.boolean().optional(),
  /** Whether MFA is registered. The default is true if there is an `mfaKey`. */
  twoFactor: z.boolean().optional(),
  quorumKey: publicKey.optional(),
  mfaKey: publicKey.optional(),
  /** Failed logins so far. */
  failures: z.int().min(0).optional(),
  /** `true` removes a user of the family from a cluster or an HSM. */
  absent: z.boolean().optional(),
})

/**
 * A crypto user's key. It has no defaults, because a cluster can override single fields of the
 * family's.
 */
const key = object({
  label: z.string().min(1).max(126),
  /**
   * The default, `ec`, is a private key and its public key `LABEL-public`. `aes` is a secret key.
   */
  type: z.enum(['ec', 'aes']).optional(),
  /** The name of a crypto user. */
  owner: shortText.optional(),
  sharedWith: z.array(shortText).max(MAX_SHARED_USERS).optional(),
  /** How many such keys to make, labeled `LABEL-1`, `LABEL-2` and so on. */
  count: z.int().min(0).max(20_000).optional(),
})

const hsm = object({
  hsmId: pattern(
    /^hsm-[2-7a-zA-Z]{11,16}$/,
    '"hsm-" and 11 to 16 characters of 2-7, a-z, A-Z',
  ).optional(),
  eniIp: pattern(/^127(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3}$/, 'an address in 127.0.0.0/8').optional(),
  state: shortText.optional(),
  /** An HSM's users override those of its cluster. */
  users: z.array(user).optional(),
  hsmType: shortText.optional(),
})

const cluster = object({
  clusterId: clusterId.optional(),
  region,
  account: account.optional(),
  /** The type of its HSMs. CMU needs `hsm1.medium`. */
  hsmType: shortText.default('hsm2m.medium'),
  /** How long after the simulator's start a change of the HSM type can be rolled back. */
  hsmTypeRollbackHours: z.number().min(0).max(24).optional(),
  /** Which addresses the HSMs have. IPv6 addresses are IPv4-mapped, such as `::ffff:7f10:a`. */
  networkType: z.enum(['IPV4', 'DUALSTACK', 'IPV6']).default('IPV4'),
  /** The cluster's mode. With `absent`, AWS reports none, as for an old cluster. */
  mode: z.enum(['FIPS', 'NON_FIPS', 'absent']).default('FIPS'),
  state: shortText.default('ACTIVE'),
  /**
   * The number of HSMs, or a list of them. A cluster with 0 HSMs is cold: `ACTIVE`, with a backup
   * of its users and keys.
   */
  hsms: z.union([z.int().min(0).max(28), z.array(hsm).max(28)], {
    error: 'must be a number from 0 to 28 or a list of HSMs',
  }),
  /** The source cluster. AWS then shows its backup, copied and shared as needed. */
  clonedFrom: clusterId.optional(),
  /** Whether that backup was purged. */
  backupGone: z.boolean().default(false),
  certificate: z.enum(['shown', 'absent', 'unreadable']).default('shown'),
  tags: z.record(z.string().max(128), z.string().max(256)).default({}),
  /** A cluster's users add to the family's, or override them by type and name. */
  users: z.array(user).default([]),
  /** A cluster's keys add to the family's, or override them by label. */
  keys: z.array(key).default([]),
  /** Approvals required for user management (the M value of service 3). */
  quorum: approvals,
  /** Approvals required for `syncUser` (service 2). AWS doesn't say whether real HSMs have this. */
  cloningQuorum: approvals,
})

/** A family of clusters, which share a masking key and a cluster certificate. */
const family = object({
  name: z.string().min(1).max(64),
  users: z.array(user).default([]),
  keys: z.array(key).default([]),
  clusters: z.array(cluster).min(1),
})

const secret = object({
  name: z.string().min(1),
  /** The secret's Region, by default that of the first cluster. */
  region: region.optional(),
  /** The first value. A map becomes JSON. */
  value: z
    .union([z.string(), z.record(z.string(), z.unknown())], { error: 'must be text or a map' })
    .optional(),
  replicas: z.array(object({ region })).default([]),
})

const latencies = object(
  Object.fromEntries(['default', ...OPERATIONS].map((key) => [key, milliseconds.optional()])),
)

/** The schema of a fleet file, and the reference of its keys. */
export const fleetFile = object({
  version: z.literal(1, { error: 'must be 1' }),
  families: z.array(family).min(1),
  /**
   * The AWS accounts. `lockstep-sim env` uses the first, which can assume any role in the others.
   */
  accounts: z
    .array(object({ account, accessKeyId: z.string().min(16).max(128).optional() }))
    .default([]),
  /**
   * The time for an HSM operation, or a map with `default`, `login`, `change` and so on. An HSM
   * runs one at a time.
   */
  latencyMs: z
    .union([milliseconds, latencies], {
      error: 'must be milliseconds, or milliseconds per operation',
    })
    .default(0),
  /** The time for a call to AWS. */
  awsDelayMs: milliseconds.default(0),
  /** The secrets of the first cluster's account. A name alone makes an empty one. */
  secrets: z
    .array(z.preprocess((item) => (typeof item === 'string' ? { name: item } : item), secret))
    .default([]),
  /** Consecutive failed logins that lock a user. */
  lockoutLimit: z.int().min(1).max(1000).default(5),
  /** The switches, which `core/switches.ts` explains. */
  behaviour: object(SWITCHES).prefault({}),
})

/** A fleet file that has passed its schema. */
export type FleetFile = z.infer<typeof fleetFile>
/** An entry of a fleet file's `families`. */
export type FamilyDefinition = z.infer<typeof family>
/** An entry of a family's `clusters`. */
export type ClusterDefinition = z.infer<typeof cluster>
/** An entry of a cluster's `hsms`, if that is a list. */
export type HsmDefinition = z.infer<typeof hsm>
/** An entry of the `keys` of a family or a cluster. */
export type KeyDefinition = z.infer<typeof key>
/** An entry of the `users` of a family, a cluster or an HSM. */
export type UserDefinition = z.infer<typeof user>

/** Returns an object schema that rejects unknown keys, and lists the valid ones in its error. */
function object<Shape extends z.ZodRawShape>(shape: Shape) {
  return z.strictObject(shape, {
    error: (issue) => {
      if (issue.code !== 'unrecognized_keys') return undefined
      return `unknown key "${(issue.keys as string[]).join('", "')}"; valid keys: ${Object.keys(shape).join(', ')}`
    },
  })
}

function pattern(regex: RegExp, expected: string) {
  return z.string().regex(regex, `must be ${expected}`)
}
