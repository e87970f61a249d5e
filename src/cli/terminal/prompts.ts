// Questions go to stderr, so that stdout stays free for the command's result.

import { createInterface } from 'node:readline/promises'
import { setImmediate } from 'node:timers/promises'
import { catchExpected, LockstepError } from '../../core/errors/errors.js'
import type { AskSecretOptions } from '../../core/io/io.js'
import { NO_GLOBAL_FLAGS } from '../../core/steps/global-flags.js'
import { printable } from '../../core/text/printable.js'
import { Secret } from '../../core/text/secret.js'
import { formatForStream } from '../render/lines.js'
import { canRedraw, widthOf } from '../render/style.js'
import { wrap } from '../render/table.js'

/** Tells whether lockstep can ask questions, which needs a terminal on both stdin and stderr. */
export function hasTerminal(): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true
}

/**
 * Asks a yes-or-no question whose default is no.
 * @throws {LockstepError} `USAGE` without a terminal, `INTERRUPTED` at Ctrl-C
 */
export async function askYesNo(question: string, signal: AbortSignal): Promise<boolean> {
  const message = printable(question)
  requireTerminal(message, 'To go on without the question, add --yes.')
  const { default: confirm } = await import('@inquirer/confirm')
  return runPrompt(signal, async (context) => {
    if (canRedraw(context.output))
      return confirm({ message: wrapQuestion(message), default: false }, context)
    return /^y/i.test(await readLine(`${message} (y/N)`, context, { isHidden: false }))
  })
}

/**
 * Asks for a secret without showing what is typed. It asks again until the answer passes
 * `validate`, or without `validate` until it isn't empty. With `twice`, the answer must be typed a
 * second time.
 * @throws {LockstepError} `USAGE` without a terminal, `INTERRUPTED` at Ctrl-C
 */
export async function askSecret(
  question: string,
  { twice, validate }: AskSecretOptions,
  signal: AbortSignal,
): Promise<Secret> {
  requireTerminal(
    question,
    'In a job, use env:NAME, file:PATH, command:CMD or secretsmanager:NAME.',
  )
  while (true) {
    const answer = await askHidden(printable(question), signal)
    if (answer === '' && validate === undefined) continue
    const rejection = await catchExpected(Promise.resolve(new Secret(answer)).then(validate))
    if (rejection instanceof LockstepError) {
      process.stderr.write(
        formatForStream(
          process.stderr,
          [`Try again: ${rejection.text.headline}.`],
          NO_GLOBAL_FLAGS,
        ),
      )
      continue
    }
    if (!twice || answer === (await askHidden('Type it again:', signal))) return new Secret(answer)
    process.stderr.write("They don't match.\n")
  }
}

async function askHidden(message: string, signal: AbortSignal): Promise<string> {
  const { default: password } = await import('@inquirer/password')
  return runPrompt(signal, (context) => {
    if (canRedraw(context.output))
      return password(
        { message: wrapQuestion(message), toggleMask: false, theme: { style: { maskedText: '' } } },
        context,
      )
    return readLine(message, context, { isHidden: true })
  })
}

/**
 * Wraps a question between its words, since inquirer would break it within one. It leaves room for
 * the "? " and " (y/N) " that inquirer adds.
 */
function wrapQuestion(question: string): string {
  return wrap(question, widthOf(process.stderr) - '?  (y/N) '.length).join('\n  ')
}

function requireTerminal(question: string, remedy: string): void {
  if (hasTerminal()) return
  throw new LockstepError('USAGE', `no terminal to ask "${question}"`, remedy)
}

interface PromptContext {
  readonly output: NodeJS.WriteStream
  readonly signal: AbortSignal
}

/** Runs a prompt. A signal, Ctrl-C, Ctrl-D or a closed terminal ends it with `INTERRUPTED`. */
async function runPrompt<T>(
  signal: AbortSignal,
  prompt: (context: PromptContext) => Promise<T>,
): Promise<T> {
  // During a prompt, Ctrl-C arrives as a key instead of a signal. Emit SIGINT ourselves, so that
  // the rest of the run stops too.
  function interrupt(): void {
    if (!signal.aborted) process.emit('SIGINT', 'SIGINT')
  }
  function onKey(key: string | undefined): void {
    if (key === '\x03' || key === '\x04') interrupt()
  }
  process.stdin.on('keypress', onKey).on('end', interrupt).on('error', interrupt)
  try {
    await discardTypeahead()
    signal.throwIfAborted()
    return await prompt({ output: process.stderr, signal })
  } catch (cause) {
    throw new LockstepError('INTERRUPTED', 'interrupted at a question', null, cause)
  } finally {
    process.stdin.off('keypress', onKey).off('end', interrupt).off('error', interrupt)
  }
}

/**
 * Throws away what was typed before the question, such as a second command that was pasted along
 * with this one. It would otherwise confirm a plan, or be tried as a password.
 */
async function discardTypeahead(): Promise<void> {
  // Node has no tcflush, so we read the input. Only raw mode hands over a line that isn't finished.
  process.stdin.setRawMode(true).resume()
  let bytesBefore: number
  do {
    bytesBefore = process.stdin.bytesRead
    // The event loop is certain to poll for input only between the first of these and the second.
    await setImmediate()
    await setImmediate()
  } while (process.stdin.bytesRead > bytesBefore)
  process.stdin.pause().setRawMode(false)
}

/** Asks on a terminal that inquirer can't draw on. */
function readLine(
  message: string,
  { output, signal }: PromptContext,
  { isHidden }: { isHidden: boolean },
): Promise<string> {
  // With `terminal`, readline does the echoing itself. It's given no output stream, so what is
  // typed stays hidden.
  const lines = createInterface({ input: process.stdin, terminal: isHidden })
  output.write(`? ${message} `)
  return lines.question('', { signal }).finally(() => {
    lines.close()
    if (isHidden || signal.aborted) output.write('\n')
  })
}
