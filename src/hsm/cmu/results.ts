// Turns CMU's replies to logins and writes into a `UtilityResult`.

import { nonBlankLines } from '../../core/text/format.js'
import { type RefusalReason, UnexpectedOutputError, type UtilityResult } from '../api/hsm-client.js'
import { isBusy, isBusyResult } from '../common/busy.js'
import { matchLines } from '../pty/output.js'

/**
 * How CMU names a server, as in `server 0(10.0.0.1)`: by its position in the client config, and its
 * address.
 */
export interface ServerName {
  readonly serverId: number
  readonly label: string
}

/** The known messages with which an HSM refuses a command. The first match wins. */
const REASONS: readonly (readonly [RegExp, RefusalReason])[] = [
  [/logged in User is denied/i, 'user-logged-in'],
  [/RET_MXN_AUTH_FAILED/, 'quorum'],
  [/RET_USER_LOGIN_FAILURE/, 'login-refused'],
]
const FAILURE = /\bfailed\b|HSM Error|\bError:|doesn't exist|already (?:created|exists)/i
const CONNECTION_LOST = /connection|communication|disconnect|\blost\b|ssl (?:read|write) failed/i
/**
 * What CMU prints if it can't get an HSM's users. It may still go on to print a table with a
 * matching total, which lacks some or all of them.
 */
const LISTING_FAILED = /listUser failed/
/** Words that mean that the HSM may still be working on the command. */
const UNFINISHED = /time.?out|timed out|in progress/i
/**
 * The line with which CMU announces a change. It's ignored, because it repeats the user's name,
 * which could look like an error message.
 */
const ANNOUNCEMENT = /^(?:Changing password for|Creating User) \S+ ?\(\w+\) on \d+ nodes$/
const MASKED_OBJECT = /^(?:Extract|Insert)MaskedObject: (0x[0-9a-f]+) !$/i

/** Returns the refusal in `text`, if its message is known. */
export function parseRefusal(text: string): (UtilityResult & { kind: 'refused' }) | null {
  const lines = nonBlankLines(text)
  for (const [pattern, reason] of REASONS) {
    const line = lines.find((candidate) => pattern.test(candidate))
    if (line !== undefined) return { kind: 'refused', reason, text: line }
  }
  const busy = lines.find(isBusy)
  return busy === undefined ? null : { kind: 'refused', reason: 'busy', text: busy }
}

/**
 * Returns the line that reports a lost connection, if any. A failed `listUsers` counts as one,
 * whatever its reason, since that command is how a session tests whether an HSM still answers.
 */
export function findLostConnection(text: string): string | undefined {
  if (!FAILURE.test(text)) return undefined
  return withoutAnnouncement(text).find(
    (line) => CONNECTION_LOST.test(line) || LISTING_FAILED.test(line),
  )
}

/**
 * Returns the result of a command that went to one server. Global mode prints `<command> success on
 * server N(<label>)`, and server mode prints `<command> success`.
 * Source: CMU 3.4.4.
 * @throws {UnexpectedOutputError} if the reply names another server
 */
export function parseResult(reply: string, command: string, server: ServerName): UtilityResult {
  const text = withoutAnnouncement(reply).join('\n')
  for (const [, serverId, label] of text.matchAll(/\bon (?:server|node) (\d+)\(([^()]*)\)/g)) {
    if (Number(serverId) === server.serverId && label === server.label) continue
    throw new UnexpectedOutputError(`${command} answered for another server: ${serverId}(${label})`)
  }
  const success = new RegExp(String.raw`^${command} success(?: on server \d+\([^)]*\))?$`, 'i')
  return resultOf(text, matchLines(text, success).length > 0)
}

/**
 * Returns the result of `loginHSM`. After a refusal, the caller must check that the HSM still
 * answers, because a lost connection may cause the same message as a wrong password.
 * @throws {UnexpectedOutputError} if the reply names another server
 */
export function parseLogin(
  reply: string,
  server: ServerName,
  wasPasswordTyped: boolean,
): UtilityResult {
  const result = parseResult(reply, 'loginHSM', server)
  if (result.kind === 'done' || isBusyResult(result) || !wasPasswordTyped) return result
  return { kind: 'refused', reason: 'login-refused', text: result.text }
}

/**
 * Returns the result of `syncUser`. CMU 3.4.4 prints only `syncUser success`. The sample in AWS's
 * guide also has a code for each of the command's two steps, and any such code must be 0.
 */
export function parseSyncUser(text: string): UtilityResult {
  const hasErrorCode = matchLines(text, MASKED_OBJECT).some(([, code]) => Number(code) !== 0)
  return resultOf(text, matchLines(text, /^syncUser success$/i).length > 0 && !hasErrorCode)
}

/** Classifies a reply. It's `done` only if it looks done and has no error message either. */
function resultOf(text: string, looksDone: boolean): UtilityResult {
  const refusal = parseRefusal(text)
  if (looksDone && refusal === null && !FAILURE.test(text)) return { kind: 'done' }
  const message = nonBlankLines(text).join(' | ')
  if (CONNECTION_LOST.test(text)) return { kind: 'unknown', text: message }
  return refusal ?? { kind: UNFINISHED.test(text) ? 'unknown' : 'failed', text: message }
}

function withoutAnnouncement(text: string): string[] {
  return nonBlankLines(text).filter((line) => !ANNOUNCEMENT.test(line))
}
