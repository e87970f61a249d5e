import { formatDuration, formatTime } from '../../common/text.js'
import { formatWhere } from '../../hsm/target.js'
import type { RotationEvent } from '../../rotation/journal/events.js'

/** Why a run waits. */
export const WAITS = {
  confirmation: 'not confirmed yet, an earlier command may still arrive',
  'bake-time': 'bake time',
  drain: 'an application is still logged in',
  replica: "a Region doesn't have the password yet",
}

/** What follows the wait for a confirmation. */
export const AFTER_CONFIRMATION_WAIT =
  'Then lockstep sets and verifies the password again. Ctrl-C pauses.\nAn --after-change runs only after that.'

/** What happens after a run has printed its result, if it has to wait. */
export const awaitingRemoval = (until: string): string =>
  [
    `The work is done. Only the record stays in the store until ${formatTime(until)},`,
    'because an earlier command may still arrive. You can press Ctrl-C: any later',
    'command that writes to the store removes it. A repair waits until then.',
  ].join('\n')

/** A wait as a log has it. The times are UTC, ISO 8601. */
export const formatWait = (at: string, until: string, reason: string): string =>
  `Waiting ${formatDuration(Date.parse(until) - Date.parse(at))} (until ${formatTime(until)}): ${reason}`

/** The line for a wait, a hook or a signature; null for other events. */
export const noticeOf = (at: string, event: RotationEvent): string | null => {
  switch (event.type) {
    case 'wait': {
      const waiting = formatWait(at, event.until, WAITS[event.reason])
      return event.reason === 'confirmation' ? `${waiting}\n${AFTER_CONFIRMATION_WAIT}` : waiting
    }
    case 'copy':
      return copyWarning(event)
    case 'hook':
      return event.error === null ? `--${event.hook} succeeded` : `--${event.hook} failed`
    case 'signing-requested':
      if (event.folders.length === 0) return null
      return [
        `Signing request ${event.request}: ${describeRequest(event)}`,
        ...event.folders.map((folder) => `  Folder  ${folder}`),
        `  Code    ${event.code} (send it to the signers separately)`,
      ].join('\n')
    case 'signed':
      return `${event.by} signed request ${event.request}`
    case 'signature-rejected':
      return `No valid signature from ${event.by} for request ${event.request}: ${event.detail}`
    default:
      return null
  }
}

const copyWarning = (event: Extract<RotationEvent, { type: 'copy' }>): string | null => {
  const { user, region, label, hasPassword, hasFailed } = event
  if (hasFailed && (label === 'stored' || !hasPassword))
    return `Warning: replication of the secret of ${user} to ${region} has failed`
  if (hasPassword) return null
  return `Warning: the secret of ${user} in ${region} didn't return the password`
}

const OPERATIONS = {
  login: 'the login of',
  'set-password': 'changing',
  'create-user': 'creating',
  replicate: 'replicating',
}

/** Who must approve what, and by when. */
export const describeRequest = (
  request: Extract<RotationEvent, { type: 'signing-requested' }>,
): string => {
  const { needed, signers, operation, user, where, expiresAt } = request
  const signerList = `${needed < signers.length ? `${needed} of ` : ''}${signers.join(', ')}`
  return `${signerList} must approve ${OPERATIONS[operation]} ${user} on ${formatWhere(where)} by ${formatTime(expiresAt)}`
}
