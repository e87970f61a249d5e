import { LockstepError } from '../common/errors.js'
import { sameName, type UserKey, userName } from '../common/hsm-user.js'
import type { ClusterId, RotationId } from '../common/ids.js'
import type { Notice } from '../common/problems/problem.js'
import type { Secret } from '../common/secret.js'
import { isExposed } from '../host/files/exposure.js'
import { faultOf } from '../host/files/file-error.js'
import { requireReplaceable, writeAtomically } from '../host/files/write-atomically.js'
import { absolutePath } from '../host/folders.js'
import { runShell } from '../host/shell/run-shell.js'
import { isOfOtherClusters, type Label, type Store } from './store.js'

const COMMAND_TIMEOUT_MS = 60_000

/**
 * The value of `to`. It's never the screen, because scrollback and logs would keep the password.
 */
export interface Destination {
  readonly kind: 'file' | 'command'
  readonly value: string
}

/** @throws {LockstepError} `TO_MALFORMED` */
export const parseDestination = (text: string): Destination => {
  const [, kind, value = ''] = /^(\w+):(.*\S.*)$/s.exec(text) ?? []
  if (kind === 'command' || (kind === 'file' && value !== '-')) return { kind, value }
  throw new LockstepError({ code: 'TO_MALFORMED' })
}

interface PasswordRequest {
  /** Whose secret to read. */
  readonly secret: UserKey
  /**
   * Whose password it has to be. If two users alternate, the secret has now one's, now the other's.
   */
  readonly wanted?: UserKey | undefined
  readonly label: Label
  /** Those of the family, if one is named. */
  readonly clusters: readonly { readonly clusterId: ClusterId }[]
}

/** A user with its password. */
export interface Credentials {
  readonly user: UserKey
  readonly password: Secret
}

/** The password that has a label in the store. */
export interface StoredPassword extends Credentials {
  readonly versionId: string
  /** The rotation that made it, or null if none did. */
  readonly rotationId: RotationId | null
  /** Whether an open rotation is setting another one, so that some HSMs may refuse this one. */
  readonly isBeingReplaced: boolean
}

/** @throws {LockstepError} `NOT_IN_STORE` */
export const findPassword = async (
  store: Store,
  { secret: user, wanted, label, clusters }: PasswordRequest,
): Promise<StoredPassword> => {
  const labels = await store.read(user)
  const version = labels[label]
  if (!version?.password) {
    const others = (['pending', 'current'] as const).filter((other) => labels[other]?.password)
    throw new LockstepError({
      code: 'NOT_IN_STORE',
      reason: 'no-label',
      store: store.description,
      user,
      label,
      labels: others,
    })
  }
  const own = clusters.map(({ clusterId }) => clusterId)
  if (own.length > 0 && isOfOtherClusters(version, own)) {
    throw new LockstepError({
      code: 'NOT_IN_STORE',
      reason: 'other-clusters',
      store: store.description,
      user,
      clusters: version.clusters,
    })
  }
  const { password, versionId, rotationId, user: owner = user } = version
  if (wanted !== undefined && !sameName(wanted, owner)) {
    throw new LockstepError({
      code: 'NOT_IN_STORE',
      reason: 'other-user',
      user: wanted,
      label,
      owner,
    })
  }
  const { pending } = labels
  const isBeingReplaced =
    sameName(pending?.user ?? user, owner) && pending?.password?.equals(password) === false
  return { user: owner, password, versionId, rotationId, isBeingReplaced }
}

/**
 * Writes the password without a newline, to a file that only its owner can read or to the stdin of
 * a command. A command gets the user's name in LOCKSTEP_USERNAME.
 * @returns a warning, or null
 * @throws {LockstepError} `FILE_EXISTS`, `TO_UNWRITABLE`, `TO_COMMAND`
 */
export const copyPassword = (
  credentials: Credentials,
  { kind, value }: Destination,
  force: boolean,
): Promise<Notice | null> =>
  kind === 'file' ? toFile(credentials.password, value, force) : toCommand(credentials, value)

const toCommand = async ({ user, password }: Credentials, command: string): Promise<null> => {
  const variables = { LOCKSTEP_USERNAME: userName(user) }
  const { error } = await runShell(command, {
    input: password.reveal(),
    variables,
    timeoutMs: COMMAND_TIMEOUT_MS,
  })
  if (error === null) return null
  throw new LockstepError({ code: 'TO_COMMAND', detail: error })
}

const toFile = async (password: Secret, name: string, force: boolean): Promise<Notice | null> => {
  const path = absolutePath(name)
  try {
    // First, so that `force` isn't advised for a file that it won't replace.
    await requireReplaceable(path, 'secret')
    await writeAtomically(path, password.reveal(), { mode: 0o600, exclusive: !force })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') {
      throw new LockstepError({ code: 'FILE_EXISTS', path: name })
    }
    throw new LockstepError({ code: 'TO_UNWRITABLE', path, fault: faultOf(error) })
  }
  return isExposed(path, 'read') ? { code: 'COPY_READABLE', path: name } : null
}
