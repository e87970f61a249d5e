import { catchExpected, type ErrorCode, hasCode, type Message } from '../errors/errors.js'
import type { ClusterId, HsmId, RegionName } from '../ids.js'
import type { FlagValues, LockstepCommand } from '../steps/command.js'
import { formatFlags } from '../steps/command.js'
import type { Step } from '../steps/step.js'
import type { Secret } from '../text/secret.js'

/**
 * The connection to the person or job that runs lockstep. Code outside the user interface reports
 * progress, asks for secrets and learns of an interruption through this interface.
 */
export interface Io {
  /**
   * Aborts when the run is interrupted. Waits then end, and a change pauses once its applications
   * run again.
   */
  readonly signal: AbortSignal
  /** Receives an event. It must neither throw nor block. */
  report(event: RunEvent): void
  /**
   * Asks for a password, a passphrase or an MFA code without showing it.
   * @throws {LockstepError} `USAGE` without a terminal, `INTERRUPTED` at Ctrl-C
   */
  askSecret(question: string, options?: AskSecretOptions): Promise<Secret>
  /**
   * Asks a question that `--yes` doesn't answer. If this method is missing, the answer is no.
   * @throws {LockstepError} `USAGE` without a terminal, `INTERRUPTED` at Ctrl-C
   */
  askYesNo?(question: string): Promise<boolean>
  /**
   * Shows what `before-change` or `after-change` prints, as it arrives. If this method is missing,
   * that output is dropped.
   */
  showHookOutput?(text: string): void
  /**
   * Waits until the events so far are on the screen, before a hook may write to it. It never waits
   * for a person.
   */
  flush?(): Promise<void>
  /**
   * Returns this run's own command with these flags added, and without `--yes` and `--retry`. A
   * flag whose value is false is removed. If this method is missing, the command counts as
   * `unsafe-to-suggest`.
   */
  rerun?(added?: FlagValues): RerunResult
}

/** The result of `Io.rerun`. */
export type RerunResult =
  | { readonly type: 'command'; readonly command: LockstepCommand }
  /** The command doesn't accept the added flags, or this run has had its one `--retry`. */
  | { readonly type: 'flag-not-allowed' }
  /** The flags would work, but the command line isn't safe to print or to paste. */
  | { readonly type: 'unsafe-to-suggest' }

/** Options for `Io.askSecret`. */
export interface AskSecretOptions {
  /** Whether the answer must be typed a second time, as for a new password. */
  readonly twice?: boolean
  /**
   * Throws a `LockstepError` to reject an answer and ask again. By default, only an empty answer is
   * rejected.
   */
  readonly validate?: ((answer: Secret) => void) | undefined
}

/**
 * Returns the step that repeats this run with some flags added, or null if the command doesn't
 * accept them. If the command must not be shown, the step names only those flags.
 * @param purpose the start of the sentence, for example `Go on without hsm-343golkf4hq`
 */
export function rerunStep(io: Io, purpose: string, added?: FlagValues): Step | null {
  const rerun = io.rerun?.(added) ?? { type: 'unsafe-to-suggest' }
  if (rerun.type === 'command') return { instruction: `${purpose}:`, command: rerun.command }
  if (rerun.type === 'flag-not-allowed' || added === undefined) return null
  return { instruction: `${purpose}: add ${formatFlags(added).join(' ')}.` }
}

/** Returns this run's own command for a step, or undefined if `Io.rerun` gives none. */
export function rerunCommand(io: Io): LockstepCommand | undefined {
  const rerun = io.rerun?.()
  return rerun?.type === 'command' ? rerun.command : undefined
}

/** Asks a question that `--yes` doesn't answer. Without a terminal, the answer is no. */
export async function confirmInteractively(io: Io, question: string): Promise<boolean> {
  const answer = io.askYesNo && (await catchExpected(io.askYesNo(question)))
  if (hasCode(answer, 'INTERRUPTED')) throw answer
  return answer === true
}

/**
 * The phases of a password change, in order. `prepare` runs once. Each stage then runs those of the
 * other phases that it needs.
 */
export type Phase = (typeof PHASES)[number]

/** The phases, in the order in which they run. */
export const PHASES = [
  'prepare',
  'before-change',
  'set',
  'publish',
  'after-change',
  'login-again',
  'bake',
] as const

/** A phase that starts or ends. A hook runs once for each Region, so its phase has a `region`. */
export interface PhaseScope {
  readonly phase: Phase
  readonly region?: RegionName
}

