import { lstat } from 'node:fs/promises'
import { OperatorError, refusal, usageError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { SecretSource } from '../../secrets/secret-source.js'
import { secretSource } from '../../secrets/secret-source.js'
import type { Store } from '../../store/store.js'
import { absolutePath, parseStoreForm } from '../../store/store-form.js'
import type { SomeFlagValues } from '../options/flags.js'
import { requireFlag } from '../options/required.js'
import { fetchKeys, keySourceOf } from './store-keys.js'

export type StoreFlags = SomeFlagValues<'STORE' | 'AWS'>

export interface StoreUse {
  readonly family: string | null
  /** Empty if they aren't known yet. */
  readonly users: readonly UserKey[]
  /** The source's Region, for secrets that have no ARN. */
  readonly region?: string | undefined
  /** Whether a missing file is a new store instead of an error. */
  readonly mayCreate: boolean
  /** If false, a key that would need a prompt is the error `STORE_KEYS`. */
  readonly mayPrompt?: boolean
  readonly secrets?: SecretSource
  readonly note: (text: string) => void
}

const PROMPT_ATTEMPTS = 3

/** Opens the store of `--store` and reads it once, so that a wrong name or key is found at once. It writes nothing. */
export const openStore = async (flags: StoreFlags, use: StoreUse): Promise<Store> => {
  const form = parseStoreForm(requireFlag(flags.store, '--store', '--store file:/path/to/passwords.age'))
  if (form.kind === 'file') return openFile(absolutePath(form.path), flags, use)
  if (flags['store-passphrase'] ?? flags['store-identity'] ?? flags['store-recipient']) {
    throw usageError('STORE_KEYS', `a ${form.kind} store doesn't take a passphrase or keys`, [
      'Remove --store-passphrase, --store-recipient and --store-identity.',
    ])
  }
  const store = form.kind === 'command' ? await openCommand(form.command) : await openSecrets(form.id, flags, use)
  const [user] = use.users
  await (user === undefined ? store.users() : store.read(user))
  return store
}

const openCommand = async (command: string): Promise<Store> => {
  const { commandStore } = await import('../../store/command-store.js')
  return commandStore(command)
}

const openSecrets = async (id: string, flags: StoreFlags, { family, users, region }: StoreUse): Promise<Store> => {
  const { secretsManagerStore } = await import('../../store/secrets-manager/secrets-manager-store.js')
  return secretsManagerStore(id, {
    family,
    users,
    region: region ?? (flags.region?.length === 1 ? flags.region[0] : undefined),
    profile: flags.profile?.[0],
    roleArn: flags['role-arn'],
    endpointUrl: flags['endpoint-url'],
  })
}

const openFile = async (path: string, flags: StoreFlags, use: StoreUse): Promise<Store> => {
  // Not stat: a link to an unmounted disk isn't a new store.
  const isNew = await lstat(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
  )
  if (isNew && !use.mayCreate) throw refusal('STORE_MISSING', `the store ${path} doesn't exist`, ['Check --store.'])
  const source = keySourceOf(flags, use.mayPrompt ?? true)
  const [{ ageBox }, { fileStore }] = await Promise.all([
    import('../../store/age-box.js'),
    import('../../store/file-store.js'),
  ])
  for (let attempt = 1; ; attempt += 1) {
    try {
      const store = fileStore(path, await ageBox(await fetchKeys(source, use.secrets ?? secretSource(), isNew)))
      await store.users()
      const key = source.recipients === undefined ? 'passphrase' : 'identity'
      if (isNew) use.note(`${path} is a new store. Without its ${key}, the passwords in it are lost.`)
      return store
    } catch (error) {
      const isWrongKey = error instanceof OperatorError && ['STORE_LOCKED', 'STORE_KEYS'].includes(error.code)
      if (!isWrongKey || source.form.kind !== 'prompt' || attempt === PROMPT_ATTEMPTS) throw error
      use.note(error.message)
    }
  }
}
