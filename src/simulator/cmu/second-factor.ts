import { ASSUMED } from './assumed-texts.js'
import type { Server } from './server.js'
import type { UtilitySession } from './session.js'
import { authenticationData, ENTER_FILENAME } from './texts.js'

/** The content of the file once it's signed. Source: AWS CloudHSM User Guide, `reference-2fa`. */
export interface SignedFactor {
  /** PEM; only where one is registered. */
  readonly publicKey: string
  /** By server, base64. */
  readonly signatures: ReadonlyMap<Server, string>
}

/** The path behind `-2fa` among the arguments of a command; null where it is not there. */
export const factorPath = (args: readonly string[]): string | null => {
  const at = args.indexOf('-2fa')
  return at < 0 ? null : (args[at + 1] ?? '')
}

/**
 * Has a second factor signed: a digest for each server is written into the file, and read again after Enter is pressed.
 * @returns null where that cannot be done
 */
export const signedFactor = async (session: UtilitySession, path: string): Promise<SignedFactor | null> => {
  const digests = new Map<Server, string>()
  for (const server of session.targets) {
    const reply = await server.ask<{ digest: string }>({ op: 'challenge' })
    if (reply.ok) digests.set(server, reply.digest)
  }
  const data = [...digests].map(([server, digest]) => ({
    HsmId: server.line?.hello.hsmId ?? '',
    Digest: digest,
    Signature: '',
  }))
  session.files.write(path, JSON.stringify({ Version: '1.0', PublicKey: '', Data: data }, null, 2))
  session.print(authenticationData(path))
  const typed = await session.terminal.ask(ENTER_FILENAME)
  if (typed === null) return null
  try {
    const { PublicKey = '', Data = [] } = JSON.parse(session.files.read(typed.trim() || path).toString('utf8')) as {
      readonly PublicKey?: string
      readonly Data?: readonly { readonly Digest: string; readonly Signature: string }[]
    }
    const signatures = [...digests].map(
      ([server, digest]) => [server, Data.find(({ Digest }) => Digest === digest)?.Signature ?? ''] as const,
    )
    return { publicKey: PublicKey, signatures: new Map(signatures) }
  } catch (error) {
    session.print(ASSUMED.approvalUnreadable(typed.trim() || path, (error as Error).message))
    return null
  }
}