/** One user, such as `CU:app_crypto`, on the HSMs that one command reaches. */
export interface UserOnHsms {
  readonly user: string
  readonly region: RegionName
  readonly clusterId: ClusterId
  readonly hsmIds: readonly HsmId[]
}

/** The event for the utility's answer to a command for one key, number `position` of `total`. */
export interface KeyEvent {
  readonly type: 'key'
  readonly command: 'key replicate' | 'key share'
  /** The cluster that gets the key, or on which it's shared. */
  readonly region: RegionName
  readonly clusterId: ClusterId
  /** The key's label, class and reference. */
  readonly key: string
  readonly succeeded: boolean
  /** Counted from 1. */
  readonly position: number
  readonly total: number
}

/**
 * An event that a run reports to its `Io`. Events can be written as JSON, have no
 * passwords, and their times are ISO 8601 in UTC.
 */
export type RunEvent =
  /** A stage begins. `stage` counts from 1, and `later` has the Regions of the stages after it. */
  | {
      readonly type: 'stage-started'
      readonly stage: number
      readonly regions: readonly RegionName[]
      /**
       * Those of `regions` that weren't stopped or refusing before, so that any downtime begins
       * here.
       */
      readonly runningBefore: readonly RegionName[]
      /** How many HSMs the stage has with CMU, or how many clusters with CloudHSM CLI. */
      readonly targetCount: number
      readonly later: readonly (readonly RegionName[])[]
    }
  /** The stage has failed with this error. The phases that follow bring the old password back. */
  | { readonly type: 'undo-started'; readonly code: ErrorCode; readonly message: Message }
  /** A stage has ended. This isn't reported for a stage that fails, unless the stage was undone. */
  | { readonly type: 'stage-ended'; readonly undone: boolean }
  /** A family begins or ceases to wait until the others have left its clusters to it. */
  | { readonly type: 'turn-requested' | 'turn-started' }
  /** The change has ended or paused, and has given up its leases. */
  | { readonly type: 'change-ended' }
  | ({ readonly type: 'phase-started' | 'phase-ended' } & PhaseScope)
  | ({ readonly type: 'phase-failed'; readonly isCanceled: boolean } & PhaseScope)
  /** The utility's command, such as `syncUser 6 1`, is being sent. */
  | ({ readonly type: 'write'; readonly command: string } & UserOnHsms)
  /** In a family's change, that command has failed or got no answer. It may still have had an effect. */
  | ({ readonly type: 'write-failed' } & UserOnHsms)
  /** The utility has reported success for `users sync`, which has no password to verify. */
  | ({ readonly type: 'copied' } & UserOnHsms)
  /**
   * A login with the password being set has succeeded. The type is `accepted` if the write had
   * failed, and the HSMs turned out to have the password anyway.
   */
  | ({ readonly type: 'verified' | 'accepted' } & UserOnHsms)
  /**
   * A login has succeeded. Every login that an HSM answers, including an admin's, ends with this
   * event or with `refused`.
   */
  | ({ readonly type: 'logged-in' } & UserOnHsms)
  /**
   * A login was refused. `words` is the utility's own message, which needn't be about the password.
   */
  | ({ readonly type: 'refused'; readonly words: string } & UserOnHsms)
  | { readonly type: 'published'; readonly region: RegionName; readonly secret: string }
  | KeyEvent
  /** AWS has begun to create an HSM in a cold cluster. */
  | {
      readonly type: 'hsm-created'
      readonly region: RegionName
      readonly clusterId: ClusterId
      readonly hsmId: HsmId
      readonly zone: string
    }
  /**
   * A wait begins. `what` completes "Waiting for …", and is the same in the matching `wait-ended`.
   * `usualMs` is set if the wait usually ends long before `until`.
   */
  | {
      readonly type: 'wait-started'
      readonly what: string
      readonly until: string
      readonly usualMs?: number
    }
  | { readonly type: 'wait-ended'; readonly what: string }
  /** Signatures are needed. `message` says whose and for what, and the `commands` give them. */
  | {
      readonly type: 'signatures-needed'
      readonly message: Message
      readonly commands: readonly LockstepCommand[]
    }
  | {
      readonly type: 'warning'
      readonly message: string | Message
      readonly remedy?: Step
      /** Replaces `message` below a terminal's progress, which has shown the failure already. */
      readonly shortMessage?: string | undefined
    }
