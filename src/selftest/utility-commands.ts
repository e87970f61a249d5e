// What only the selftest does with AWS's utilities. The drivers have no methods for it, so that no
// other command of lockstep can delete a user or a key.

import { catchExpected, LockstepError, Message, Quotation } from '../core/errors/errors.js'
import type { HsmUserRef } from '../core/model/hsm-user.js'
import { nonBlankLines } from '../core/text/format.js'
import type { HsmSession } from '../hsm/api/hsm-client.js'
import type { Target } from '../hsm/api/target.js'
import { runQuery } from '../hsm/cloudhsm-cli/commands.js'
import type { CliAnswer } from '../hsm/cloudhsm-cli/json-answer.js'
import { toCliUser } from '../hsm/cloudhsm-cli/list-users.js'
import type { CliSession } from '../hsm/cloudhsm-cli/session.js'
import { CmuSession } from '../hsm/cmu/session.js'
import { parseMValue, QUORUM_SERVICES } from '../hsm/cmu/tokens.js'
import { TestFailure } from './assumption.js'

/**
 * Runs a command of CloudHSM CLI that prepares a test or cleans up, and returns its answer's data.
 * @throws {LockstepError} `UTILITY_FAILED`. That fails no test, since lockstep doesn't need the
 * command in production.
 */
export async function runCli(
  session: HsmSession,
  target: Target,
  command: string,
): Promise<unknown> {
  const answer = await askCli(session, target, command)
  if (answer.succeeded) return answer.data
  throw new LockstepError(
    'UTILITY_FAILED',
    new Message(`"${command}" failed`, new Quotation(answer.text)),
  )
}

/**
 * Sends the command that deletes a user, in a session with only this target. It returns what the
 * utility has said about a failure. Only a listing shows whether the user is gone.
 */
export async function sendDeleteUser(
  admin: HsmSession,
  target: Target,
  user: HsmUserRef,
): Promise<string[]> {
  if (!(admin instanceof CmuSession)) {
    const command = `user delete --username ${user.name} --role ${toCliUser(user).role}`
    const answer = await askCli(admin, target, command)
    return answer.succeeded ? [] : [answer.text]
  }
  const { dialog, servers } = admin
  return dialog.runExclusive([target], async () => {
    const line = `deleteUser ${user.type} ${user.name}`
    const reply = await dialog.typeLine({ line }, ['global', 'menu'])
    const text = await servers.endCommand(reply)
    return reply.prompt === 'menu' ? nonBlankLines(text) : []
  })
}

/**
 * Reads a target's quorums, and fails the test if an HSM refuses CMU's `getMValue`. lockstep's other
 * commands take such a refusal for "no quorum", so they wouldn't notice it.
 * @throws {TestFailure | HsmFailure}
 */
export async function assertQuorumIsReadable(session: HsmSession, target: Target): Promise<void> {
  if (!(session instanceof CmuSession)) {
    await session.readQuorum(target)
    return
  }
  const { dialog, servers } = session
  for (const service of Object.values(QUORUM_SERVICES)) {
    const command = `getMValue ${service}`
    const text = await dialog.read([target], () => servers.query(command, target))
    if (parseMValue(text, service) !== null) continue
    // If the HSM is lost, this throws, and the question stays open.
    await session.ping(target)
    const quotations = nonBlankLines(text).map((line) => new Quotation(line))
    throw new TestFailure('UTILITY_FAILED', new Message(`"${command}" failed`, ...quotations))
  }
}

/** Kills a session's utility with SIGKILL, so that it can't log out. */
export function killUtility(session: HsmSession): Promise<void> {
  return (session as CliSession | CmuSession).dialog.driver.close(null, 0)
}

async function askCli(session: HsmSession, target: Target, command: string): Promise<CliAnswer> {
  const { dialog } = session as CliSession
  const answer = await catchExpected(
    dialog.runExclusive([target], () => runQuery(dialog, target, command)),
  )
  // As an `HsmFailure`, an answer that lockstep doesn't understand would fail the test.
  if (answer instanceof LockstepError) throw new LockstepError(answer.code, answer.text)
  return answer
}
