import { hash } from 'node:crypto'

// AWS may answer a new process with labels from before a change, and a replica may lag. So a run
// tells its hooks what it has seen, and lockstep in a hook accepts no older answer.

/** The variable in which a hook gets the checkpoints. */
export const CHECKPOINTS_VARIABLE = 'LOCKSTEP_STORE_SEEN'

/** What a process has seen of one secret. It has no secrets, only hashes of IDs. */
export interface SecretCheckpoint {
  /** The same in every Region. */
  readonly secret: string
  /** The versions of AWSCURRENT and LOCKSTEP_STATE. */
  readonly settled: string
  /** Empty if there is no pending version. */
  readonly pending: string
  /** When the newest version was stored, by AWS's clock, in milliseconds since 1970. */
  readonly newestAt: number
}

type VersionIds = Readonly<Record<'current' | 'state' | 'pending', string | null>>

const digest = (...parts: readonly (string | null)[]): string =>
  hash('sha256', JSON.stringify(parts), 'hex').slice(0, 12)

/** The checkpoint of a secret whose labels are on these versions. */
export const checkpointOf = (arn: string, ids: VersionIds, newestAt: number): SecretCheckpoint => ({
  secret: digest(...arn.split(':').slice(4)),
  settled: digest(ids.current, ids.state),
  pending: ids.pending === null ? '' : digest(ids.pending),
  newestAt,
})

/** A program that a hook has started may read after the pending label was removed. */
export const isSameState = (seen: SecretCheckpoint, answer: SecretCheckpoint): boolean =>
  answer.settled === seen.settled && [seen.pending, ''].includes(answer.pending)

/** The value of the variable. */
export const formatCheckpoints = (checkpoints: readonly SecretCheckpoint[]): string =>
  checkpoints
    .map(({ secret, settled, pending, newestAt }) => [secret, settled, pending, newestAt].join(':'))
    .join(' ')

/** Reads the variable. What it can't read names no secret. */
export const parseCheckpoints = (text = ''): readonly SecretCheckpoint[] =>
  text.split(' ').flatMap((entry) => {
    const [, secret, settled = '', pending = '', at] = /^(\w+):(\w+):(\w*):(\d+)$/.exec(entry) ?? []
    return secret === undefined ? [] : [{ secret, settled, pending, newestAt: Number(at) }]
  })
