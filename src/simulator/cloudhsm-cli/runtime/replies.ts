import { type HsmReply, type HsmStatus, STATUS } from '../../hsm/status.js'
import { CommandFailedError, fatalError } from './errors.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS } from './texts.js'

// Turns the replies of a cluster's HSMs into the one result that the program prints.

/** The status for a connection that broke or timed out. */
export const CONNECTION_LOST: HsmStatus = { code: -1, text: CLI_TEXTS.disconnected }

const MESSAGES = new Map<number, string>([
  [STATUS.busy.code, CLI_TEXTS.busy],
  [STATUS.noSuchUser.code, CLI_TEXTS.noSuchUser],
  [STATUS.unknownUser.code, CLI_TEXTS.noSuchUser],
  [STATUS.nameTaken.code, CLI_TEXTS.userExists],
  [STATUS.quorumRequired.code, CLI_TEXTS.quorumRequired],
  [STATUS.tooFewApprovals.code, CLI_TEXTS.quorumRequired],
  [STATUS.tokenExists.code, ASSUMED_CLI_TEXTS.tokenExists],
  [STATUS.tokensFull.code, ASSUMED_CLI_TEXTS.tokensFull],
  [STATUS.noToken.code, CLI_TEXTS.quorumFailed],
  [STATUS.badApproval.code, CLI_TEXTS.badApproval],
  [STATUS.notPermitted.code, ASSUMED_CLI_TEXTS.adminNeeded],
  [STATUS.full.code, ASSUMED_CLI_TEXTS.full],
  [STATUS.limitedWrite.code, ASSUMED_CLI_TEXTS.limitedWrite],
  [STATUS.passwordLength.code, ASSUMED_CLI_TEXTS.passwordLength],
])

/** Returns an HSM's refusal in CloudHSM CLI's words. */
export function failureFor({ code, text }: HsmStatus): CommandFailedError {
  return new CommandFailedError(MESSAGES.get(code) ?? text)
}

/** Returns the reasons of the HSMs that refused. */
export function refusalsIn(replies: readonly HsmReply[]): HsmStatus[] {
  return replies.flatMap((reply) => (reply.ok ? [] : [reply.status]))
}

/** Returns the replies of the HSMs that succeeded. */
export function successesIn<T>(replies: readonly HsmReply<T>[]): T[] {
  return replies.flatMap((reply) => (reply.ok ? [reply] : []))
}

/** Returns the status, if every HSM refused with the same one. */
export function commonRefusal(replies: readonly HsmReply[]): HsmStatus | undefined {
  const [first] = refusalsIn(replies)
  return replies.every((reply) => !reply.ok && reply.status.code === first?.code)
    ? first
    : undefined
}

/**
 * Throws if any HSM is busy. Assumed: that fails a read, with the text from AWS's page on
 * throttling.
 */
export function checkNotBusy(replies: readonly HsmReply[]): void {
  if (refusalsIn(replies).some(({ code }) => code === STATUS.busy.code))
    throw new CommandFailedError(CLI_TEXTS.busy)
}

/**
 * Checks the replies to a request that every HSM must carry out.
 * @param formatPartial returns the message if the HSMs have no common reason
 * @throws {CommandFailedError | PlainOutput} unless every HSM succeeded
 */
export function checkAllSucceeded(
  replies: readonly HsmReply[],
  formatPartial: (failures: number, connections: number) => string,
): void {
  const failures = refusalsIn(replies).length
  if (failures === 0) return
  const status = commonRefusal(replies)
  if (status?.code === CONNECTION_LOST.code) throw fatalError(CLI_TEXTS.disconnected)
  if (status && status.code !== STATUS.refusedByFault.code) throw failureFor(status)
  throw new CommandFailedError(formatPartial(failures, replies.length))
}
