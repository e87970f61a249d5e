import * as z from 'zod'
import type { SignerForm } from '../approvals/signers.js'
import { UTILITIES, type UtilityChoice } from '../clusters/choose-utility.js'
import { type ClusterRef, readClusterRef } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import type { HsmUserRef } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import type { LockForm } from '../locks/lock-form.js'
import type { NotifyForm } from '../notifications/notify-form.js'
import { ROLLOUTS, type Rollout } from '../rotation/record/targets.js'
import type { NewPasswordForm, SecretForm } from '../secrets/secret-form.js'
import type { StoreForm } from '../store/store-form.js'
import * as parse from './values.js'

/**
 * What a family should be, and how to reach it. It has no secret, only where each comes from.
 * `parseSettings` and `readFamily` make it from text. An action that needs a setting that is absent
 * throws `FLAG_MISSING`.
 */
export interface Settings {
  /**
   * With a name, the settings are all that may change: a rotation in the store that has other users
   * or clusters is refused. Without one, the host is asked about such a rotation.
   */
  readonly name?: string
  /** The family as it was before `withOverrides` changed it for one run. */
  readonly declared?: Settings

  /** The cluster that is changed first. */
  readonly source?: ClusterRef
  /** The clones of the source. */
  readonly destinations?: readonly ClusterRef[]
  /** The clones that usually have no HSMs. While one has some, it's a destination like any other. */
  readonly cold?: readonly ClusterRef[]
  /** AWS's program. The default, `auto`, is CMU if all HSMs are `hsm1.medium`. */
  readonly utility?: UtilityChoice
  /** The users whose passwords change. */
  readonly users?: readonly HsmUserRef[]
  /** Whether the two users take turns, and share one secret. */
  readonly alternate?: boolean
  /** How old the passwords may get. */
  readonly everyMs?: number

  /** The admins who make the change. */
  readonly admins?: readonly parse.ForCluster<HsmUserRef>[]
  /** Their passwords. By default, the host is asked. */
  readonly adminPasswords?: readonly parse.ForCluster<SecretForm>[]
  /** The admin who changes the first one's password. `rotateAdmin` creates it if it's missing. */
  readonly secondAdmin?: HsmUserRef
  /** Where the two admins' passwords are kept. Once it has one, `adminPasswords` don't count. */
  readonly adminStore?: StoreForm
  readonly newPasswords?: readonly parse.ForUser<NewPasswordForm>[]
  /** These count only until the store has a password, because a rotation outdates them. */
  readonly currentPasswords?: readonly parse.ForUser<SecretForm>[]

  /** Where the passwords are kept. */
  readonly store?: StoreForm
  /** For a file store. By default, it's `LOCKSTEP_STORE_PASSPHRASE`, or the host is asked. */
  readonly storePassphrase?: SecretForm
  /** The age recipients of a file store. They need `storeIdentity`. */
  readonly storeRecipients?: readonly string[]
  readonly storeIdentity?: SecretForm

  /** How the Regions after the canary are changed. */
  readonly rollout?: Rollout
  /** How long to wait between Regions. */
  readonly bakeMs?: number
  /** How long to wait for a user to log out. */
  readonly drainMs?: number
  /** Whether a user is created on HSMs that don't have it. */
  readonly createMissing?: boolean
  /** How many failed logins lock a user. */
  readonly lockoutLimit?: number

  /** The admins who can approve for a quorum. */
  readonly approvers?: readonly parse.ForCluster<parse.ApproverForm>[]
  /** The files with the signers' public keys. */
  readonly approverKeys?: readonly parse.ApproverKey[]
  /** Who signs the admins' MFA tokens. */
  readonly adminMfa?: readonly parse.ForCluster<SignerForm>[]
  /** Who signs the MFA tokens of the users. */
  readonly userMfa?: readonly parse.UserSigner[]
  /** How long to wait for each signature. */
  readonly approvalWaitMs?: number
  /** Whether the admin who makes a change may approve it too. */
  readonly allowSelfApproval?: boolean

