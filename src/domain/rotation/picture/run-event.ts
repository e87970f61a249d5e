import type { ExitCode } from '../../errors.js'
import type { RefusalReason } from '../../hsm-console.js'
import type { UserKey } from '../../hsm-user.js'
import type { ClusterId, HsmId, RegionName, RotationId } from '../../ids.js'
import type { UtilityName } from '../../utility/utility.js'
import type { Coverage } from '../cell.js'
import type { CredentialName, RotationFacts } from '../journal-entry.js'
import type { Spread } from '../plan.js'
import type { OutcomeWord, Rotation } from '../rotation.js'
import type { Stage } from '../stage.js'

/** HSMs that one command reaches: one of them, or all of a cluster. */
export interface Place {
  readonly region: RegionName
  readonly clusterId: ClusterId
  readonly hsmIds: readonly HsmId[]
}

/** A cluster that takes part. */
export interface EventCluster extends Place {
  readonly role: 'source' | 'destination'
}

/**
 * Something that happens in a run, as other programs are told of it, a line each. Names and values are a contract:
 * `docs/scripts.md` explains them, `docs/events.schema.json` describes them. None holds a secret.
 */
export type RunEvent = {
  /** UTC, ISO 8601. */
  readonly at: string
  /** Null until its journal is begun, or taken up. */
  readonly rotationId: RotationId | null
} & (
  | {
      readonly event: 'started'
      /** The words of the command, e.g. `rotate start`. */
      readonly command: string
      readonly version: string
      readonly operator: RotationFacts['operator']
    }
  /** What is going to be done: nothing has changed anywhere before it, but by earlier invocations. */
  | {
      readonly event: 'planned'
      readonly procedure: RotationFacts['procedure']
      readonly direction: Rotation['direction']
      readonly utility: UtilityName
      readonly spread: Spread
      readonly users: readonly UserKey[]
      readonly clusters: readonly EventCluster[]
      /** Cells that are where they are going already, and all of them. */
      readonly done: number
      readonly total: number
    }
  | { readonly event: 'stage-started'; readonly stage: Stage }
  | { readonly event: 'stage-completed'; readonly stage: Stage; readonly seconds: number }
  /** An HSM's turn in a stage, or a cluster's. `users`: how many there are. */
  | ({ readonly event: 'turn-started'; readonly stage: Stage; readonly users: number } & Place)
  /** `written`, `proved`: how many of them were, in this turn or before it. */
  | ({
      readonly event: 'turn-ended'
      readonly stage: Stage
      readonly users: number
      readonly written: number
      readonly proved: number
    } & Place)
  /** A login that shows what a cell holds, or does not. */
  | ({
      readonly event: 'proof'
      readonly stage: Stage | null
      readonly user: UserKey
      readonly credential: CredentialName
      readonly result: 'accepted' | 'refused' | 'unclear'
      /** Of a refusal. */
      readonly reason: RefusalReason | null
      /** It was refused before, and nobody asked again. */
      readonly remembered?: true
    } & Place)
  /** An officer has logged in to do the work, or was refused. */
  | {
      readonly event: 'officer-login'
      readonly officer: UserKey
      readonly hsmIds: readonly HsmId[]
      readonly result: 'accepted' | 'refused' | 'unclear'
      /** Of a refusal. */
      readonly reason: RefusalReason | null
    }
  | { readonly event: 'notice'; readonly text: string }
  /** Said when it begins, and now and then. */
  | { readonly event: 'waiting'; readonly reason: string; readonly secondsLeft: number }
  /** Something lies ready for people to sign, and the run waits for them. */
  | ({
      readonly event: 'approval-needed'
      /** Its number in the rotation. */
      readonly packet: number
      /** Who is asked for what, in one sentence. */
      readonly request: string
      readonly user: UserKey
      /** Who may sign, and how many of them have to. */
      readonly approvers: readonly string[]
      readonly needed: number
      /** Folders from which they take it. */
      readonly places: readonly string[]
      /** UTC, ISO 8601. Later no signature helps any more. */
      readonly expiresAt: string
    } & Place)
  /** What an earlier rotation owed is paid by this one. */
  | {
      readonly event: 'debt-paid'
      readonly debtOf: RotationId
      /** HSMs and clusters. */
      readonly paid: readonly string[]
    }
  | {
      readonly event: 'paused'
      readonly stage: Stage
      readonly code: string
      readonly message: string
      readonly suggestions: readonly string[]
    }
  /** Always the last one, but of a process that was killed. */
  | {
      readonly event: 'ended'
      readonly exitCode: ExitCode
      /** Null where it never got a journal. */
      readonly outcome: OutcomeWord | null
      /** The first stage not completed; null when all are, or none was begun. */
      readonly stage: Stage | null
      readonly coverage: readonly Coverage[]
      readonly failedLogins: number
      readonly seconds: number
      /** Why it went no further, or what failed behind it; else null. */
      readonly error: {
        readonly code: string
        readonly message: string
        readonly suggestions: readonly string[]
      } | null
    }
)

type EventFields<T> = T extends unknown ? Omit<T, 'at' | 'rotationId'> : never

/** An event without what all have in common. */
export type RunEventFields = EventFields<RunEvent>

/** A time as events have it. */
export const inSeconds = (ms: number): number => Math.round(ms / 100) / 10
