import { type OperatorError, refusal } from '../domain/errors.js'
import { sameName } from '../domain/hsm-user.js'
import type { Operator } from '../domain/operator.js'
import type { Packet } from '../domain/signing/packet.js'
import { type NamedKey, signatureFault } from '../domain/signing/signature.js'
import type { SigningKey } from '../domain/signing/signing-key.js'
import { toldOf } from '../domain/signing/what-to-do.js'

/** Who signs, and what is asked first. */
export interface SigningHere {
  readonly name: string
  readonly key: SigningKey
  readonly operator: Operator
}

/**
 * Makes sure that somebody may sign a packet now: before a key is opened, and a passphrase asked for.
 * @returns the name as the packet spells it
 * @throws {OperatorError} `NOT_ASKED`, `PACKET_EXPIRED` (exit 3)
 */
export const nameOfAsked = (packet: Packet, as: string, now: Date): string => {
  const name = packet.approvers.find((one) => sameName(one, as))
  if (name === undefined) {
    throw refusal('NOT_ASKED', `${as} is not asked to sign this packet: ${packet.approvers.join(', ')} may`, [
      `the operator says who may: --approver ${as}=SIGNER --approver-key ${as}=FILE`,
    ])
  }
  if (Date.parse(packet.expiresAt) > now.getTime()) return name
  throw refusal('PACKET_EXPIRED', `the packet was good until ${packet.expiresAt}, and no signature helps it any more`, [
    'where the operator still waits, a new packet lies beside it, with a higher number',
  ])
}

/**
 * Has somebody sign a packet, who says yes to it.
 * @returns a signature for each digest
 * @throws {OperatorError} `DECLINED`, `SIGNATURE_WRONG`, `SIGNER_FAILED` (exit 3)
 */
export const signPacket = async (
  packet: Packet,
  { name, key, operator }: SigningHere,
): Promise<readonly Uint8Array[]> => {
  if (!(await operator.confirm(`Sign it as ${name}?`))) {
    throw refusal('DECLINED', 'declined; nothing was signed', ['add --yes to answer the question beforehand'])
  }
  const digests = packet.digests.map(({ sha256 }) => Buffer.from(sha256, 'hex'))
  const signatures = await key.sign(digests, toldOf(packet))
  const { publicKey } = key
  if (publicKey === null) return signatures
  const owner: NamedKey = { name, publicKey }
  for (const [at, digest] of digests.entries()) {
    const fault = signatureFault(owner, digest, signatures[at] ?? new Uint8Array(), { keys: [], digests: [] })
    if (fault !== null) throw wrong(fault)
  }
  return signatures
}

const wrong = (fault: string): OperatorError =>
  refusal('SIGNATURE_WRONG', `what was signed ${fault}; nothing was written`, [
    'compare --key with the public key that was given to the operator',
  ])
