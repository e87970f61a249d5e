// The only definition of lockstep.yaml. The types, docs/lockstep.schema.json and the table in
// docs/settings.md are generated from it. Each error message is shown after the name of its key
// ("users must have a user"). Messages never quote the value, which may be a misplaced password.
import * as z from 'zod'
import { type ClusterId, isRegionName, REGION_FORM, type RegionName } from '../../core/ids.js'
import { parseClusterRef } from '../../core/model/cluster.js'
import {
  type HsmUserRef,
  isReservedUser,
  isUserName,
  parseUserRef,
} from '../../core/model/hsm-user.js'
import { UTILITIES } from '../../core/model/utility.js'
import { PASSWORD_SOURCE_PATTERN, SOURCE_FORMS } from './password-source.js'
import { STATE_FORMS, STATE_LOCATION_PATTERN } from './state-location.js'

const UNIT_MS = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }
const CLUSTER_FORM = 'REGION/CLUSTER-ID, as lockstep clusters list shows it'

const text = stringMatching(/^[^\0]+$/, 'text')
const region = parsedString((name) => (isRegionName(name) ? name : null), REGION_FORM)
const location = parsedString(parseLocation, CLUSTER_FORM)
const admin = parsedString(parseAdmin, "an admin's name")
const passwordSource = stringMatching(PASSWORD_SOURCE_PATTERN, SOURCE_FORMS)
const state = z
  .string(`must be ${STATE_FORMS}`)
  .refine((location) => !location.includes('{family}'), {
    error: "can't contain {family}, or renaming the family would lose its passwords",
    abort: true,
  })
  .regex(STATE_LOCATION_PATTERN, `must be ${STATE_FORMS}`)