  /** A shell command that runs before each run's first change. If it fails, the run pauses. */
  readonly beforeChange?: string
  /** A shell command that runs when a rotation is complete or rolled back. */
  readonly afterChange?: string
  /** The receivers that `openNotifications` opens. */
  readonly notify?: readonly NotifyForm[]
  /** The key that signs what webhooks get. */
  readonly notifySecret?: SecretForm

  /** The Regions to search, instead of all. */
  readonly regions?: readonly RegionName[]
  /** The AWS profiles. By default, the environment decides, as for the AWS CLI. */
  readonly profiles?: readonly string[]
  /** A role to assume from each profile. */
  readonly roleArn?: string
  /**
   * Replaces the name in `roleArn` and in the roles of `accountsFile`, for a run that needs other
   * permissions. `lockstep.yaml` can't have it.
   */
  readonly roleName?: string
  /** A YAML file with several accounts and roles. */
  readonly accountsFile?: string
  /** An endpoint instead of AWS's; null for AWS's. */
  readonly endpointUrl?: string | null
  /** How long to wait for an HSM. The default depends on the utility. */
  readonly responseTimeoutMs?: number
  /** The table that shares locks and failed logins with other hosts; null for none. */
  readonly lock?: LockForm | null
}

/** The values of the settings that have a default. */
export const DEFAULTS = {
  utility: 'auto',
  rollout: 'one-region-at-a-time',
  lockoutLimit: 5,
  approvalWaitMs: 30 * 60_000,
} as const satisfies Settings

/** The range of `lockoutLimit`. */
export const LOCKOUT_LIMITS = { min: 3, max: 50 } as const

/** The values of `utility`. */
export const UTILITY_CHOICES = ['auto', ...UTILITIES] as const

/** How one setting is written. Its `key` is the same in `lockstep.yaml` and as a flag. */
interface Setting<Key extends string, Text, Value> {
  readonly key: Key
  /** The shape of the text in `lockstep.yaml`. */
  readonly schema: z.ZodType
  read(text: Text, place: parse.Place): Value
}

const TEXT = z.string().min(1)

const one = <const Key extends string, Value>(
  key: Key,
  read: parse.Parser<Value>,
): Setting<Key, string, Value> => ({ key, schema: TEXT, read })

/** It takes one text or a list. */
const list = <const Key extends string, Value>(
  key: Key,
  read: parse.Parser<Value | null>,
): Setting<Key, string | readonly string[], readonly Value[]> => ({
  key,
  schema: z.union([TEXT, z.array(TEXT).min(1)]),
  read: (texts, place) =>
    [texts]
      .flat()
      .map((text) => read(text, place))
      .filter((value) => value !== null),
})

/** YAML reads a time without a unit as a number. */
const time = <const Key extends string>(
  key: Key,
  read = parse.time,
): Setting<Key, string | number, number> => ({
  key,
  schema: z.union([z.string(), z.int()]),
  read: (text, place) => read(String(text), place),
})

/** Its text is its value. */
const plain = <const Key extends string, Value>(
  key: Key,
  schema: z.ZodType<Value>,
): Setting<Key, Value, Value> => ({
  key,
  schema,
  read: (value) => {
    if (schema.safeParse(value).success) return value
    throw new LockstepError({ code: 'BAD_SETTING', reason: 'value', setting: key })
  },
})

type Field = Exclude<keyof Settings, 'name' | 'declared' | 'roleName'>

