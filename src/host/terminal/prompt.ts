import { usageError } from '../../common/errors.js'
import { Secret } from '../../common/secret.js'
import { askHidden, hasTerminal } from './question.js'

export interface Prompt {
  /** For errors, for example `--admin-password`. */
  readonly flag: string
  /** For example `new password of CU:app`. */
  readonly what: string
  /** Whether you enter it twice, because nothing else would catch a typo. */
  readonly confirm?: boolean
}

/**
 * Asks one question without showing the answer.
 * @throws {OperatorError} `NO_TERMINAL` (exit 2), `INTERRUPTED` (exit 130)
 */
export type Ask = (question: string, prompt: Prompt) => Promise<string>

const ATTEMPTS = 3

/** @throws {OperatorError} `PASSWORDS_DIFFER` (exit 2), and those of `ask` */
export const fromPrompt = async (prompt: Prompt, ask: Ask): Promise<Secret> => {
  const { flag, what, confirm = false } = prompt
  const question = `${what.charAt(0).toUpperCase()}${what.slice(1)}:`
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    const answer = new Secret(
      await ask(attempt === 1 ? question : `They don't match. ${question}`, prompt),
    )
    if (!confirm || answer.equals(new Secret(await ask('Once more:', prompt)))) return answer
  }
  throw usageError('PASSWORDS_DIFFER', `the two entries of the ${what} didn't match`, [
    `Try again, or read it from a file with ${flag} file:PATH.`,
  ])
}

/** Whether a question would be seen and could be answered. */
export const canAsk = (): boolean => hasTerminal()

export const askOnTerminal: Ask = async (question, { flag, what }) => {
  if (canAsk()) return askHidden(question)
  throw usageError('NO_TERMINAL', `can't ask for the ${what} without a terminal`, [
    `Set ${flag} to env:NAME, file:PATH, command:CMD or secretsmanager:ID.`,
  ])
}
