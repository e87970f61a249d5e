import type { Labels, Version } from './store.js'

/** All that a store document keeps for one user. The lists are newest first. */
export interface UserSecret extends Labels {
  /** Versions that were previous once. */
  readonly retired: readonly Version[]
  readonly archived: readonly Version[]
}

/** Returns the same object if there's nothing to do, and null if the compare-and-set fails. */
export type Change = (secret: UserSecret) => UserSecret | null

export const EMPTY_SECRET: UserSecret = { pending: null, current: null, previous: null, retired: [], archived: [] }

/** A command that restores the previous password retires it, and has to work a second time. */
const MAX_RETIRED = 2
const MAX_ARCHIVED = 50

export const labelsOf = ({ pending, current, previous }: UserSecret): Labels => ({ pending, current, previous })

export const findVersion = (secret: UserSecret, versionId: string): Version | null => {
  const versions = [secret.pending, secret.current, secret.previous, ...secret.retired, ...secret.archived]
  return versions.find((version) => version?.versionId === versionId) ?? null
}

/** A pending version that's replaced or discarded is forgotten, unless it has another label. */
export const put =
  (label: 'pending' | 'current', version: Version, replaces: string | null): Change =>
  (secret) => {
    const holder = secret[label]?.versionId ?? null
    if (holder === version.versionId) return secret
    if (holder !== replaces) return null
    if (label === 'pending') return { ...secret, pending: version }
    const retired = secret.previous === null ? secret.retired : [secret.previous, ...secret.retired]
    return { ...secret, current: version, previous: secret.current, retired: retired.slice(0, MAX_RETIRED) }
  }

export const promote =
  (versionId: string, replaces: string | null): Change =>
  (secret) =>
    secret.pending?.versionId === versionId ? put('current', secret.pending, replaces)(secret) : null

export const discard =
  (versionId: string): Change =>
  (secret) => {
    if (secret.pending === null) return secret
    return secret.pending.versionId === versionId ? { ...secret, pending: null } : null
  }

export const archive =
  (version: Version): Change =>
  (secret) =>
    findVersion(secret, version.versionId) === null
      ? { ...secret, archived: [version, ...secret.archived].slice(0, MAX_ARCHIVED) }
      : secret