/** Every setting, by its field in `Settings`. */
export const SETTINGS = {
  source: one('source', parse.cluster),
  destinations: list('destination', parse.cluster),
  cold: list('cold', parse.cluster),
  utility: plain('utility', z.enum(UTILITY_CHOICES)),
  users: list('user', parse.user),
  alternate: plain('alternate', z.boolean()),
  everyMs: one('every', parse.time),
  admins: list('admin', parse.admin),
  adminPasswords: list('admin-password', parse.forCluster(parse.secret)),
  secondAdmin: one('second-admin', parse.adminName),
  adminStore: one('admin-store', parse.adminStore),
  newPasswords: list('new-password', parse.forUser(parse.newPassword)),
  currentPasswords: list('current-password', parse.forUser(parse.secret)),
  store: one('store', parse.store),
  storePassphrase: one('store-passphrase', parse.secret),
  storeRecipients: list('store-recipient', String),
  storeIdentity: one('store-identity', parse.secret),
  rollout: plain('rollout', z.enum(ROLLOUTS)),
  bakeMs: time('bake-time'),
  drainMs: time('wait-for-drain'),
  createMissing: plain('create-missing', z.boolean()),
  lockoutLimit: plain('lockout-limit', z.int().min(LOCKOUT_LIMITS.min).max(LOCKOUT_LIMITS.max)),
  approvers: list('approver', parse.forCluster(parse.approver)),
  approverKeys: list('approver-key', parse.approverKey),
  adminMfa: list('admin-mfa', parse.forCluster(parse.signer)),
  userMfa: list('user-mfa', parse.userSigner),
  approvalWaitMs: time('wait-for-approval'),
  allowSelfApproval: plain('allow-self-approval', z.boolean()),
  beforeChange: one('before-change', String),
  afterChange: one('after-change', String),
  notify: list('notify', parse.receiver),
  notifySecret: one('notify-secret', parse.secret),
  regions: list('region', parse.region),
  profiles: list('profile', parse.profile),
  roleArn: one('role-arn', parse.roleArn),
  accountsFile: one('accounts', parse.path),
  endpointUrl: one('endpoint-url', parse.endpoint),
  responseTimeoutMs: time('response-timeout', parse.responseTimeout),
  lock: one('lock', parse.lock),
} satisfies { [F in Field]: Setting<string, never, Required<Settings>[F]> }

type Table = typeof SETTINGS

/** Settings as they are written below a family in `lockstep.yaml`. */
export type SettingsText = {
  readonly [F in Field as Table[F]['key']]?: Parameters<Table[F]['read']>[0] | undefined
}

const fieldOf = (key: string): Field | undefined =>
  (Object.keys(SETTINGS) as Field[]).find((field) => SETTINGS[field].key === key)

/** Whether a key of `lockstep.yaml`, or the name of a flag, is a setting. */
export const isSettingKey = (key: string): key is keyof SettingsText => fieldOf(key) !== undefined

/** How `parseSettings` completes a text. */
export interface ParseOptions {
  /** The family's name. */
  readonly name?: string
  /** What relative paths are relative to. By default, they stay as they are. */
  readonly folder?: string
  /** The source's Region, for advice, if the text has no source. */
  readonly region?: string | undefined
}

/**
 * Reads settings from their text. It reads no file, and calls nothing.
 * @throws {LockstepError} `BAD_SETTING`, or the problem of the first wrong value
 */
export const parseSettings = (text: SettingsText, options: ParseOptions = {}): Settings => {
  const { name, folder } = options
  const region = readClusterRef(text.source ?? '')?.region ?? options.region
  const settings: Record<string, unknown> = name === undefined ? {} : { name }
  for (const [setting, value] of Object.entries(text)) {
    const field = fieldOf(setting)
    if (field === undefined)
      throw new LockstepError({ code: 'BAD_SETTING', reason: 'key', setting })
    if (value === undefined) continue
    settings[field] = SETTINGS[field].read(value as never, {
      setting,
      folder,
      region,
      family: name,
    })
  }
  return settings
}

/** The settings without which no rotation starts. */
export const NEEDED_TO_START = ['source', 'users', 'admins', 'newPasswords', 'store'] as const

/** The keys of those of these settings that are absent. */
export const missingKeys = (settings: Settings, fields: readonly Field[]): readonly string[] =>
  fields.filter((field) => settings[field] === undefined).map((field) => SETTINGS[field].key)

/**
 * Names all missing settings at once.
 * @throws {LockstepError} `FLAG_MISSING`
 */
export function requireSettings<F extends Field>(
  settings: Settings,
  ...fields: readonly F[]
): asserts settings is Settings & Required<Pick<Settings, F>> {
  const keys = missingKeys(settings, fields)
  if (keys.length === 0) return
  throw new LockstepError({ code: 'FLAG_MISSING', reason: 'settings', settings: keys })
}
