import { usageError } from '../../common/errors.js'
import { Secret } from '../../common/secret.js'
import type { SecretUse } from '../../secrets/secret-form.js'
import { isDrawing } from './live-list.js'
import { printable } from './printable.js'
import { forQuestion, unlessInterrupted } from './question.js'

/**
 * Asks one question without showing the answer.
 * @throws {OperatorError} `NO_TERMINAL` (exit 2), `INTERRUPTED` (exit 130)
 */
export type Ask = (question: string, use: SecretUse) => Promise<string>

const TRIES = 3

/**
 * Asks on the terminal, twice where the use wants that.
 * @throws {OperatorError} `NO_TERMINAL`, `PASSWORDS_DIFFER` (exit 2), `INTERRUPTED` (exit 130)
 */
export const fromPrompt = async (use: SecretUse, ask: Ask): Promise<Secret> => {
  for (let attempt = 1; attempt <= TRIES; attempt += 1) {
    const question = attempt === 1 ? use.what : `${use.what}, the two answers differed`
    const first = new Secret(await ask(`${capitalized(question)}:`, use))
    if (use.confirm !== true || first.equals(new Secret(await ask('Once more:', use)))) return first
  }
  throw usageError('PASSWORDS_DIFFER', `the two answers for the ${use.what} differed ${TRIES} times`, [
    `${use.flag} file:PATH`,
  ])
}

/** Whether a question would be seen and could be answered. */
export const canAsk = (): boolean => process.stdin.isTTY === true && process.stderr.isTTY === true && !isDrawing()

/** Asks on stderr, so that stdout stays free for the answer of the command. */
export const askOnTerminal: Ask = async (question, use) => {
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    throw usageError('NO_TERMINAL', `${use.flag} asks for the ${use.what} on a terminal, and there is none`, [
      `${use.flag} env:NAME`,
      `${use.flag} file:PATH`,
    ])
  }
  if (isDrawing()) {
    throw usageError('NO_TERMINAL', `${use.flag} cannot ask for the ${use.what} while a rotation is drawn there`, [
      `${use.flag} command:CMD`,
    ])
  }
  const { default: password } = await import('@inquirer/password')
  const message = forQuestion(printable(question))
  return unlessInterrupted(`interrupted at the question for the ${use.what}`, (context) =>
    password({ message, toggleMask: false, validate: (answer) => answer !== '' || 'it is empty' }, context),
  )
}

const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
