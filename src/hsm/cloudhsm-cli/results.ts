// Turns CloudHSM CLI's answers to logins and writes into a `UtilityResult`.
import * as z from 'zod'
import { sameName } from '../../core/model/hsm-user.js'
import {
  indicatesBadPassword,
  parseOutput,
  type RefusalReason,
  UnexpectedOutputError,
  type UtilityResult,
} from '../api/hsm-client.js'
import { isBusy } from '../common/busy.js'
import type { CliAnswer } from './json-answer.js'
import { type CliUser, inconsistentKeys, listedUserSchema, sameRole } from './list-users.js'

/**
 * The message that counts the HSMs on which a command failed. It may have worked on the others.
 * Source: AWS CloudHSM User Guide, `troubleshoot-sdk5-user-replicate-failures`.
 */
const PARTIAL_FAILURE = /failed on (\d+) of (\d+) connections?\b/i
/**
 * The known messages with which an HSM refuses a write. The pattern for a logged-in user is based
 * on CMU's message, because CloudHSM CLI's wording isn't known.
 * Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli-admin`; public measurements.
 */
const REFUSALS: readonly (readonly [RegExp, RefusalReason])[] = [
  [
    /quorum approval|quorum failed|quorum authorization|invalid ?quorum ?signature|no token signatures/i,
    'quorum',
  ],
  [
    /logged.?in user is denied|user is (?:(?:still|already|currently) )?logged.?in\b/i,
    'user-logged-in',
  ],
]

/** Words that mean that an HSM was lost, or may still be working on the command. */
const UNANSWERED = /connect|communication|lost|time.?out|timed out/i

/** The user that a successful answer names. */
const echoSchema = z.looseObject({ username: z.string(), role: z.string() })
const replicatedUserSchema = z.looseObject({ user: listedUserSchema })

/**
 * Returns the result of `login`. After a refusal, the caller must check that every HSM still
 * answers, because a lost HSM may cause the same message as a wrong password.
 * @throws {UnexpectedOutputError} if it succeeded for another user
 */
export function toLoginResult(
  answer: CliAnswer,
  user: CliUser,
  wasPasswordTyped: boolean,
): UtilityResult {
  if (answer.succeeded) return requireSameUser('login', answer.data, user)
  const { text } = answer
  // If an HSM also rejected the password, it counted the login, and a retry would count again.
  if (isBusy(text) && !PARTIAL_FAILURE.test(text) && !indicatesBadPassword(text))
    return { kind: 'refused', reason: 'busy', text }
  return wasPasswordTyped
    ? { kind: 'refused', reason: 'login-refused', text }
    : { kind: 'failed', text }
}

/**
 * Returns the result of `user change-password` or `user create`.
 * @throws {UnexpectedOutputError} if it succeeded for another user
 */
export function toChangeResult(answer: CliAnswer, user: CliUser): UtilityResult {
  return answer.succeeded
    ? requireSameUser('the change', answer.data, user)
    : classifyWriteFailure(answer.text)
}

/**
 * Returns the result of `user replicate`.
 * @throws {UnexpectedOutputError} if it succeeded for another user
 */
export function toReplicateResult(answer: CliAnswer, user: CliUser): UtilityResult {
  if (!answer.succeeded) return classifyWriteFailure(answer.text)
  const { user: row } = parseOutput(
    replicatedUserSchema,
    answer.data,
    '"user replicate" succeeded without showing the user',
  )
  const result = requireSameUser('user replicate', row, user)
  const differences = inconsistentKeys(row)
  if (differences.length === 0) return result
  return {
    kind: 'failed',
    text: `${user.name} was replicated, but differs between the destination's HSMs in: ${differences.join(', ')}`,
  }
}

/** Returns the result of `key replicate` or `key share`. */
export function toKeyResult(answer: CliAnswer): UtilityResult {
  return answer.succeeded ? { kind: 'done' } : classifyWriteFailure(answer.text)
}

/** Classifies the message of a write that didn't succeed as `unknown`, `failed` or `refused`. */
function classifyWriteFailure(text: string): UtilityResult {
  if (UNANSWERED.test(text.replace(PARTIAL_FAILURE, ''))) return { kind: 'unknown', text }
  const count = PARTIAL_FAILURE.exec(text)
  if (count && count[1] !== count[2]) return { kind: 'failed', text, isPartial: true }
  const reason = isBusy(text) ? 'busy' : REFUSALS.find(([pattern]) => pattern.test(text))?.[1]
  return reason === undefined ? { kind: 'failed', text } : { kind: 'refused', reason, text }
}

/** Returns `done` if a successful answer names the expected user, and throws otherwise. */
function requireSameUser(command: string, data: unknown, { name, role }: CliUser): UtilityResult {
  const echo = parseOutput(echoSchema, data, `"${command}" succeeded without naming the user`)
  if (!sameName(echo.username, name) || !sameRole(echo.role, role)) {
    throw new UnexpectedOutputError(
      `"${command}" for ${name} (${role}) reported success for a different user`,
    )
  }
  return { kind: 'done' }
}
