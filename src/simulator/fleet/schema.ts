import * as z from 'zod'
import { OPERATIONS } from '../hsm/protocol.js'
import { MAX_SHARED_USERS } from '../hsm/token-key.js'
import { USER_TYPES } from '../hsm/user.js'
import { milliseconds, SWITCHES } from '../switches.js'

/** Rejects unknown keys, and lists the valid ones. */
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
const clusterId = pattern(
  /^cluster-[2-7a-zA-Z]{11,16}$/,
  '"cluster-" and 11 to 16 characters of 2-7, a-z, A-Z',
)
const account = pattern(/^\d{12}$/, 'an account ID of 12 digits, in quotes')
const region = pattern(/^[a-z]{2}(-[a-z]+)+-\d$/, 'a Region name such as eu-west-1')
const shortText = z.string().max(32)
const publicKey = z.string().min(1).max(8192)
const approvals = z.int().min(0).max(8).default(0)

/** Has no defaults, because a cluster or an HSM can override single fields of the family's user. */
const user = object({
  type: z.enum(USER_TYPES),
  name: pattern(/^\w{1,31}$/, 'a user name: 1 to 31 letters, digits or "_"'),
  password: z.string().min(7).max(32).optional(),
  id: z.int().min(1).optional(),
  mofnPubKey: z.boolean().optional(),
  twoFactor: z.boolean().optional(),
  quorumKey: publicKey.optional(),
  mfaKey: publicKey.optional(),
  failures: z.int().min(0).optional(),
  absent: z.boolean().optional(),
})

/** Has no defaults, because a cluster can override single fields of the family's key. */
const key = object({
  label: z.string().min(1).max(126),
  type: z.enum(['ec', 'aes']).optional(),
  owner: shortText.optional(),
  sharedWith: z.array(shortText).max(MAX_SHARED_USERS).optional(),
  count: z.int().min(0).max(20_000).optional(),
})

const hsm = object({
  hsmId: pattern(
    /^hsm-[2-7a-zA-Z]{11,16}$/,
    '"hsm-" and 11 to 16 characters of 2-7, a-z, A-Z',
  ).optional(),
  eniIp: pattern(/^127(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3}$/, 'an address in 127.0.0.0/8').optional(),
  state: shortText.optional(),
  users: z.array(user).optional(),
  hsmType: shortText.optional(),
})

const cluster = object({
  clusterId: clusterId.optional(),
  region,
  account: account.optional(),
  hsmType: shortText.default('hsm2m.medium'),
  hsmTypeRollbackHours: z.number().min(0).max(24).optional(),
  networkType: z.enum(['IPV4', 'DUALSTACK', 'IPV6']).default('IPV4'),
  mode: z.enum(['FIPS', 'NON_FIPS', 'absent']).default('FIPS'),
  state: shortText.default('ACTIVE'),
  hsms: z.union([z.int().min(0).max(28), z.array(hsm).max(28)], {
    error: 'must be a number from 0 to 28 or a list of HSMs',
  }),
  clonedFrom: clusterId.optional(),
  backupGone: z.boolean().default(false),
  certificate: z.enum(['shown', 'absent', 'unreadable']).default('shown'),
  tags: z.record(z.string().max(128), z.string().max(256)).default({}),
  users: z.array(user).default([]),
  keys: z.array(key).default([]),
  quorum: approvals,
  cloningQuorum: approvals,
})

const family = object({
  name: z.string().min(1).max(64),
  users: z.array(user).default([]),
  keys: z.array(key).default([]),
  clusters: z.array(cluster).min(1),
})

const kmsKeyId = z.string().min(1).optional()

const secret = object({
  name: z.string().min(1),
  region: region.optional(),
  value: z
    .union([z.string(), z.record(z.string(), z.unknown())], { error: 'must be text or a map' })
    .optional(),
  kmsKeyId,
  replicas: z.array(object({ region, kmsKeyId })).default([]),
})

const latencies = object(
  Object.fromEntries(['default', ...OPERATIONS].map((key) => [key, milliseconds.optional()])),
)

export const fleetFile = object({
  version: z.literal(1, { error: 'must be 1' }),
  families: z.array(family).min(1),
  accounts: z
    .array(object({ account, accessKeyId: z.string().min(16).max(128).optional() }))
    .default([]),
  latencyMs: z
    .union([milliseconds, latencies], {
      error: 'must be milliseconds, or milliseconds per operation',
    })
    .default(0),
  awsDelayMs: milliseconds.default(0),
  secrets: z
    .array(z.preprocess((item) => (typeof item === 'string' ? { name: item } : item), secret))
    .default([]),
  lockoutLimit: z.int().min(1).max(1000).default(5),
  behaviour: object(SWITCHES).prefault({}),
})

export type FleetFile = z.infer<typeof fleetFile>
export type FileFamily = z.infer<typeof family>
export type FileCluster = z.infer<typeof cluster>
export type FileHsm = z.infer<typeof hsm>
export type FileKey = z.infer<typeof key>
export type FileUser = z.infer<typeof user>
