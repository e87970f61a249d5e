import { rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import * as z from 'zod'
import { LockstepError } from '../../common/errors.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import { sha256Of } from '../../common/sha256.js'
import { faultOf, UnusableFile } from '../../host/files/file-error.js'
import { findPlace } from '../../host/files/held-folder.js'
import { readWholeFile } from '../../host/files/open-file.js'
import { writeAt } from '../../host/files/write-atomically.js'
import { makeFolder } from '../../host/folders.js'
import { type SocketLock, waitForLock } from '../../host/socket-file.js'
import type { Target } from '../../hsm/target.js'
import { type FailedLogins, type Failures, failuresSchema, NO_FAILURES } from './failures.js'

const LOCK_WAIT_MS = 2_000
const MAX_BYTES = 4096

const fileSchema = failuresSchema.extend({ sharedIn: z.string().nullable() })

type TargetRef = Pick<Target, 'id'>

/** HSMs ignore the case of names, and a name is unique across user types. */
export const failureKey = (user: HsmUserRef, target: TargetRef): string =>
  `${target.id}.${encodeURIComponent(user.name.toLowerCase())}`

export const isClear = ({ refused, unanswered }: Failures): boolean => refused + unanswered === 0

export const sameFailures = (a: Failures, b: Failures): boolean =>
  a.refused === b.refused && a.unanswered === b.unanswered && a.refusedAt === b.refusedAt

/**
 * One small file for each user and target that has failures, so that processes don't overwrite each
 * other's counts. Throws `FAILED_LOGINS_UNREADABLE` and `STATE_UNWRITABLE`.
 */
export class FailureFiles implements FailedLogins {
  constructor(private readonly folder: string) {}

  async read(user: HsmUserRef, target: TargetRef): Promise<Failures> {
    return readFailures(this.#path(user, target)).failures
  }

  /** The lock table that was given the same count, if any. */
  sharedIn(user: HsmUserRef, target: TargetRef): string | null {
    return readFailures(this.#path(user, target)).sharedIn
  }

  async update(
    user: HsmUserRef,
    target: TargetRef,
    change: (failures: Failures) => Failures,
    sharedIn: string | null = null,
  ): Promise<void> {
    const path = this.#path(user, target)
    const before = readFailures(path).failures
    if (sameFailures(before, change(before))) return

    const lock = await lockFile(path)
    try {
      const failures = change(readFailures(path).failures)
      await this.#write(path, failures, sharedIn)
    } finally {
      lock?.release()
    }
  }

  async #write(path: string, failures: Failures, sharedIn: string | null): Promise<void> {
    try {
      makeFolder(this.folder)
      using place = findPlace(path)
      // No fsync: if a power failure brings the file back, the count is too high, which is safe.
      if (isClear(failures)) return await rm(place.folder.pathOf(place.name), { force: true })
      await writeAt(place, `${JSON.stringify({ ...failures, sharedIn })}\n`, { mode: 0o600 })
    } catch (error) {
      throw new LockstepError({
        code: 'STATE_UNWRITABLE',
        reason: 'failed-logins',
        path: this.folder,
        fault: faultOf(error),
      })
    }
  }

  #path(user: HsmUserRef, target: TargetRef): string {
    return join(this.folder, `${failureKey(user, target)}.json`)
  }
}

/** Synchronous, because it runs several times for each login and the file is tiny. */
const readFailures = (path: string): { failures: Failures; sharedIn: string | null } => {
  try {
    const { sharedIn, ...failures } = fileSchema.parse(
      JSON.parse(readWholeFile(path, MAX_BYTES).bytes.toString()),
    )
    return { failures, sharedIn }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return { failures: NO_FAILURES, sharedIn: null }
    const isDamaged = code === undefined && !(error instanceof UnusableFile)
    throw new LockstepError({
      code: 'FAILED_LOGINS_UNREADABLE',
      path,
      fault: isDamaged ? null : faultOf(error),
    })
  }
}

/** Returns null if it can't get the lock: counting without it is better than not counting. */
const lockFile = async (path: string): Promise<SocketLock | null> => {
  try {
    makeFolder(dirname(path))
    return await waitForLock(
      { folder: dirname(path), name: sha256Of(basename(path)) },
      LOCK_WAIT_MS,
    )
  } catch {
    return null
  }
}
