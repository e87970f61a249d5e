import type { Interfaces } from '@oclif/core'
import { parseOfficer, parseUserRef } from '../../domain/hsm-user-text.js'
import { parseLockForm } from '../../domain/lock-form.js'
import { parseNotifyForm } from '../../domain/notification/notify-form.js'
import { parseClusterSecret, parseSecretForm, parseUserSecret } from '../../domain/secret-form.js'
import {
  parseApprover,
  parseApproverKey,
  parseOfficerFactor,
  parseUserFactor,
} from '../../domain/signing/signer-form.js'
import { parseStoreForm } from '../../domain/store-form.js'
import { discoveryFlags, parseClusterRef } from '../flags.js'
import { hookFlags } from '../hook-flags.js'
import { parseTime } from '../parse-time.js'
import { newPasswordFlag, planFlags, runFlags, spreadFlag, storeFlags, utilityFlags } from '../rotation-flags.js'

/** What a text of a key has to be; throws where it is something else. */
type Check = (text: string) => unknown

const secret = (flag: string) => (text: string) => parseSecretForm(text, flag)
const time = (flag: string) => (text: string) => parseTime(text, flag)
const anything: Check = () => undefined
/** `[CLUSTER=]NAME` */
const officer: Check = (text) => {
  const at = text.indexOf('=')
  if (at >= 0) parseClusterRef(text.slice(0, at))
  parseOfficer(text.slice(at + 1))
}

/**
 * The flags that a family may have as keys: what lasts. Consent is given for one run, on its command line.
 * `test/cli/families.test.ts` asks of every flag of a rotation on which side it stands.
 */
const CHECKS: Readonly<Record<string, Check>> = {
  source: parseClusterRef,
  destination: parseClusterRef,
  'leave-out': parseClusterRef,
  user: parseUserRef,
  utility: anything,
  spread: anything,
  officer,
  'officer-password': (text) => parseClusterSecret(text, '--officer-password'),
  'new-password': (text) => parseUserSecret(text, '--new-password', { generate: true }),
  'current-password': (text) => parseUserSecret(text, '--current-password'),
  store: parseStoreForm,
  'store-passphrase': secret('--store-passphrase'),
  'store-recipient': anything,
  'store-identity': secret('--store-identity'),
  lock: parseLockForm,
  approver: parseApprover,
  'approver-key': parseApproverKey,
  'officer-mfa': parseOfficerFactor,
  'user-mfa': parseUserFactor,
  'wait-for-approval': time('--wait-for-approval'),
  'allow-self-approval': anything,
  ...Object.fromEntries(Object.keys(hookFlags).map((name) => [name, anything])),
  notify: parseNotifyForm,
  'notify-secret': secret('--notify-secret'),
  'wait-for-drain': time('--wait-for-drain'),
  bake: time('--bake'),
  'create-missing': anything,
  'lockout-limit': anything,
  'silence-timeout': anything,
  region: anything,
  profile: anything,
  accounts: anything,
  'role-arn': anything,
  'endpoint-url': anything,
}

/** One key of a family. */
export interface FamilyKey {
  readonly name: string
  readonly flag: Interfaces.FlagInput[string]
  readonly check: Check
}

const FLAGS: Interfaces.FlagInput = {
  ...planFlags,
  ...spreadFlag,
  ...runFlags,
  ...newPasswordFlag,
  ...storeFlags,
  ...utilityFlags,
  ...discoveryFlags,
}

export const FAMILY_KEYS: readonly FamilyKey[] = Object.entries(CHECKS).map(([name, check]) => {
  const flag = FLAGS[name]
  if (flag === undefined) throw new Error(`there is no flag --${name}`)
  return { name, flag, check }
})