const secret = stringMatching(
  /^([\w/+=.@-]|\{family\}|\{user\})+$/,
  "a secret's name, such as hsm/payments/{user}, not an ARN",
)
const roleArn = stringMatching(/^arn:[\w-]+:iam::\d{12}:role\/\S+$/, 'the ARN of an IAM role')
const receiver = stringMatching(
  /^(sns:(arn:[\w-]+:sns:[a-z\d-]+:\d{12}:)?([\w-]|\{family\})+|webhook:(https?:\/\/[^\s/@]+(\/\S*)?|env:\w+|file:.+|secretsmanager:([\w/+=.@:-]|\{family\})+(#.+)?)|command:[^\0]+)$/,
  'sns:NAME, sns:ARN, command:CMD, or webhook: with a URL, env:NAME, file:PATH or secretsmanager:NAME',
)
const duration = parsedString(parseDuration, 'a duration, such as 30s, 5m, 1h or 90d')
const shortDuration = duration.refine((ms) => ms <= UNIT_MS.h, 'must be at most 1h')
const user = parsedString(
  parseUserRef,
  'NAME or CU:NAME, of up to 31 letters, digits and _',
).refine(
  (ref) => !isReservedUser(ref),
  "can't have kmsuser or app_user, whose passwords AWS manages",
)

/** One entry of `approvers` or `admin-mfa`. */
const signerSchema = z
  .strictObject({
    // Reject a private key that was pasted here. It would otherwise be taken for a path, and shown
    // in the error about that path.
    'public-key': stringMatching(
      /^(-----BEGIN (RSA )?PUBLIC KEY-----[^\0]+|[^-\0\n][^\0\n]*)$/,
      'a path, or a public key in PEM',
    ),
    signer: stringMatching(/^((dir|file):.+|command:[^\0]+)$/, 'dir:DIR, file:PATH or command:CMD'),
  })
  .meta({ id: 'signer' })

const signers = z.record(z.string().refine(isUserName), signerSchema).optional()

/** The keys that a cluster, or a Region that has only backups, can have for itself. */
const localKeys = z.strictObject({
  profile: text.optional(),
  'role-arn': roleArn.optional(),
  admin: admin.optional(),
  'admin-password': passwordSource.optional(),
  secret: secret.optional(),
})

/** A cluster with settings of its own. */
export const clusterSchema = z
  .strictObject({ cluster: location, ...localKeys.shape })
  .meta({ id: 'cluster' })

/** A Region that has only backups, with settings of its own. */
export const regionSchema = z.strictObject({ region, ...localKeys.shape }).meta({ id: 'region' })

/** The `localKeys` of one entry, as parsed. */
export type LocalEntry = z.output<typeof localKeys>

/** One cluster of lockstep.yaml, as parsed. */
export type ClusterEntry = z.output<typeof clusterSchema>

const bareCluster = location.transform((cluster): ClusterEntry => ({ cluster }))
const bareRegion = region.transform((name): z.output<typeof regionSchema> => ({ region: name }))
const cluster = z.union([bareCluster, clusterSchema], `must be ${CLUSTER_FORM}`)

/** A family's keys, after `defaults` have been merged in. */
export const familySchema = z.strictObject({
  source: cluster.describe(
    'The main cluster, which changes first by default, as `REGION/CLUSTER-ID`.',
  ),
  destinations: z
    .array(cluster)
    .default([])
    .describe('Its clones, in the order in which they change.'),
  cold: z
    .array(
      z.union(
        [bareRegion, bareCluster, regionSchema, clusterSchema],
        `must be a Region or ${CLUSTER_FORM}`,
      ),
    )
    .default([])
    .describe('Clusters without HSMs, and Regions that have only copied backups.'),
  users: z
    .array(user)
    .min(1, 'must have a user')
    .max(50, 'must have at most 50 users')
    .describe('Up to 50 users that rotate together, as `NAME`, `CU:NAME` or `CO:NAME`.'),
  alternate: z
    .boolean('must be true or false')
    .default(false)
    .describe('Two crypto users take turns in one secret, so applications keep running.'),
  admin: admin.prefault('admin').describe('The admin who sets the passwords.'),
  'admin-password': passwordSource
    .default('prompt')
    .describe("The source of the admin's password."),
  'second-admin': admin
    .optional()
    .describe("For `rotate admin`: the admin who sets the first one's password."),
  'admin-state': state
    .optional()
    .describe("For `rotate admin`: a state of its own, with the two admins' passwords."),
  state: state.describe("lockstep's own state: `secretsmanager:NAME` or `file:DIR`."),
  'state-key': passwordSource
    .refine((source) => !source.startsWith('secretsmanager:arn:'), "can't be an ARN")
    .default('prompt')
    .describe('For `file:DIR`, the source of the passphrase or age identity.'),
  secret: secret
    .optional()
    .describe("The name of the secret that applications read. `{user}` is the user's name."),
  every: duration
    .refine((ms) => ms > 0, "can't be zero")
    .optional()
    .describe('How old a password may get, such as `90d`. With `alternate`, it gets twice as old.'),
  notify: z
    .array(receiver)
    .optional()
    .describe(
      'Where to send notifications: `sns:NAME`, `sns:ARN`, `webhook:URL`, `webhook:SOURCE` or `command:CMD`.',
    ),
  'before-change': text
    .optional()
    .describe("A Bash command that stops one Region's applications. It needs `after-change`."),
  'after-change': text
    .optional()
    .describe("A Bash command that starts one Region's applications, or restarts them."),
  'hook-timeout': duration
    .refine((ms) => ms > 0 && ms <= UNIT_MS.d, 'must be between 1s and 1d')
    .prefault('90m')
    .describe("How long one call of a hook may take in a job, or if stderr isn't a terminal."),
  stages: z
    .array(
      z
        .array(region, 'must be a list of lists, such as [[eu-west-1], [us-east-1]]')
        .min(1, 'must have a Region in each stage'),
    )
    .min(1, 'must have a stage')
    .optional()
    .describe(
      'The order of a change, as lists of Regions: `[[eu-west-1], [us-east-1, us-west-2]]`.',
    ),
  'bake-time': shortDuration
    .prefault('0s')
    .describe('How long to wait after each stage, up to `1h`.'),
  'wait-for-logout': shortDuration
    .prefault('15s')
    .describe(
      'How long to repeat a password change while the user is logged in, or if it fails on some HSMs or for an unknown reason after `before-change`, up to `1h`.',
    ),
  'response-timeout': shortDuration
    .refine((ms) => ms > 0, "can't be zero")
    .optional()
    .describe(
      "How long to wait for the utility's answer, up to `1h`. The default is `180s` for CloudHSM CLI, and `30s` for CMU.",
    ),
  approvers: signers.describe('For each admin of a quorum, its `public-key` and `signer`.'),
  'admin-mfa': signers.describe('For each admin who logs in with MFA, the same two keys.'),
  'search-regions': z
    .array(region)
    .optional()
    .describe("Where `check` looks for clones that aren't listed; by default all enabled Regions."),
  utility: z
    .enum(UTILITIES, `must be ${UTILITIES.join(' or ')}`)
    .optional()
    .describe('`cmu` or `cloudhsm-cli`; by default CMU if all clusters are hsm1.medium.'),
  'utility-path': text
    .optional()
    .describe("The utility's path, if it isn't in /opt/cloudhsm/bin. It needs `utility`."),
  'client-config': text.optional().describe("This host's client config, for its certificates."),
  profile: text.optional().describe('The AWS profile for clusters, state and secrets.'),
  'role-arn': roleArn.optional().describe('An IAM role to assume for them.'),
})

/** One family of lockstep.yaml. Durations are milliseconds, and paths are as they were written. */
export type FamilyEntry = z.output<typeof familySchema>

/**
 * The pattern of a family's name. It's strict, because the name becomes part of paths, commands and
 * secrets' names.
 */
export const FAMILY_NAME_PATTERN = /^[A-Za-z0-9][\w.-]{0,63}$/

/** A family as written in the file. Every key is optional, since `defaults` may supply it. */
const partialFamily = familySchema.partial().meta({ id: 'family' })

/** The whole of lockstep.yaml. */
export const fileSchema = z.strictObject({
  version: z.literal(1, 'must be 1').optional(),
  defaults: partialFamily.optional().describe('Keys for each family that lacks them.'),
  families: z.record(z.string().regex(FAMILY_NAME_PATTERN), partialFamily),
})

function stringMatching(pattern: RegExp, form: string) {
  return z.string(`must be ${form}`).regex(pattern, `must be ${form}`)
}

/**
 * Builds a schema for a string that `parse` converts. If `parse` returns null, the error says that
 * the value must be `form`.
 */
function parsedString<T>(parse: (text: string) => T | null, form: string) {
  return z.string(`must be ${form}`).transform((input, context) => {
    const value = parse(input)
    if (value !== null) return value
    context.issues.push({ code: 'custom', message: `must be ${form}`, input })
    return z.NEVER
  })
}

function parseLocation(input: string): { region: RegionName; clusterId: ClusterId } | null {
  const ref = parseClusterRef(input)
  return ref?.region && !ref.profile ? { region: ref.region, clusterId: ref.clusterId } : null
}

function parseAdmin(input: string): HsmUserRef | null {
  return parseUserRef(input.startsWith('CO:') ? input : `CO:${input}`)
}

/**
 * Converts a duration such as `90d` to milliseconds. The npm package `ms` is too lenient for this:
 * it would read `30` as milliseconds, and `3M` as minutes.
 */
function parseDuration(input: string): number | null {
  const [, count, unit] = /^(\d{1,5})([smhd])$/.exec(input) ?? []
  return unit === undefined ? null : Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS]
}
