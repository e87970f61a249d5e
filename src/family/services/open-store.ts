import { lstat } from 'node:fs/promises'
import { ReplicaFallback } from '../../aws/replica-fallback.js'
import { connectToSecret } from '../../aws/secrets-manager.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { RegionName } from '../../common/ids.js'
import type { Secret } from '../../common/secret.js'
import type { SilenceWatch } from '../../common/silence.js'
import { absolutePath } from '../../host/folders.js'
import { otherUser } from '../../rotation/record/alternate.js'
import { findInvisible, findWrongLength } from '../../secrets/password.js'
import type { SecretForm } from '../../secrets/secret-form.js'
import {
  optionalSecrets,
  type SecretSource,
  type SecretSources,
  secretSource,
} from '../../secrets/secret-source.js'
import { ageCipher, type StoreKeys } from '../../store/age.js'
import { commandStore } from '../../store/command-store.js'
import { fileStore } from '../../store/file-store.js'
import type { Connection } from '../../store/secrets-manager/aws-secret.js'
import { CHECKPOINTS_VARIABLE, parseCheckpoints } from '../../store/secrets-manager/checkpoints.js'
import { watchPrimary } from '../../store/secrets-manager/primary-watch.js'
import { secretsManagerStore } from '../../store/secrets-manager/secrets-manager-store.js'
import type { Store } from '../../store/store.js'
import { clustersOf, declaredIn, PASSPHRASE_VARIABLE } from '../members.js'
import { requireSettings, type Settings } from '../settings.js'
import type { StoreUse } from './services.js'

const PROMPT_ATTEMPTS = 3
const OPTIONAL_KEY_MS = 30_000

/** Before `--after-change`, a run for one user writes its record, `finishing` and the promotion. */
const URGENT_WRITES = 3

/** A copy of the file allows unlimited guesses. */
const MIN_PASSPHRASE_LENGTH = 12

/** Implements `RotationServices.openStore`. It writes nothing. */
export const openStore = async (
  settings: Settings,
  use: StoreUse,
  sources: SecretSources,
  watch?: SilenceWatch,
): Promise<Store> => {
  const field = use.of === 'admins' ? 'adminStore' : 'store'
  requireSettings(settings, field)
  const { [field]: form, storePassphrase, storeIdentity, storeRecipients } = settings
  if (form.kind === 'file') return openFile(absolutePath(form.path), settings, use, sources)
  const hasFile = [settings.store, settings.adminStore].some((one) => one?.kind === 'file')
  if (!hasFile && (storePassphrase ?? storeIdentity ?? storeRecipients)) {
    throw new LockstepError({ code: 'STORE_KEYS', reason: 'not-a-file', kind: form.kind })
  }
  const store =
    form.kind === 'command'
      ? commandStore(form.command)
      : await openSecrets(form.id, settings, use, sources, watch)
  if (use.readsLater) return store
  const [user] = use.users
  await (user === undefined ? store.users() : store.read(user))
  return store
}

const openSecrets = async (
  name: string,
  settings: Settings,
  use: StoreUse,
  { aws, env, notify }: SecretSources,
  watch: SilenceWatch | undefined,
): Promise<Store> => {
  const { users, alternate = settings.alternate ?? false, reportsClaims = false, onlyReads } = use
  const { id, ...connection } = await connectToSecret(aws, name)
  const family = settings.name ?? null
  const options = {
    ...connection,
    aws,
    suffix: name.slice(id.length),
    family,
    users,
    reusesReads: use.runsEngine,
    clusterRegions: [settings, declaredIn(settings)]
      .flatMap(clustersOf)
      .flatMap(({ region }) => region ?? []),
    readsIn: use.readsIn,
    waitFor: (primary: Connection) => ({
      fallback: onlyReads ? new ReplicaFallback(aws, primary, notify) : undefined,
      watch: watch && watchPrimary(primary.region as RegionName, watch),
    }),
    checkpoints: parseCheckpoints(env[CHECKPOINTS_VARIABLE]),
  }
  if (users.length === 2 && id.includes('{user}') && !use.readsLater) {
    await requireSameOrder(secretsManagerStore(id, options), users, alternate)
  }
  return secretsManagerStore(id, { ...options, alternate, notify, reportsClaims })
}

/**
 * With `{user}`, another order of two alternating users names another secret, which no application
 * reads.
 * @throws {LockstepError} `CANNOT_ALTERNATE`
 */
