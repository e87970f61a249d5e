import type { UserKey } from '../hsm-user.js'
import type { AwsCaller } from './aws.js'
import type { AwsFailure } from './aws-failure.js'
import type { FileFault, ModeKeeper } from './host.js'

/**
 * What a secret is needed for. Except for `mfa-code`, `kind` is the setting that says where it is.
 */
export type SecretPurpose = Readonly<
  /** `clusters` is empty if the password is for all of them. */
  | { kind: 'admin-password'; admins: readonly string[]; clusters: readonly string[] }
  | { kind: 'current-password' | 'new-password'; users: readonly UserKey[] }
  | { kind: 'store-passphrase'; isNew: boolean }
  | { kind: 'key-passphrase'; signer: string }
  | { kind: 'store-identity' | 'notify' | 'notify-secret' }
  /** `device` is the ARN of an AWS profile's MFA device. */
  | { kind: 'mfa-code'; device: string }
>

/** Why a text can't be used as a password. It shows nothing of the text. */
export type PasswordFault =
  /** `position` is counted from 1. */
  | { rule: 'invisible'; codePoint: number; position: number }
  | { rule: 'too-short' | 'too-long'; length: number; limit: number }
  | { rule: 'leading-hyphen' | 'space' | 'colon' | 'not-ascii' }

type Unreadable<Code, Facts> = { code: Code; purpose: SecretPurpose } & Facts

/** The problems of reading secrets. */
export type SecretsProblem =
  | Unreadable<'NO_TERMINAL' | 'PASSWORDS_DIFFER', object>
  | Unreadable<'SECRET_LATE', { timeoutMs: number }>
  | Unreadable<'SECRET_VARIABLE', { name: string; isSet: boolean }>
  | Unreadable<'SECRET_FILE', { path: string; fault: FileFault }>
  | Unreadable<'SECRET_COMMAND', { reason: 'failed'; ending: string }>
  | Unreadable<'SECRET_COMMAND', { reason: 'output'; fault: FileFault }>
  | Unreadable<'SECRETS_MANAGER', { id: string } & SecretValueFault>
  /** `owner` is the user whose password it is, such as `CU:app`. */
  | { code: 'PASSWORD_RULES'; owner: string; isNew: boolean; fault: PasswordFault }

/** Why a secret in AWS Secrets Manager gave no value. */
export type SecretValueFault =
  | { reason: 'binary' | 'empty' | 'needs-key' }
  | { reason: 'not-json' | 'no-text'; key: string }
  | { reason: 'not-found'; region: string }
  | { reason: 'failed'; secretId: string; access: AwsCaller; failure: AwsFailure }

/** The notices of reading secrets. */
export type SecretsNotice =
  | { code: 'SECRET_FILE_SHARED'; path: string; keeper: ModeKeeper }
  /** `region` is silent or fails, and `replica` is the Region that is read instead. */
  | { code: 'READ_FROM_REPLICA'; id: string; region: string; replica: string; isThrottled: boolean }
  | { code: 'ASKING_INSTEAD'; problem: SecretsProblem }
