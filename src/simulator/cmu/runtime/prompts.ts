import { readUtilityFile, writeUtilityFile } from '../../utility/process.js'
import type { SimulatedCmu } from './program.js'
import type { CmuServer } from './servers.js'
import { ASSUMED_CMU_TEXTS, CMU_TEXTS } from './texts.js'

/** The argument that takes the place of a password, and makes CMU prompt for one. */
const HIDDEN_PASSWORD = '-hpswd'

/**
 * Prints the caution, and returns whether the answer is y. It asks again after anything but y and
 * n, so input that was typed ahead can become the answer.
 */
export async function confirmAfterCaution(program: SimulatedCmu): Promise<boolean> {
  program.print(CMU_TEXTS.caution)
  for (;;) {
    const answer = await program.terminal.ask(CMU_TEXTS.continueQuestion)
    if (answer === 'n') program.print(CMU_TEXTS.canceled)
    if (answer === null || answer === 'y' || answer === 'n') return answer === 'y'
    program.print(CMU_TEXTS.invalidAnswer)
  }
}

/**
 * Runs a command on one server after the other. In global mode, a failure opens a menu: R retries,
 * I skips the server, and A ends the command. Server mode has no menu.
 * @param run returns null for success, and otherwise the text that comes before the menu
 */
export async function runWithMenu(
  program: SimulatedCmu,
  run: (server: CmuServer) => Promise<string | null>,
  { canIgnore = true } = {},
): Promise<void> {
  for (const server of program.targets) {
    for (;;) {
      const failure = await run(server)
      if (failure === null || program.selectedServer) break
      program.printError(failure)
      const choice = await chooseFromMenu(program, canIgnore)
      if (choice === 'I') break
      if (choice !== 'R') return
    }
  }
}

/** Shows the menu until one of its letters is typed. Returns that letter, or null if the input ends. */
async function chooseFromMenu(program: SimulatedCmu, canIgnore: boolean): Promise<string | null> {
  const menu = canIgnore ? CMU_TEXTS.retryIgnoreAbort : CMU_TEXTS.retryAbort
  const letters = canIgnore ? ['R', 'I', 'A'] : ['R', 'A']
  for (;;) {
    const answer = (await program.terminal.ask(menu))?.trim().toUpperCase() ?? null
    if (answer === null || letters.includes(answer)) return answer
    program.print(CMU_TEXTS.invalidChoice)
  }
}

/**
 * Returns a password, which is the argument or, with `-hpswd`, is asked for. Returns null if its
 * length is wrong or the input ends.
 */
export async function readOrAskPassword(
  program: SimulatedCmu,
  argument: string,
  prompt: string,
): Promise<string | null> {
  if (argument !== HIDDEN_PASSWORD) return argument
  const password = await program.terminal.askHidden(prompt)
  if (password === null || (password.length >= 7 && password.length <= 32)) return password
  program.printError(CMU_TEXTS.passwordLength)
  return null
}

/** Reads a password like `readOrAskPassword`, but asks twice, and returns null if the entries differ. */
export async function readNewPassword(
  program: SimulatedCmu,
  argument: string,
  [prompt, repetition]: readonly [string, string],
): Promise<string | null> {
  const password = await readOrAskPassword(program, argument, prompt)
  if (password === null || argument !== HIDDEN_PASSWORD) return password
  if (password === (await program.terminal.askHidden(repetition))) return password
  program.printError(CMU_TEXTS.passwordsDiffer)
  return null
}

/**
 * The file of `-2fa`, with a digest and a signature for each HSM.
 * Source: CMU 3.4.4.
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
    if (signatures.size === digests.length) return signatures
    program.printError(CMU_TEXTS.signatureMissing)
    return null
  } catch (error) {
    program.printError(ASSUMED_CMU_TEXTS.unreadable(signedPath, (error as Error).message))
    return null
  }
}
