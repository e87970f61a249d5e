// Turns the replies of a target's HSMs into the result that a real driver would return. It stands
// in for both the utility, which prints the replies, and the driver, which parses that output.

import { groupBy } from '../../src/core/collections.js'
import type { HsmUser } from '../../src/core/model/hsm-user.js'
import type { RefusalReason, TokenKey, UtilityResult } from '../../src/hsm/api/hsm-client.js'
import { commonRefusal, refusalsIn } from '../../src/simulator/cloudhsm-cli/runtime/replies.js'
import type { Switches } from '../../src/simulator/core/switches.js'
import type { ListedKey } from '../../src/simulator/hsm/key.js'
import type { ListedUser } from '../../src/simulator/hsm/protocol.js'
import { type HsmReply, type HsmStatus, STATUS } from '../../src/simulator/hsm/status.js'
import { errorText } from '../../src/simulator/utility/error-text.js'

const REASONS = new Map<HsmStatus, RefusalReason>([
  [STATUS.loggedInElsewhere, 'user-logged-in'],
  [STATUS.quorumRequired, 'quorum'],
  [STATUS.busy, 'busy'],
])

/** Returns the result of a login. Any failure counts as `login-refused`, unless the HSM is busy. */
export function loginAnswer(replies: readonly HsmReply[], switches: Switches): UtilityResult {
  const [status] = refusalsIn(replies)
  const isHidden = switches.cliLoginRefusedByOne === 'success' && replies.some(({ ok }) => ok)
  if (status === undefined || isHidden) return { kind: 'done' }
  const reason = status === STATUS.busy ? 'busy' : 'login-refused'
  return { kind: 'refused', reason, text: errorText(switches, status.text) }
}

/**
 * Returns the result of a write. A failure has a reason only if the utility would print one, in
 * words that the driver knows.
 */
export function writeAnswer(replies: readonly HsmReply[], switches: Switches): UtilityResult {
  // Creating a user succeeds if it completes one that only some HSMs had.
  const anySucceeded = replies.some(({ ok }) => ok)
  const status = refusalsIn(replies).find(
    (refusal) => !(anySucceeded && refusal === STATUS.nameTaken),
  )
  if (status === undefined) return { kind: 'done' }
  const isShown = commonRefusal(replies) || switches.cliPartialFailure === 'one-refusal'
  const text = errorText(switches, status.text)
  if (switches.errorTexts === 'nonsense') return { kind: 'failed', text }
  if (!isShown && anySucceeded) return { kind: 'failed', text, isPartial: true }
  const reason = isShown ? REASONS.get(status) : undefined
  return reason === undefined ? { kind: 'failed', text } : { kind: 'refused', reason, text }
}

/**
 * Merges the user lists of several HSMs into one entry for each user, with only the fields that the
 * utility prints. CMU shows IDs and failed logins. CloudHSM CLI shows locks, and what differs
 * between the HSMs.
 */
export function mergeUserListings(
  lists: readonly (readonly ListedUser[])[],
  isCmu: boolean,
): HsmUser[] {
  return [...groupBy(lists.flat(), ({ name }) => name).values()].map((copies) => {
    const [{ id, type, name, mofnPubKey, mfa, failures, locked }] = copies
    const inconsistent = []
    if (copies.some((copy) => copy.locked !== locked)) inconsistent.push('locked')
    if (copies.length < lists.length) inconsistent.push('cluster-coverage')
    const shown = isCmu
      ? { userId: id, loginFailureCount: failures, locked: null }
      : { userId: null, loginFailureCount: null, locked: copies.some((copy) => copy.locked) }
    return { type, name, mofnPubKey, mfa, inconsistent, ...shown }
  })
}

/** Returns one entry for each key that any of the HSMs lists. */
export function mergeKeyListings(lists: readonly (readonly ListedKey[])[]): TokenKey[] {
  return [...groupBy(lists.flat(), ({ reference }) => reference).values()].map((copies) => {
    const [{ reference, owner, attributes }] = copies
    const names = copies.flatMap((key) => (key.owner ? [key.owner, ...key.sharedWith] : []))
    const signing = copies.filter((key) => key.attributes['sign']).length
    return {
      reference,
      label: String(attributes['label']),
      keyClass: String(attributes['class']),
      owner,
      identity: JSON.stringify([
        attributes['class'],
        attributes['key-type'],
        String(attributes['check-value']).replace(/^0x/, ''),
        attributes['label'],
        String(attributes['id']).replace(/^0x/, ''),
      ]),
      checkValue: String(attributes['check-value']) || null,
      uses: signing === copies.length ? ['sign'] : [],
      inconsistent: signing > 0 && signing < copies.length ? ['sign'] : [],
      isOnEveryHsm: copies.length === lists.length,
      users: [...groupBy(names, String)].map(([name, { length }]) => {
        return { name, isEverywhere: length === lists.length }
      }),
    }
  })
}
