import type { StoredPassword } from './password.js'

/** What isn't published about the real HSM, and therefore can be switched. The fleet file's `behaviour`. */
export interface HsmBehaviour {
  /** What inserting a user does where the destination has it already. `ignore` reports success and changes nothing. */
  readonly syncUserExisting: 'overwrite' | 'refuse' | 'ignore'
  /** How "already has it" is decided. */
  readonly syncUserMatches: 'id' | 'name'
  /** Whether a user that is logged in at the destination can be overwritten. */
  readonly syncUserOntoLoggedIn: 'deny' | 'allow'
  /** What `user replicate` does where the destination has the user with the same attributes and another password. */
  readonly userReplicateExisting: 'overwrite' | 'refuse' | 'ignore'
  /** Whether a quorum also applies to a user's change of its own password. */
  readonly quorumGatesOwnPassword: boolean
  /** Whether a quorum also applies to `user replicate`, which takes no approval. */
  readonly quorumGatesReplicate: boolean
  /** Whether a change of a password drops the second factor and the quorum key that are not registered again with it. */
  readonly changeDropsRegistrations: boolean
  /** How long a quorum token is good, in seconds. */
  readonly tokenSeconds: number
  /** Whether a good login sets the failure count back to 0. */
  readonly loginResetsFailures: boolean
  /** Whether being overwritten by syncUser sets the failure count back to 0 and unlocks. */
  readonly syncResetsFailures: boolean
  /** What a login that omits `-2fa` meets where the user has a second factor; `count`: as a failed login. */
  readonly loginWithoutSecondFactor: 'refuse' | 'count' | 'accept'
  /** Failures in a row at which a user is locked. */
  readonly lockoutLimit: number
}

/** What faults do to one HSM from outside. Read at every request. */
export interface HsmConditions {
  /** Users with a session through another client, by `keyOf`, with the number of sessions. */
  readonly sessionsElsewhere: Map<string, number>
  /** Users whose applications keep using this password, by `keyOf`, until it locks them out. */
  readonly staleClients: Map<string, StoredPassword>
  /** Officers that have to approve a change to users (the M value of service 3); 0 where none has to. */
  quorum: number
  /** Officers that have to approve a copy of a user (the M value of service 2); 0 where none has to. */
  cloningQuorum: number
  /** How long tokens are good that are made now, in seconds; null as usual. */
  tokenSeconds: number | null
  full: boolean
  /** How many requests more it turns away because it has too much to do. */
  busy: number
  /** Limited-write mode: a migration is going on, users cannot be changed. */
  limitedWrite: boolean
  /** Overrides `syncUserExisting`. */
  syncRefuses: boolean
}

export const calmConditions = (): HsmConditions => ({
  sessionsElsewhere: new Map(),
  staleClients: new Map(),
  quorum: 0,
  cloningQuorum: 0,
  tokenSeconds: null,
  full: false,
  busy: 0,
  limitedWrite: false,
  syncRefuses: false,
})
