import type { DiscoveryScope } from '../../clusters/discovery/ports.js'
import { OperatorError } from '../../common/errors.js'
import { parseUserRef, userKey } from '../../common/hsm-user.js'
import type { Job } from '../../doctor/job.js'
import { secretVariable } from '../../host/shell/secret-variables.js'
import { parseLockForm } from '../../locks/lock-form.js'
import { readNotifying } from '../../notifications/notify-form.js'
import { parseNewPassword, parseUserSecret, type SecretForm } from '../../secrets/secret-form.js'
import { secretSource } from '../../secrets/secret-source.js'
import { parseStoreForm } from '../../store/store-form.js'
import { type CommandLine, formatCommand } from '../advice/command-line.js'
import type { FlagValues, SomeFlagValues } from '../options/flags.js'
import { parseClusterRef, parseClusterSecret } from '../options/values.js'
import { readAdmins } from './admins.js'
import { openStore } from './open-store.js'

type JobFlags = FlagValues<'utility'> &
  SomeFlagValues<'source' | 'destination' | 'user' | 'ADMIN' | 'PASSWORDS' | 'STORE' | 'NOTIFICATIONS' | 'AWS' | 'lock'>

/** @throws {OperatorError} exit 2 */
export const readJob = (flags: JobFlags, scope: DiscoveryScope, line: CommandLine): Job => {
  const clusters = [flags.source ?? [], flags.destination ?? []].flat().map(parseClusterRef)
  const users = (flags.user ?? []).map((text) => userKey(parseUserRef(text)))
  if (flags.admin !== undefined && clusters.length > 0) {
    readAdmins({ ...flags, 'admin-password': flags['admin-password'] ?? ['prompt'] }, clusters)
  }
  const open = () =>
    openStore(flags, {
      family: line.family,
      users,
      mayCreate: true,
      mayPrompt: false,
      secrets: secretSource({ mayAsk: () => false }),
      note: () => undefined,
    }).catch((error: unknown) => {
      if (error instanceof OperatorError && error.code === 'STORE_KEYS' && wouldPrompt(flags)) return null
      throw error
    })
  return {
    clusters,
    scope,
    utility: flags.utility,
    users,
    secrets: secretsOf(flags),
    store: flags.store === undefined ? null : { form: parseStoreForm(flags.store), open },
    lock: flags.lock ? parseLockForm(flags.lock) : null,
    // Reaching a webhook needs no signing key.
    notifying: { ...readNotifying(flags), key: null },
    commandFor: (command, rotation) => formatCommand(line, command, line.family === null ? { rotation } : {}),
  }
}

const wouldPrompt = (flags: JobFlags): boolean => {
  const key = flags['store-identity'] ?? flags['store-passphrase']
  return key === undefined ? !secretVariable('LOCKSTEP_STORE_PASSPHRASE') : key === 'prompt'
}

const secretsOf = (flags: JobFlags): Job['secrets'] => {
  const secrets: Job['secrets'][number][] = []
  const add = (flag: string, what: string, form: SecretForm) =>
    secrets.push({ form, use: { flag, what, ofUser: flag.endsWith('-password') } })
  for (const text of flags['admin-password'] ?? (flags.admin === undefined ? [] : ['prompt'])) {
    add('--admin-password', "admin's password", parseClusterSecret(text, '--admin-password').value)
  }
  for (const text of flags['current-password'] ?? []) {
    add('--current-password', 'current password', parseUserSecret(text, '--current-password').form)
  }
  for (const text of flags['new-password'] ?? []) {
    const { form } = parseNewPassword(text, '--new-password')
    if (form.kind === 'generate' || form.kind === 'current' || form.kind === 'store') continue
    add('--new-password', 'new password', form)
  }
  const { forms, key } = readNotifying(flags)
  if (key !== null) add('--notify-secret', 'key that signs notifications', key)
  for (const form of forms) {
    if (form.kind === 'webhook' && !(form.url instanceof URL)) add('--notify', 'URL of a webhook', form.url)
  }
  return secrets
}