const requireSameOrder = async (store: Store, users: readonly UserKey[], alternate: boolean) => {
  for (const user of users) {
    // One of the two secrets usually doesn't exist. A silent Region is waited for only once.
    const labels = await store.read(user).catch((error) => {
      if (user === users[0] && hasCode(error, 'STORE_UNREADABLE')) throw error
    })
    const standby = labels?.current?.standby
    if (!users.some((other) => sameName(other, standby ?? ''))) continue
    if (alternate && user === users[0]) return
    const inOrder = [user, otherUser(users, user)] as const
    throw new LockstepError({ code: 'CANNOT_ALTERNATE', reason: 'order', users: inOrder })
  }
}

const openFile = async (
  path: string,
  settings: Settings,
  use: StoreUse,
  sources: SecretSources,
): Promise<Store> => {
  const { notify } = sources
  // A link to an unmounted disk isn't a new store, so this doesn't follow links.
  const isNew = await lstat(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
  )
  if (isNew && !use.mayCreate)
    throw new LockstepError({ code: 'STORE_MISSING', reason: 'file', path })
  const source = keySourceOf(settings, use, sources)
  if (isNew && !use.isOptional) notify({ code: 'NEW_STORE', path, key: source.key })
  const secrets = use.isOptional ? optionalSecrets(sources, OPTIONAL_KEY_MS) : secretSource(sources)
  for (let attempt = 1; ; attempt += 1) {
    try {
      const keys = await fetchKeys(source, secrets, isNew)
      const cipher = await ageCipher(keys, notify, use.runsEngine ? URGENT_WRITES : 0)
      const store = fileStore(path, cipher)
      await store.users()
      return store
    } catch (error) {
      const mayAskAgain = source.form.kind === 'prompt' && attempt < PROMPT_ATTEMPTS
      if (!mayAskAgain || !hasCode(error, 'STORE_LOCKED', 'STORE_KEYS')) throw error
      notify({ code: 'WRONG_STORE_KEY', problem: (error as LockstepError).problem })
    }
  }
}

/** Where the key of a file store comes from. */
interface KeySource {
  readonly key: 'passphrase' | 'identity'
  readonly form: SecretForm
  readonly recipients: readonly string[] | undefined
}

/** @throws {LockstepError} `STORE_KEYS` */
const keySourceOf = (settings: Settings, use: StoreUse, sources: SecretSources): KeySource => {
  const { storePassphrase, storeIdentity, storeRecipients: recipients } = settings
  if (recipients !== undefined && storeIdentity === undefined) {
    throw new LockstepError({ code: 'STORE_KEYS', reason: 'no-identity' })
  }
  if (storeIdentity !== undefined && storePassphrase !== undefined) {
    throw new LockstepError({ code: 'STORE_KEYS', reason: 'both-keys' })
  }
  const form = storeIdentity ?? storePassphrase ?? defaultPassphrase(sources)
  if (form === null || (form.kind === 'prompt' && use.mayPrompt === false)) {
    const wouldAsk = form !== null && sources.ask !== undefined
    throw new LockstepError({ code: 'STORE_KEYS', reason: 'no-key', wouldAsk })
  }
  return { key: storeIdentity === undefined ? 'passphrase' : 'identity', form, recipients }
}

const defaultPassphrase = ({ env, ask }: SecretSources): SecretForm | null => {
  if (env[PASSPHRASE_VARIABLE]) return { kind: 'env', name: PASSPHRASE_VARIABLE }
  return ask === undefined ? null : { kind: 'prompt' }
}

const fetchKeys = async (
  { key, form, recipients }: KeySource,
  secrets: SecretSource,
  isNew: boolean,
): Promise<StoreKeys> => {
  if (key === 'identity') {
    return { recipients, identity: await secrets.resolve(form, { kind: 'store-identity' }) }
  }
  const fetch = () => secrets.resolve(form, { kind: 'store-passphrase', isNew })
  const passphrase = await fetch()
  if (!isNew) return { passphrase }
  // A wrong passphrase for a new store would lock away the only copy of a password.
  if (form.kind === 'command' && !passphrase.equals(await fetch())) {
    throw new LockstepError({ code: 'STORE_KEYS', reason: 'unstable-passphrase' })
  }
  requireStrong(passphrase)
  return { passphrase }
}

const requireStrong = (passphrase: Secret): void => {
  const text = passphrase.reveal()
  const fault =
    findInvisible(text) ?? findWrongLength(text, MIN_PASSPHRASE_LENGTH, Number.POSITIVE_INFINITY)
  if (fault === null) return
  throw new LockstepError({ code: 'STORE_KEYS', reason: 'weak-passphrase', fault })
}
