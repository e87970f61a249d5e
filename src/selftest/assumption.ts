// lockstep was written without a real HSM at hand. Each thing that it assumes about one, or about
// Secrets Manager, is an `Assumption` with a test that `lockstep selftest` runs. A rehearsal has
// the same form: it assumes that one of lockstep's commands works there, and tests that by running it.

import { AssertionError } from 'node:assert'
import { isTransient } from '../aws/errors.js'
import {
  catchExpected,
  type ErrorCode,
  LockstepError,
  Message,
  Quotation,
} from '../core/errors/errors.js'
import type { GuardedIo } from '../core/io/interrupt-guard.js'
import type { Step } from '../core/steps/step.js'
import { HsmFailure } from '../hsm/api/hsm-client.js'
import type { Target } from '../hsm/api/target.js'

/** The groups of commands that get a verdict, each with its name on the screen. */
export const COMMAND_GROUPS = {
  check: 'check',
  change: 'rotate, repair, dr failover, dr failback',
  alternate: 'rotate with alternating users',
  keys: 'keys sync, and the keys of check and dr failback',
  verify: 'users verify',
  set: 'users set-password',
  sync: 'users sync',
} as const

/** The key of a group of commands, as `--json` prints it. */
export type CommandGroup = keyof typeof COMMAND_GROUPS

/** All groups of commands, in the order of the screen. */
export const EVERY_GROUP = Object.keys(COMMAND_GROUPS) as CommandGroup[]

/**
 * A claim about AWS or its utility that lockstep relies on, with the test that checks it. `T` is
 * the kind of testbed that the test needs.
 */
export interface Assumption<T = never> {
  /** The name for `--only`. */
  readonly id: string
  /** What is assumed, short enough for one line. */
  readonly claim: string
  /**
   * Why we believe the claim. "Seen" means in what others have published about real HSMs or AWS. A
   * rehearsal has no such source.
   */
  readonly basis?: `${'documented' | 'seen' | 'assumed'}: ${string}` | undefined
  /** What goes wrong for the operator if the claim is false. */
  readonly otherwise: string
  /**
   * The commands that aren't safe if the claim is false. It's empty if they are only less
   * convenient.
   */
  readonly neededBy: readonly CommandGroup[]
  /** Whether the later tests of its kind, and all rehearsals, are skipped if this one has an error. */
  readonly isPrerequisite?: true
  /** Whether the test only reads from the HSMs, and so needs no admin. */
  readonly isReadOnly?: true
  /** What a person has to do during the test, such as `add an HSM`. */
  readonly manualStep?: string
  /** Returns how many logins of its own users the test makes fail on purpose, at most. */
  failedLogins?(targets: readonly Target[]): number
  /**
   * Checks the claim.
   * @throws {AssertionError | TestFailure} if the claim is false. Most other errors make the test
   * inconclusive.
   */
  test(testbed: T): Promise<void>
}

/** The throwaway users, keys or secrets of one test. */
export interface Testbed {
  /** The steps with which a person has yet to undo what they set up for the test. */
  readonly chores?: readonly Step[]
  /** The users of other selftests that the test has seen, such as `CO:selftest_0a1b2c3d_2_1`. */
  readonly leftoverUsers?: ReadonlySet<string>
  /** How long a session that the test has killed has held up a change of its password. */
  readonly killedSessionMs?: number | null
  /**
   * Deletes everything that the test has created.
   * @throws {LockstepError} with a remedy that names what may be left
   */
  cleanUp(): Promise<void>
}

/** The error that skips a test which can't run here. Its message completes "skipped, because …". */
export class SkipTestError extends Error {}

/** The error that fails a test, with a message that says more than its `otherwise`. */
export class TestFailure extends LockstepError {
  /** @param unaffected those of the test's `neededBy` that don't rely on the part that has failed */
  constructor(
    code: ErrorCode,
    text: Message,
    readonly unaffected: readonly CommandGroup[] = [],
  ) {
    super(code, text)
  }
}

/** How a test has ended. An error that says nothing about the claim makes it `inconclusive`. */
export type TestOutcome =
  | { readonly outcome: 'passed' }
  | { readonly outcome: 'skipped'; readonly reason: string }
  | { readonly outcome: 'failed' | 'inconclusive'; readonly error: LockstepError }

/** The outcome of a test that a signal has ended, or has kept from starting. */
export const CANCELED: TestOutcome = { outcome: 'skipped', reason: 'the selftest was canceled' }

/** Runs one test, and then cleans up, even after an error or a signal. */
export async function runTest<T extends Testbed>(
  assumption: Assumption<T>,
  testbed: T,
  io: GuardedIo,
): Promise<{ testOutcome: TestOutcome; cleanUpError: LockstepError | null }> {
  let testOutcome: TestOutcome = { outcome: 'passed' }
  try {
    await assumption.test(testbed)
  } catch (error) {
    testOutcome = io.wasInterrupted ? CANCELED : outcomeOfError(error as Error)
  }
  const cleanUpError = await catchExpected(io.interruptGuard.during(() => testbed.cleanUp()))
  return { testOutcome, cleanUpError: cleanUpError ?? null }
}

/**
 * Returns the outcome of a test that has thrown an error. Even a bug becomes an outcome, so that
 * the testbed is cleaned up and the report is written.
 */
function outcomeOfError(error: Error): TestOutcome {
  if (error instanceof SkipTestError) return { outcome: 'skipped', reason: error.message }
  if (error instanceof TestFailure) return { outcome: 'failed', error }
  // That lockstep understands the utility is part of every claim.
  if (error instanceof HsmFailure && error.kind === 'not-understood')
    return { outcome: 'failed', error }
  if (error instanceof LockstepError) return { outcome: 'inconclusive', error }
  // An assertion about a call's error has learned nothing if AWS was merely unavailable.
  const actual = error instanceof AssertionError ? error.actual : null
  if (
    actual instanceof LockstepError &&
    (isTransient(actual) || actual.code === 'AWS_SIGN_IN_FAILED')
  )
    return { outcome: 'inconclusive', error: actual }
  const lines = error.message.split('\n').map((line) => new Quotation(line))
  return {
    outcome: error instanceof AssertionError ? 'failed' : 'inconclusive',
    error: new UnexpectedResultError('UTILITY_FAILED', new Message('unexpected result', ...lines)),
  }
}

/**
 * An error with the details of a failed assertion or a bug, which help only someone who has read
 * the test.
 */
export class UnexpectedResultError extends LockstepError {}
