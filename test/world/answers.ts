// What the drivers make of the replies of a target's HSMs, once a utility has put them into words.

import { groupBy } from '../../src/core/collections.js'
import type { HsmUser } from '../../src/core/model/hsm-user.js'
import type { RefusalReason, TokenKey, UtilityResult } from '../../src/hsm/api/hsm-client.js'
import { commonRefusal, refusalsIn } from '../../src/simulator/cloudhsm-cli/replies.js'
import type { ListedUser } from '../../src/simulator/hsm/protocol.js'
import { type HsmReply, type HsmStatus, STATUS } from '../../src/simulator/hsm/status.js'
import type { ListedKey } from '../../src/simulator/hsm/token-key.js'
import type { Switches } from '../../src/simulator/switches.js'
import { errorText } from '../../src/simulator/utility/error-text.js'

const REASONS = new Map<HsmStatus, RefusalReason>([
  [STATUS.loggedInElsewhere, 'user-logged-in'],
  [STATUS.quorumRequired, 'quorum'],
  [STATUS.busy, 'busy'],
])

/** Any failed login is a refusal, unless the HSMs are busy. */
export function loginAnswer(replies: readonly HsmReply[], switches: Switches): UtilityResult {
  const [status] = refusalsIn(replies)
  const isHidden = switches.cliLoginRefusedByOne === 'success' && replies.some(({ ok }) => ok)
  if (status === undefined || isHidden) return { kind: 'done' }
  const reason = status === STATUS.busy ? 'busy' : 'login-refused'
  return { kind: 'refused', reason, text: errorText(switches, status.text) }
}

/** A failed write has a reason only if the utility shows one, and in known words. */
export function writeAnswer(replies: readonly HsmReply[], switches: Switches): UtilityResult {
  // Creating a user succeeds if it completes one that only some HSMs had.
  const anySucceeded = replies.some(({ ok }) => ok)
  const status = refusalsIn(replies).find((one) => !(anySucceeded && one === STATUS.nameTaken))
  if (status === undefined) return { kind: 'done' }
  const isShown = commonRefusal(replies) || switches.cliPartialFailure === 'one-refusal'
  const reason = isShown && switches.errorTexts === 'known' ? REASONS.get(status) : undefined
  const { text } = status
  return reason === undefined ? { kind: 'failed', text } : { kind: 'refused', reason, text }
}

/** CMU shows IDs and failed logins. CloudHSM CLI shows locks, and what differs between the HSMs. */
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
        attributes['label'],
        attributes['check-value'],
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
