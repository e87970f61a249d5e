import { formatMinute } from '../../core/text/format.js'
import { sanitizeUntrusted } from '../../core/text/printable.js'
import { requestCodeOf, type SigningRequest } from '../../hsm/approvals/request-files.js'
import type { Block } from '../render/blocks.js'
import { joinText, paint } from '../render/style.js'

/**
 * The most characters of a purpose that are shown. Anyone who can write the approver's folder can
 * write a purpose, so it mustn't fill the screen.
 */
const MAX_PURPOSE_LENGTH = 1000

const EFFECTS = {
  quorum: 'Your signature allows any one change to users, such as a new admin.',
  mfa: 'Your signature allows a login. If you use this key for a quorum too, it may instead allow any one change.',
}

/** Renders what an approver must know before signing a request. */
export function renderSigningRequest(request: SigningRequest): Block[] {
  return [
    '',
    sanitizeUntrusted(request.purpose, MAX_PURPOSE_LENGTH),
    `The HSMs don't enforce that purpose. ${EFFECTS[request.kind]}`,
    joinText(
      [
        'Sign only if the person who started the change sees the code ',
        paint('heading', requestCodeOf(request)),
        `. The request expires at ${formatMinute(request.expiresAt)}.`,
      ],
      '',
    ),
  ]
}
