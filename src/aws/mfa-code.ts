import { EXIT, OperatorError } from '../common/errors.js'
import { askOnTerminal, fromPrompt } from '../host/terminal/prompt.js'
import { NoAccess } from './no-access.js'

const SIGN_IN_FIRST =
  'eval "$(aws configure export-credentials --profile NAME --format env)"   then run without the profile'

/** Two profiles may need a code at the same time, and a terminal takes one question at a time. */
let asked: Promise<unknown> = Promise.resolve()

/**
 * Prompts for the code of an AWS MFA device.
 * @param device the profile's `mfa_serial`
 * @throws {NoAccess} there is no terminal, or the answer is not a code
 * @throws {OperatorError} `INTERRUPTED` at the prompt
 */
export const mfaCode = (device: string): Promise<string> => {
  const answer = asked.then(() => promptForCode(device))
  asked = answer.catch(() => undefined)
  return answer
}

const promptForCode = async (device: string): Promise<string> => {
  const what = `MFA code of ${device}`
  const answer = await fromPrompt({ flag: 'mfa_serial', what }, askOnTerminal).catch((error: unknown) => {
    if (!(error instanceof OperatorError) || error.exitCode === EXIT.interrupted) throw error
    throw new NoAccess(`can't read the ${what} from a terminal`, [SIGN_IN_FIRST])
  })
  const code = answer.reveal().trim()
  // AWS repeats a malformed code in its error, and it may be a password typed at the wrong prompt.
  if (!/^\d{6}$/.test(code)) throw new NoAccess(`the ${what} must have six digits`, [])
  return code
}
