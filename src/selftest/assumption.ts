// lockstep was written without a real HSM at hand. Each thing that it assumes about one, or about
// Secrets Manager, is an `Assumption` with a test that `lockstep selftest` runs.

import { AssertionError } from 'node:assert'
import { isTransient } from '../aws/errors.js'
import { catchExpected, LockstepError, Message, Quotation } from '../core/errors/errors.js'
import type { Step } from '../core/errors/step.js'
import type { GuardedIo } from '../core/io/interrupt-guard.js'
import { HsmFailure } from '../hsm/api/hsm-client.js'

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

export type CommandGroup = keyof typeof COMMAND_GROUPS

export const EVERY_GROUP = Object.keys(COMMAND_GROUPS) as CommandGroup[]

/** One thing about AWS or its utility without which lockstep would be wrong, or couldn't work. */
export interface Assumption<L = never> {
  /** The name for `--only`. */
  readonly id: string
  /** What is assumed, short enough for one line. */
  readonly claim: string
  /** "Seen" means in what others have published about the real thing. */
  readonly basis: `${'documented' | 'seen' | 'assumed'}: ${string}`
  /** What goes wrong for the operator if the claim is false. */
  readonly otherwise: string
  /** The commands that aren't safe then. It's empty if they are only less convenient. */
  readonly neededBy: readonly CommandGroup[]
  /** The later tests in the same kind of lab run only if this one has passed. */
  readonly isPrerequisite?: true
  /** What a person has to do during the test, such as `add an HSM`. */
  readonly manualStep?: string
  /** Throws an `AssertionError` if the claim is false. Most other errors leave the question open. */
  test(testbed: L): Promise<void>
}

/** Creates the throwaway users, keys or secrets of one test. */
export interface Testbed {
  /** What a person has set up for the test, and has yet to undo. */
  readonly chores?: readonly Step[]
  /**
   * @param cause the error that has ended the test, if any
   * @throws {LockstepError} with a remedy that names what may be left
   */
  cleanUp(cause?: LockstepError): Promise<void>
}

/** Thrown if a test can't run here. The message completes "skipped, because …". */
export class Skipped extends Error {}

/** How a test has ended. An error that says nothing about the claim makes it `inconclusive`. */
export type Observation =
  | { readonly outcome: 'passed' }
  | { readonly outcome: 'skipped'; readonly reason: string }
  | { readonly outcome: 'failed' | 'inconclusive'; readonly error: LockstepError }

export const CANCELED: Observation = { outcome: 'skipped', reason: 'the selftest was canceled' }

/** Runs one test, and then cleans up, even after an error or a signal. */
export async function runTest<L extends Testbed>(
  assumption: Assumption<L>,
  testbed: L,
  io: GuardedIo,
): Promise<{ observation: Observation; cleanUpError: LockstepError | null }> {
  let observation: Observation = { outcome: 'passed' }
  try {
    await assumption.test(testbed)
  } catch (error) {
    observation = io.wasInterrupted ? CANCELED : interpret(error as Error)
  }
  const cause = 'error' in observation ? observation.error : undefined
  const cleanUpError = await catchExpected(io.interruptGuard.during(() => testbed.cleanUp(cause)))
  return { observation, cleanUpError: cleanUpError ?? null }
}

/** Even a bug becomes an observation, so that the lab is cleaned up and the report is written. */
function interpret(error: Error): Observation {
  if (error instanceof Skipped) return { outcome: 'skipped', reason: error.message }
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
    error: new UnexpectedResult('UTILITY_FAILED', new Message('unexpected result', ...lines)),
  }
}

/** The details of a failed assertion, which help only someone who has read the test. */
export class UnexpectedResult extends LockstepError {}
