import { storePath } from '../adapters/credential-store/open-credential-store.js'
import { secretVariable } from '../adapters/shell/secret-variables.js'
import type { ClusterRef } from '../domain/cluster.js'
import { userKey } from '../domain/hsm-user.js'
import { parseLockForm } from '../domain/lock-form.js'
import type { Notifying } from '../domain/notification/notify-form.js'
import type { DiscoveryScope } from '../domain/ports.js'
import { parseClusterSecret, parseSecretForm } from '../domain/secret-form.js'
import { parseStoreForm } from '../store/store-form.js'
import type { Job, JobSecret, JobStore } from '../use-cases/doctor/host.js'
import type { Wiring } from '../wiring.js'
import { readNotifying } from './notifying.js'
import { readOfficers } from './officers.js'
import type { FlagValues, SomeFlagValues } from './options/flags.js'
import { readPasswordFlag } from './passwords.js'
import { storeKeys } from './store-keys.js'

/** Flags that say what the host is to do, as oclif hands them over. */
export type JobFlagValues = SomeFlagValues<'user' | 'OFFICER' | 'PASSWORDS' | 'STORE' | 'NOTIFICATIONS' | 'lock'> &
  FlagValues<'utility'>

/**
 * What the flags name, checked before anything is looked at.
 * @throws {OperatorError} exit 2
 */
export const readJob = (
  flags: JobFlagValues,
  clusters: readonly ClusterRef[],
  scope: DiscoveryScope,
  wiring: Wiring,
): Job => {
  const notifying = readNotifying(flags)
  return {
    clusters,
    scope,
    utility: flags.utility,
    users: Math.max(flags.user?.length ?? 0, 1),
    secrets: [...secretsOf(flags, clusters), ...notifySecrets(notifying)],
    store: flags.store === undefined ? null : storeOf(flags.store, flags, wiring),
    lock: flags.lock === undefined || flags.lock === '' ? null : parseLockForm(flags.lock),
    // Who is there needs no key to be asked.
    notifying: { ...notifying, key: null },
  }
}

const notifySecrets = ({ forms, key }: Notifying): readonly JobSecret[] => [
  ...(key === null ? [] : [{ form: key, use: { flag: '--notify-secret', what: 'key that signs notifications' } }]),
  ...forms.flatMap((form) =>
    form.kind !== 'webhook' || form.url instanceof URL
      ? []
      : [{ form: form.url, use: { flag: '--notify', what: 'address of a webhook' } }],
  ),
]

const secretsOf = (flags: JobFlagValues, clusters: readonly ClusterRef[]): readonly JobSecret[] => [
  ...officerSecrets(flags, clusters),
  ...(['current', 'new'] as const).flatMap((which) => {
    const flag = `--${which}-password` as const
    return readPasswordFlag(flag, flags[`${which}-password`]).forms.flatMap(({ form, user }) => {
      const what = `${which} password of ${user === null ? 'the users' : userKey(user)}`
      return form.kind === 'generate' ? [] : [{ form, use: { flag, what, ofUser: true } }]
    })
  }),
]

/** Each once, however many clusters it serves. */
const officerSecrets = (flags: JobFlagValues, clusters: readonly ClusterRef[]): readonly JobSecret[] => {
  const flag = '--officer-password'
  const texts = flags['officer-password'] ?? (flags.officer === undefined ? [] : ['prompt'])
  const found =
    flags.officer === undefined || clusters.length === 0
      ? texts.map((text) => ({ form: parseClusterSecret(text, flag).value, name: '' }))
      : readOfficers({ officer: flags.officer, 'officer-password': texts }, clusters).map(({ form, user }) => ({
          form,
          name: ` ${user.name}`,
        }))
  return [...new Map(found.map((one) => [JSON.stringify(one), one])).values()].map(({ form, name }) => ({
    form,
    use: { flag, what: `password of the officer${name}`, ofUser: true },
  }))
}

/** A store is opened where nobody has to be asked for its keys. */
const storeOf = (text: string, flags: JobFlagValues, wiring: Wiring): JobStore => {
  const form = parseStoreForm(text)
  const path = form.kind === 'file' ? storePath(form.path) : null
  const keys = (['store-passphrase', 'store-identity'] as const).flatMap((name) => {
    const said = flags[name]
    return said === undefined ? [] : [parseSecretForm(said, `--${name}`)]
  })
  const isGiven = keys.length > 0 || secretVariable('LOCKSTEP_STORE_PASSPHRASE') !== undefined
  if (path !== null && (!isGiven || keys.some(({ kind }) => kind === 'prompt'))) return { text, path, open: null }
  const open = async () => {
    const { secretSource } = await import('../adapters/secret-source/secret-source.js')
    const secrets = secretSource({ mayAsk: () => false })
    const note = () => undefined
    const store = await wiring.openStore(
      text,
      (isNew) => storeKeys(text, flags, secrets, { isNew, note }),
      () => true,
    )
    await store.checkWritable()
    return store
  }
  return { text, path, open }
}
