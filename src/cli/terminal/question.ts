import { createInterface } from 'node:readline/promises'
import prompt from '@inquirer/confirm'
import password from '@inquirer/password'
import { LockstepError } from '../../common/errors.js'
import { SIGNALS } from '../interrupts.js'
import { paint, printableOn, widthOf } from './style.js'
import { wrapLine } from './wrap.js'

/** Questions go to stderr, so that stdout stays free for the command's result. */
export const hasTerminal = (): boolean =>
  process.stdin.isTTY === true && process.stderr.isTTY === true

/**
 * Asks yes or no. Without a terminal, the answer is no.
 * @throws {LockstepError} `INTERRUPTED`
 */
export const confirm = async (question: string): Promise<boolean> => {
  if (!hasTerminal()) return false
  if (isDumb()) return /^y/i.test(await ask(`${question} (y/N)`, readLine(false)))
  return ask(question, (config, context) => prompt({ ...config, default: false }, context))
}

/**
 * Asks without showing the answer. It needs a terminal.
 * @throws {LockstepError} `INTERRUPTED`
 */
export const askHidden = async (question: string): Promise<string> => {
  if (isDumb()) return (await ask(question, readLine(true))) || askHidden(question)
  const validate = (answer: string) => answer !== '' || "It can't be empty."
  return ask(question, (config, context) =>
    password({ ...config, toggleMask: false, validate }, context),
  )
}

/** It can't move the cursor, which inquirer needs. */
const isDumb = (): boolean => process.env['TERM'] === 'dumb'

const readLine =
  (isHidden: boolean) =>
  async (
    { message }: { readonly message: string },
    { output, signal }: Context,
  ): Promise<string> => {
    // With `terminal`, readline takes over the echo, and has no output for it.
    const lines = createInterface({ input: process.stdin, terminal: isHidden })
    output.write(`? ${message} `)
    return lines.question('', { signal }).finally(() => {
      lines.close()
      if (isHidden) output.write('\n')
    })
  }

/** The columns that inquirer adds to a question, as in `[input is masked]`. */
const SUFFIX = 20

const plain = (text: string) => text

/** inquirer would break a word at the end of a line, and has its own rules for marks and colors. */
const configOf = (question: string) => ({
  message: question
    .split('\n')
    .flatMap((line) =>
      wrapLine(printableOn(process.stderr, line), widthOf(process.stderr) - SUFFIX),
    )
    .join('\n'),
  theme: {
    prefix: printableOn(process.stderr, paint('heading', '?')),
    style: {
      message: plain,
      answer: plain,
      help: plain,
      error: plain,
      defaultAnswer: (text: string) => `(${text})`,
    },
  },
})

interface Context {
  readonly output: NodeJS.WriteStream
  readonly signal: AbortSignal
}

const SHOW_CURSOR = '\u001b[?25h'

/** Ctrl-C, a closed terminal and the end of input all cancel the question. */
const ask = async <T>(
  question: string,
  prompt: (config: ReturnType<typeof configOf>, context: Context) => Promise<T>,
): Promise<T> => {
  const interruption = new AbortController()
  const interrupt = () => interruption.abort()
  const onKey = (
    _: unknown,
    key: { readonly ctrl?: boolean; readonly name?: string } | undefined,
  ) => {
    if (key?.ctrl === true && (key.name === 'c' || key.name === 'd')) interrupt()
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
  // The program's own listener may print and exit before inquirer has cleaned up.
  const onSignal = () => {
    process.stderr.write(isDumb() ? '\n' : `${SHOW_CURSOR}\n`)
    interrupt()
  }
  for (const signal of SIGNALS) process.prependOnceListener(signal, onSignal)
  process.stdin.on('keypress', onKey).on('end', interrupt).on('error', interrupt)
  try {
    return await prompt(configOf(question), { output: process.stderr, signal: interruption.signal })
  } catch (error) {
    // If the terminal is gone, inquirer fails with various errors.
    if (!interruption.signal.aborted && (error as Error).name !== 'ExitPromptError') throw error
    throw new LockstepError({ code: 'INTERRUPTED', reason: 'at-prompt' })
  } finally {
    for (const signal of SIGNALS) process.off(signal, onSignal)
    process.stdin.off('keypress', onKey).off('end', interrupt).off('error', interrupt)
  }
}
