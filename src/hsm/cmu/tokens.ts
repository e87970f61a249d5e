// CMU's formats for quorum and MFA: token files, and the replies of `listTokens` and `getMValue`.

import * as z from 'zod'
import { sameName } from '../../core/model/hsm-user.js'
import { sha256 } from '../../core/sha256.js'
import { firstLine } from '../../core/text/format.js'
import type { ApproverSignature, UnsignedToken } from '../api/hsm-client.js'
import { digestSchema, fromBase64, parseTokenFile, toBase64 } from '../common/token-file.js'
import { matchLines } from '../pty/output.js'
import { requireOneWord } from '../pty/safe-input.js'

/**
 * Returns the digest to sign for a quorum token. The file holds a record for each HSM, and is
 * signed as a whole.
 * Source: AWS CloudHSM User Guide, quorum authentication.
 */
export function readCmuQuorumToken(file: Uint8Array): UnsignedToken {
  return { file, digests: [sha256(file)] }
}

/**
 * Returns the content of the file that `approveToken` reads.
 * Source: AWS CloudHSM User Guide, quorum authentication. CMU 3.4.4 accepts it.
 */
export function formatApprovalFile(
  token: string,
  signatures: readonly (Pick<ApproverSignature, 'name'> & { readonly file: string })[],
): string {
  return [
    `Multi Token File Path = ${token};`,
    'Token File Path = ;',
    `Number of Approvals = ${signatures.length};`,
    ...signatures.flatMap(({ name, file }) => [
      'Approver Type = 2;',
      `Approver Name = ${requireOneWord(name)};`,
      `Approval File = ${file};`,
    ]),
    '',
  ].join('\n')
}

/** The file that `loginHSM -2fa` writes. Source: CMU 3.4.4. */
const mfaFileSchema = z.looseObject({
  Data: z.array(z.looseObject({ HsmId: z.string(), Digest: digestSchema })).min(1),
})

/**
 * Parses CMU's MFA file, and returns it with the digest to sign for each HSM.
 * @throws {UnexpectedOutputError}
 */
export function readCmuMfaToken(file: Uint8Array): UnsignedToken {
  return {
    file,
    digests: parseTokenFile(file, mfaFileSchema).Data.map(({ Digest }) => fromBase64(Digest)),
  }
}

/** Returns the content of an MFA file with its signatures, which must be in the digests' order. */
export function signedCmuMfaToken(file: Uint8Array, signatures: readonly Uint8Array[]): string {
  const document = parseTokenFile(file, mfaFileSchema)
  const Data = document.Data.map((entry, index) => ({
    ...entry,
    Signature: toBase64(signatures[index]),
  }))
  return JSON.stringify({ ...document, Data }, null, 2)
}

/**
 * Reads from the reply of `listTokens` how many seconds the admin's token for a service is still
 * valid. Returns the shortest time if there are several tokens, and null if there is none.
 * Source: AWS CloudHSM User Guide, `listTokens`. Among the messages of CMU 3.4.4, the line for an
 * expired token has a space before its colon.
 */
export function parseTokenValidity(text: string, admin: string, service: number): number | null {
  const times = text.split(/\bService:/).flatMap((token) => {
    const user = /\bUser:(.*)/.exec(token)?.[1]?.trim() ?? ''
    const seconds = /Token Validity ?: (\d+) sec/.exec(token)?.[1]
    const isOwn = Number(firstLine(token)) === service && sameName(user, admin)
    return isOwn && seconds ? Number(seconds) : []
  })
  return times.length > 0 ? Math.min(...times) : null
}

/**
 * CMU's numbers for the services that a quorum can guard. Service 3 covers creating, deleting and
 * changing users. AWS doesn't document service 2, but CMU 3.4.4 calls it `CLONING`, so it may apply
 * to `syncUser`.
 */
export const QUORUM_SERVICES = { change: 3, replicate: 2 } as const

/** Matches `…[USER_MGMT] on server 0 : [2]` in global mode, and `…[USER_MGMT]: 2` in server mode. */
const M_VALUE_LINE = /^MValue of service (\d+)\[\w*\](?: on server \d+)? ?: ?\[?(\d+)\]?$/

/**
 * Reads from one server's reply to `getMValue <service>` how many approvals that service needs.
 * Returns null if the reply has no such value.
 * Source: CMU 3.4.4.
 */
export function parseMValue(text: string, service: number): number | null {
  const line = matchLines(text, M_VALUE_LINE).find((match) => Number(match[1]) === service)
  return line === undefined ? null : Number(line[2])
}
