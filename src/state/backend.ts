import type { Secret } from '../common/secret.js'

/** One version of a stored text. */
export interface Version {
  /** The back end's name for it. Before the first write, it names the empty place. */
  readonly id: string
  /** The text is null before the first write. */
  readonly text: Secret | null
}

/**
 * Where one Region's state is kept. Each version has at most one successor, which is all the locking
 * that lockstep needs. The methods throw `LockstepError`: `STATE_UNUSABLE`, `SECRET_UNUSABLE` or
 * one of the `AWS_` codes.
 */
export interface StateBackend {
  /** Returns the newest version. It may lag by 5 s, but never behind what `write` has returned. */
  read(): Promise<Version>
  /**
   * Tries to store `text` as the successor of a version.
   * @returns that successor, or a later version. It has another text if another writer was first.
   */
  write(after: Version, text: Secret): Promise<Version>
  /** Tests, as far as that is possible without a change, that `write` is allowed. */
  requireWritable(current: Version): Promise<void>
}
