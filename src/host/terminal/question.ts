import { EXIT, OperatorError } from '../../common/errors.js'
import { printableLines } from './printable.js'
import { wrapLine } from './wrap.js'

/**
 * Asks yes or no. Without a terminal, the answer is no.
 * @throws {OperatorError} `INTERRUPTED`
 */
export const confirm = async (question: string): Promise<boolean> => {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return false
  const { default: prompt } = await import('@inquirer/confirm')
  const message = forQuestion(question)
  return unlessInterrupted('interrupted at the question', (context) => prompt({ message, default: false }, context))
}

/** What the question adds behind its words, in columns: `[input is masked]`, `(y/N)`. */
const BEHIND = 20

/** Wraps a question, because inquirer would break it in the middle of a word. */
export const forQuestion = (question: string): string =>
  printableLines(question)
    .split('\n')
    .flatMap((line) => wrapLine(line, (process.stderr.columns ?? Number.POSITIVE_INFINITY) - BEHIND))
    .join('\n')

/** What a question is asked with: on stderr, so that stdout stays free for the answer of the command. */
interface QuestionContext {
  readonly output: NodeJS.WriteStream
  readonly signal: AbortSignal
}

/**
 * Asks a question. Ctrl-C, a closed terminal and the end of input all cancel it.
 * @param words what is said of it
 * @throws {OperatorError} `INTERRUPTED` (exit 130)
 */
export const unlessInterrupted = async <T>(
  words: string,
  ask: (context: QuestionContext) => Promise<T>,
): Promise<T> => {
  const interruption = new AbortController()
  const interrupt = () => interruption.abort()
  const endOfInput = (_: unknown, key: { readonly ctrl?: boolean; readonly name?: string } | undefined) => {
    if (key?.ctrl === true && key.name === 'd') interrupt()
  }
  const setRawMode = process.stdin.setRawMode.bind(process.stdin)
  process.stdin.setRawMode = (mode) => {
    try {
      return setRawMode(mode)
    } catch {
      // The terminal is gone. There is nothing to restore, and the error would end the program.
      return process.stdin
    }
  }
  const events = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  for (const event of events) process.once(event, interrupt)
  process.stdin.on('keypress', endOfInput).on('end', interrupt).on('error', interrupt)
  try {
    return await ask({ output: process.stderr, signal: interruption.signal })
  } catch (error) {
    // A terminal that is gone makes the question fail in ways of its own.
    if (!interruption.signal.aborted && (error as Error).name !== 'ExitPromptError') throw error
    throw new OperatorError('INTERRUPTED', `${words}; nothing was done`, { exitCode: EXIT.interrupted })
  } finally {
    for (const event of events) process.off(event, interrupt)
    process.stdin.off('keypress', endOfInput).off('end', interrupt).off('error', interrupt)
  }
}
