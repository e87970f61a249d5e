// Decides whether a rehearsed command has succeeded, has failed, or has merely met bad luck.

import assert from 'node:assert/strict'
import type { FamilyCheck } from '../check/check-family.js'
import {
  catchExpected,
  ERROR_CODES,
  type ErrorCode,
  LockstepError,
  type Message,
} from '../core/errors/errors.js'
import type { CommandResult } from '../family/results/command-result.js'
import type { Finding } from '../family/results/findings.js'
import { TestFailure } from './assumption.js'

/** The parts of a command's result that show whether it has succeeded. `check` has only findings. */
type RehearsedResult = Partial<Pick<CommandResult, 'outcome' | 'error' | 'findings'>>

/**
 * The codes that blame this host, the network, AWS or the test clusters. The command may well work
 * elsewhere, or a minute later, so they leave the question open.
 */
const CIRCUMSTANTIAL_CODES: readonly Finding['code'][] = [
  'ADMIN_REFUSED',
  'AWS_DENIED',
  'AWS_FAILED',
  'AWS_SIGN_IN_FAILED',
  'AWS_UNREACHABLE',
  'CLIENT_CONFIG_UNUSABLE',
  'CLUSTER_NOT_FOUND',
  'CLUSTER_UNUSABLE',
  'FILE_UNUSABLE',
  'HSM_UNREACHABLE',
  'INTERRUPTED',
  'USER_NOT_ROTATABLE',
]

/** The findings that would matter in production, but are normal for a disposable cluster. */
const IGNORED_FINDINGS: readonly Finding['code'][] = [
  'CLONE_NOT_LISTED',
  'NO_BACKUP',
  'OLD_BACKUP',
  'ONE_HSM',
]

/**
 * Awaits a command, and checks that it has reported success.
 * @throws {LockstepError} as `toTestError` returns it
 */
export async function rehearse(
  command: Promise<RehearsedResult | RehearsedResult[]>,
): Promise<void> {
  const results = await catchExpected(command)
  if (results instanceof LockstepError) throw toTestError(results)
  for (const { outcome = 'done', error, findings = [] } of [results].flat()) {
    if (error) throw toTestError(error)
    requireNoProblem(findings)
    // Without an error or a problem, `partial` can come only from the ignored findings.
    assert.ok(outcome === 'done' || outcome === 'partial', `The command has ended as ${outcome}.`)
  }
}

/** Awaits a check of a family that the test has broken, and fails unless it has this finding. */
export async function assertCheckFinds(
  check: Promise<FamilyCheck>,
  expected: Finding['code'],
): Promise<void> {
  const { findings } = await check
  if (findings.some(({ code, severity }) => code === expected && severity !== 'note')) return
  requireNoProblem(findings)
  assert.fail(`The check hasn't found ${expected}.`)
}

/**
 * Returns the error that ends a rehearsal whose command has failed. That is a `TestFailure`, which
 * fails the test, unless the circumstances are to blame. Only a remedy for the client config is kept,
 * since the others may name a family that is gone when the test ends.
 */
export function toTestError({
  code,
  text,
  remedy,
}: Pick<Finding, 'code' | 'remedy'> & { text: Message }): LockstepError {
  if (code === 'CLIENT_CONFIG_UNUSABLE') return new LockstepError(code, text, remedy)
  const errorCode = code in ERROR_CODES ? (code as ErrorCode) : 'UTILITY_FAILED'
  if (CIRCUMSTANTIAL_CODES.includes(code)) return new LockstepError(errorCode, text)
  return new TestFailure(errorCode, text)
}

function requireNoProblem(findings: readonly Finding[]): void {
  const problems = findings.filter(
    ({ code, severity }) => severity !== 'note' && !IGNORED_FINDINGS.includes(code),
  )
  // A lost connection, for example, may have caused the other findings.
  const cause = problems.find(({ code }) => CIRCUMSTANTIAL_CODES.includes(code)) ?? problems[0]
  if (cause) throw toTestError({ ...cause, text: cause.message })
}
