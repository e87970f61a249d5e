import { readUtilityFile, writeUtilityFile } from '../../utility/process.js'
import type { SimulatedCmu } from './program.js'
import type { CmuServer } from './servers.js'
import { ASSUMED_CMU_TEXTS, CMU_TEXTS, formatCaution } from './texts.js'

/** The argument that takes the place of a password, and makes CMU prompt for one. */
export const HIDDEN_PASSWORD = '-hpswd'

/**
 * Prints the caution, and returns whether the answer is y. It asks again after anything but y and
 * n, so input that was typed ahead can become the answer.
 */
export async function confirmAfterCaution(program: SimulatedCmu): Promise<boolean> {
  program.print(formatCaution(program.settings))
  for (;;) {
    const answer = await program.terminal.ask(CMU_TEXTS.continueQuestion)
    if (answer === null || answer === 'y' || answer === 'n') return answer === 'y'
    program.print(CMU_TEXTS.invalidAnswer)
  }
}

/**
 * Shows a menu until one of its letters is typed.
 * @returns that letter, or null if the input ends
 */
export async function chooseFromMenu(
  { terminal }: SimulatedCmu,
  menu: string,
  letters: string,
): Promise<string | null> {
  for (;;) {
    const answer = (await terminal.ask(menu))?.trim().toUpperCase() ?? null
    if (answer === null || [...letters].includes(answer)) return answer
  }
}

/**
 * Returns the new password, which is the argument or, with `-hpswd`, is asked for twice. Returns
 * null if the two entries differ or the input ends.
 */
export async function readNewPassword(
  program: SimulatedCmu,
  argument: string,
): Promise<string | null> {
  if (argument !== HIDDEN_PASSWORD) return argument
  const first = await program.terminal.askHidden(CMU_TEXTS.enterNewPassword)
  const second = await program.terminal.askHidden(CMU_TEXTS.reenterNewPassword)
  if (first !== null && first === second) return first
  program.printError(ASSUMED_CMU_TEXTS.passwordsDiffer)
  return null
}

/**
 * The file of `-2fa`, with a digest and a signature for each HSM.
 * Source: AWS CloudHSM User Guide, `reference-2fa`.
 */
interface MfaFile {
  readonly Data?: readonly { readonly Digest: string; readonly Signature: string }[]
}

/**
 * Handles `-2fa PATH`: writes a digest for each server, asks for the signed file, and reads it.
 * @returns the signatures in base64, which are none without `-2fa`, or null if it fails
 */
export async function askMfa(
  program: SimulatedCmu,
  args: readonly string[],
): Promise<ReadonlyMap<CmuServer, string> | null> {
  const signatures = new Map<CmuServer, string>()
  if (!args.includes('-2fa')) return signatures
  const path = args[args.indexOf('-2fa') + 1] ?? ''
  const digests: [CmuServer, string][] = []
  for (const server of program.targets) {
    const reply = await server.send<{ digest: string }>({ op: 'challenge' })
    if (reply.ok) digests.push([server, reply.digest])
  }
  const unsigned = digests.map(([{ hsmId }, digest]) => ({
    HsmId: hsmId,
    Digest: digest,
    Signature: '',
  }))
  writeUtilityFile(
    program.proc,
    path,
    JSON.stringify({ Version: '1.0', PublicKey: '', Data: unsigned }, null, 2),
  )
  program.print(CMU_TEXTS.authenticationData(path))
  const answer = await program.terminal.ask(CMU_TEXTS.enterFilename)
  if (answer === null) return null
  const signedPath = answer.trim() || path
  try {
    const { Data = [] }: MfaFile = JSON.parse(readUtilityFile(program.proc, signedPath).toString())
    for (const [server, digest] of digests) {
      const signature = Data.find(({ Digest }) => Digest === digest)?.Signature
      if (signature) signatures.set(server, signature)
    }
    return signatures
  } catch (error) {
    program.printError(ASSUMED_CMU_TEXTS.unreadable(signedPath, (error as Error).message))
    return null
  }
}
