import { applyEdits, modify } from 'jsonc-parser'
import { scopeKey } from '../../aws/aws.js'
import type { AwsSecret } from '../../aws/secret.js'
import { groupBy } from '../../core/collections.js'
import { LockstepError } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { isValidHsmPassword, withoutUserName } from '../../core/model/password.js'
import { parseJsonObject } from '../../core/text/json.js'
import { Secret } from '../../core/text/secret.js'
import type { FamilyContext } from '../context/family.js'
import { isSecretName, parseSecretSource } from '../settings/password-source.js'
import { type FamilySettings, settingsIn } from '../settings/settings.js'
import { requireNoBrokenJson, type SecretFormat } from './secret-text.js'

/**
 * Lists the secrets that `rotate admin` publishes the admin's new password to in a Region: those
 * that `admin-password` gives by name. A secret that several clusters share is listed once.
 */
export function adminSecretsOf(
  family: FamilyContext,
  region: RegionName,
): { secret: AwsSecret; format: SecretFormat }[] {
  const uses = settingsIn(family.settings, region)
    .filter(({ adminPassword }) => isSecretName(adminPassword))
    .map((scope) => ({ scope, ...parseSecretSource(scope.adminPassword.value) }))
  const bySecret = groupBy(uses, ({ scope, id }) => `${scopeKey(scope)} ${id}`)
  return [...bySecret.values()].map((group) => ({
    secret: family.secretNamed(group[0].id, group[0].scope),
    format: adminFormat(group.map(({ key }) => key)),
  }))
}

/**
 * Lists the sources of `admin-password` that `rotate admin` can't update, and that therefore keep
 * the old password. A command is listed only as `command`, because its text may be confidential.
 */
export function unpublishedSources({ members }: FamilySettings): string[] {
  const names = members
    .map(({ adminPassword }) => adminPassword)
    .filter((source) => !isSecretName(source))
    .map(({ kind, value }) => (kind === 'prompt' || kind === 'command' ? kind : `${kind}:${value}`))
  return [...new Set(names)]
}

const FIRST_LINE = /^.*/

/**
 * Returns the format of an `admin-password` secret: a bare password, a PIN, or JSON. In JSON, only
 * the named keys are updated, because another key may hold the same password for the admin of other
 * clusters.
 * @param namedKeys the `#KEY` of each cluster that reads the secret, or undefined if it names no
 *   key
 */
function adminFormat(namedKeys: readonly (string | undefined)[]): SecretFormat {
  const keys = namedKeys.map((key) => key ?? 'password')
  const mayBeBare = namedKeys.every((key) => key === undefined)
  return {
    parse(text, [user], label) {
      // If it were taken for a bare password, an update would overwrite its other keys.
      requireNoBrokenJson(text, label)
      const json = parseJsonObject(text.reveal())
      if (json === null && !mayBeBare)
        throw new LockstepError(
          'SECRET_UNUSABLE',
          `${label} isn't a JSON object, so it has no keys`,
        )
      const values = json ? keys.map((key) => json[key]) : (FIRST_LINE.exec(text.reveal()) ?? [])
      const value = values.find((candidate) => typeof candidate === 'string')
      if (!user || !value) return null
      const password = new Secret(withoutUserName(value.replace(/^\ufeff/, ''), user))
      if (isValidHsmPassword(password)) return { user, password }
      throw new LockstepError('SECRET_UNUSABLE', `${label} has a password that no HSM could have`)
    },

    update(text, { old, next }) {
      if (text === null && mayBeBare) return { text: next.password, leftovers: [] }

      /** Replaces the password in a value, and keeps the `USER:` prefix if the value is a PIN. */
      function replace(value: string): string {
        const name = value.slice(0, value.length - withoutUserName(value, next.user).length)
        return name + next.password.reveal()
      }

      let updated = text?.reveal() ?? '{}'
      const json = parseJsonObject(updated)
      if (json === null)
        return { text: new Secret(updated.replace(FIRST_LINE, replace)), leftovers: [] }

      for (const key of keys)
        updated = applyEdits(updated, modify(updated, [key], replace(String(json[key])), {}))
      const leftovers = Object.keys(json)
        .filter((key) => !keys.includes(key))
        .filter((key) => old && String(json[key]).includes(old.password.reveal()))
      return { text: new Secret(updated), leftovers }
    },
  }
}
