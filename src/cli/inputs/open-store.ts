import { lstat } from 'node:fs/promises'
import { basename } from 'node:path'
import { type Advice, LockstepError, refusal, usageError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { Secret } from '../../common/secret.js'
import { absolutePath } from '../../host/folders.js'
import { secretVariable } from '../../host/shell/secret-variables.js'
import { canAsk } from '../../host/terminal/prompt.js'
import { otherUser } from '../../rotation/record/alternate.js'
import { invisibleIn, mistakeIn } from '../../secrets/mistaken-password.js'
import { parseSecretForm, type SecretForm } from '../../secrets/secret-form.js'
import { type SecretSource, secretSource } from '../../secrets/secret-source.js'
import type { StoreKeys } from '../../store/age.js'
import type { Store } from '../../store/store.js'
import { parseStoreForm } from '../../store/store-form.js'
import { messageOf, noting } from '../catalog/catalog.js'
import { requireFlags, type SomeFlagValues } from '../options/flags.js'
import { currentAws } from './aws.js'

export type StoreFlags = SomeFlagValues<'STORE' | 'AWS' | 'alternate'>

export interface StoreUse {
  readonly family: string | null
  /** Empty if they aren't known yet. */
  readonly users: readonly UserKey[]
  /** Whether a missing file is a new store instead of an error. */
  readonly mayCreate: boolean
  /** If false, a key that would need a prompt is the error `STORE_KEYS`. */
  readonly mayPrompt?: boolean
  readonly secrets?: SecretSource
  readonly note: (text: string) => void
}

const PROMPT_ATTEMPTS = 3

/**
 * Opens the store of `--store` and reads it once, so that a wrong name or key is found at once. It
 * writes nothing.
 */
export const openStore = async (flags: StoreFlags, use: StoreUse): Promise<Store> => {
  requireFlags(flags, 'store')
  const form = parseStoreForm(flags.store)
  if (form.kind === 'file') return openFile(absolutePath(form.path), flags, use)
  if (flags['store-passphrase'] ?? flags['store-identity'] ?? flags['store-recipient']) {
    throw usageError('STORE_KEYS', `a ${form.kind} store doesn't take a passphrase or keys`, [
      'Remove --store-passphrase, --store-recipient and --store-identity.',
    ])
  }
  const store =
    form.kind === 'command'
      ? await openCommand(form.command)
      : await openSecrets(form.id, flags, use)
  const [user] = use.users
  await (user === undefined ? store.users() : store.read(user))
  return store
}

const openCommand = async (command: string): Promise<Store> => {
  const { commandStore } = await import('../../store/command-store.js')
  return commandStore(command)
}

const openSecrets = async (
  name: string,
  { alternate }: StoreFlags,
  { family, users, note }: StoreUse,
): Promise<Store> => {
  const { connectToSecret } = await import('../../aws/secrets-manager.js')
  const { secretsManagerStore } = await import(
    '../../store/secrets-manager/secrets-manager-store.js'
  )
  const { id, ...connection } = await connectToSecret(currentAws(), name)
  const options = {
    ...connection,
    aws: currentAws(),
    suffix: name.slice(id.length),
    notify: noting(note),
    family,
    users,
    alternate,
  }
  if (users.length === 2 && id.includes('{user}')) {
    await requireSameOrder(
      secretsManagerStore(id, { ...options, alternate: false }),
      users,
      alternate,
    )
  }
  return secretsManagerStore(id, options)
}

/**
 * With `{user}`, another order of two alternating users names another secret, which no application
 * reads.
 * @throws {OperatorError} `CANNOT_ALTERNATE` (exit 2)
 */
const requireSameOrder = async (
  store: Store,
  users: readonly UserKey[],
  alternate = false,
): Promise<void> => {
  for (const user of users) {
    // One of the two secrets usually doesn't exist. A Region that doesn't answer is waited for only
    // once.
    const labels = await store.read(user).catch((error) => {
      if (user === users[0] && error.code === 'STORE_UNREADABLE') throw error
    })
    const standby = labels?.current?.standby
    if (!users.some((other) => sameName(other, standby ?? ''))) continue
    if (alternate && user === users[0]) return
    throw usageError('CANNOT_ALTERNATE', `the two users alternate in the secret of ${user}`, [
      {
        text: 'Name them in this order',
        flags: { user: [user, otherUser(users, user)], alternate: true },
      },
    ])
  }
}

const openFile = async (path: string, flags: StoreFlags, use: StoreUse): Promise<Store> => {
  // Not stat: a link to an unmounted disk isn't a new store.
  const isNew = await lstat(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
  )
  if (isNew && !use.mayCreate)
    throw refusal('STORE_MISSING', `the store ${path} doesn't exist`, [
      'Check --store. The first rotation creates this file, on the host where it runs.',
    ])
  const source = keySourceOf(flags, use.mayPrompt ?? true)
  if (isNew)
    use.note(
      `${basename(path)} will be a new store. Without its ${source.key}, its passwords are lost.`,
    )
  const { ageCipher } = await import('../../store/age.js')
  const { fileStore } = await import('../../store/file-store.js')
  for (let attempt = 1; ; attempt += 1) {
    try {
      const keys = await fetchKeys(source, use.secrets ?? secretSource(currentAws()), isNew)
      const store = fileStore(path, await ageCipher(keys, noting(use.note)))
      await store.users()
      return store
    } catch (error) {
      const isWrongKey =
        error instanceof LockstepError && ['STORE_LOCKED', 'STORE_KEYS'].includes(error.code)
      if (!isWrongKey || source.form.kind !== 'prompt' || attempt === PROMPT_ATTEMPTS) throw error
      use.note(messageOf(error.problem))
    }
  }
}

/** Where the key of a file store comes from. */
interface KeySource {
  readonly key: 'passphrase' | 'identity'
  readonly form: SecretForm
  readonly recipients: readonly string[] | undefined
}

/** A copy of the file allows unlimited guesses. */
const MIN_PASSPHRASE_LENGTH = 12

const keysError = (message: string) =>
  usageError('STORE_KEYS', message, [
    'Use --store-passphrase (or LOCKSTEP_STORE_PASSPHRASE), or --store-identity.',
  ])

/** @throws {OperatorError} `STORE_KEYS`, `LITERAL_SECRET` */
const keySourceOf = (flags: SomeFlagValues<'STORE'>, mayPrompt: boolean): KeySource => {
  const {
    'store-passphrase': passphrase,
    'store-identity': identity,
    'store-recipient': recipients,
  } = flags
  if (recipients !== undefined && identity === undefined)
    throw keysError('--store-recipient needs --store-identity')
  if (identity !== undefined && passphrase !== undefined) {
    throw keysError('a store has a passphrase or an identity, not both')
  }
  const variable = secretVariable('LOCKSTEP_STORE_PASSPHRASE')
    ? 'env:LOCKSTEP_STORE_PASSPHRASE'
    : undefined
  const text = identity ?? passphrase ?? variable ?? (canAsk() ? 'prompt' : undefined)
  if (text === undefined || (text === 'prompt' && !mayPrompt))
    throw keysError('the store needs a passphrase or a key')
  const key = identity === undefined ? 'passphrase' : 'identity'
  return { key, form: parseSecretForm(text, `--store-${key}`), recipients }
}

/**
 * A wrong passphrase for a new store would lock away the only copy of a password, so it's fetched
 * twice.
 */
const fetchKeys = async (
  source: KeySource,
  secrets: SecretSource,
  isNew: boolean,
): Promise<StoreKeys> => {
  const { key, form, recipients } = source
  if (key === 'identity') {
    const use = { flag: '--store-identity', what: 'age identity of the store', wholeText: true }
    return { recipients, identity: await secrets.resolve(form, use) }
  }
  const use = {
    flag: '--store-passphrase',
    what: `passphrase of the ${isNew ? 'new ' : ''}store`,
    confirm: isNew,
  }
  const passphrase = await secrets.resolve(form, use)
  if (!isNew) return { passphrase }
  if (form.kind === 'command' && !passphrase.equals(await secrets.resolve(form, use))) {
    throw usageError(
      'STORE_KEYS',
      'the command of --store-passphrase prints another passphrase each time',
      ['Use a command that reads a saved passphrase.'],
    )
  }
  checkNewPassphrase(passphrase)
  return { passphrase }
}

const checkNewPassphrase = (passphrase: Secret): void => {
  const unusable = (reason: string, advice: Advice) =>
    usageError('STORE_KEYS', `the passphrase of the new store ${reason}`, [advice])
  const text = passphrase.reveal()
  const mistake = mistakeIn(text, '')
  if (mistake !== null) throw unusable(mistake.reason, mistake.advice)
  const invisible = invisibleIn(text)
  if (invisible !== null) throw unusable(`has ${invisible}`, 'Type it instead of pasting it.')
  if ([...text].length < MIN_PASSPHRASE_LENGTH) {
    throw unusable(`has fewer than ${MIN_PASSPHRASE_LENGTH} characters`, {
      text: 'To generate one',
      command: 'openssl rand -base64 24',
    })
  }
}
