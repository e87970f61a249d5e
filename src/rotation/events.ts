import type { ApprovalEvent } from '../approvals/approvals.js'
import type { AwsLocations } from '../aws/location.js'
import type { KnownCluster } from '../clusters/cluster.js'
import type { UserKey } from '../common/hsm-user.js'
import type { Answer } from '../hsm/hsm-client.js'
import type { Where } from '../hsm/target.js'
import type { Behind } from './behind.js'
import type { Owner } from './owner.js'
import type { PendingRecord } from './pending-record.js'
import type { Plan } from './plan.js'
import type { Problem } from './problem.js'
import type { Group, Stage } from './targets.js'

export type RotationStep = 'preflight' | 'store' | Stage | 'keys' | 'rollback'

/** In a rotation to the store's current password, that password is `new`. */
export type WhichPassword = 'new' | 'old'

/** How a command was called, for reports and for the commands that `status` prints. It has no secrets. */
export interface Invocation {
  readonly family: string | null
  /** The flags that were typed, as words of a command line. */
  readonly flags: readonly string[]
  /** The version of lockstep. */
  readonly version: string
  readonly store: string
  readonly admins: readonly string[]
  /** ARNs of the AWS identities. */
  readonly identities: readonly string[]
  readonly locations: AwsLocations
  readonly reason: string | null
  readonly ticket: string | null
}

/** What a run does and sees. Each event is one line of the journal. */
export type RotationEvent =
  /** The first event of each run. `record` is the one that it found in the store, or is about to write. */
  | {
      readonly type: 'run'
      readonly command: 'start' | 'resume' | 'rollback'
      readonly owner: Owner
      readonly invocation: Invocation
      readonly record: PendingRecord
    }
  | { readonly type: 'plan'; readonly plan: Plan }
  /** The run wrote the pending record. The first time, it became the owner. */
  | { readonly type: 'record'; readonly record: PendingRecord }
  /** AWS's list of HSMs, and the order of work. Repeated when either changes. */
  | { readonly type: 'targets'; readonly clusters: readonly KnownCluster[]; readonly groups: readonly Group[] }
  | { readonly type: 'step'; readonly step: RotationStep }
  /** A target answered, and listed its users. */
  | {
      readonly type: 'listed'
      readonly where: Where
      readonly missing: readonly UserKey[]
      readonly locked: readonly UserKey[]
    }
  /** One target has a problem. The others continue. */
  | { readonly type: 'problem'; readonly problem: Problem }
  /** On disk before the command is sent. */
  | {
      readonly type: 'write'
      readonly user: UserKey
      readonly where: Where
      readonly password: WhichPassword
      readonly operation: 'set-password' | 'create-user' | 'replicate'
      readonly from?: Where
    }
  | { readonly type: 'answer'; readonly user: UserKey; readonly where: Where; readonly answer: Answer }
  | {
      readonly type: 'login'
      readonly user: UserKey
      readonly where: Where
      readonly password: WhichPassword | 'admin'
      readonly result: 'accepted' | 'refused' | 'unknown'
      /** No write of this run has reached every HSM of the target. So the login speaks only for the cluster. */
      readonly insteadOfWrite?: true
    }
  /** Both alternating users see the same private and secret token keys. */
  | { readonly type: 'keys'; readonly where: Where; readonly count: number }
  /**
   * `user` names the secret. `replaced`: a new pending password replaced an earlier one. `reverting` and `reverted`:
   * before and after the previous version becomes current again.
   */
  | {
      readonly type: 'store'
      readonly user: UserKey
      readonly action: 'stored' | 'replaced' | 'promoted' | 'reverting' | 'reverted'
    }
  | { readonly type: 'hook'; readonly hook: 'before-change' | 'after-change'; readonly error: string | null }
  /** The run waits. `until` is UTC, ISO 8601. */
  | {
      readonly type: 'wait'
      readonly reason: 'unanswered-command' | 'bake-time' | 'drain'
      readonly until: string
    }
  | ApprovalEvent
  /** What is behind at the end, also from earlier rotations. There is no such event if nothing is. */
  | { readonly type: 'behind'; readonly behind: readonly Behind[] }
  /** Nothing is left to do but to remove the pending record. `elsewhere`: another host did the work. */
  | { readonly type: 'finished'; readonly outcome: 'completed' | 'rolled-back'; readonly elsewhere: boolean }
  /** The last event of a run that wasn't killed. The first problem is the one to show. */
  | { readonly type: 'stopped'; readonly problems: readonly Problem[] }

/** An event and its time in UTC, ISO 8601. */
export interface Entry {
  readonly at: string
  readonly event: RotationEvent
}
