import { StringDecoder } from 'node:string_decoder'
import pLimit from 'p-limit'
import { hasCode, LockstepError } from '../../common/errors.js'
import { CountdownLine } from '../tasks/countdown.js'
import { printableOn } from '../terminal/style.js'

/** The stderr of families that run side by side. Each line begins with the name of its family. */
export class SharedScreen {
  readonly #oneAtATime = pLimit(1)
  /** The lines that wait until a question is answered. It's null while none is asked. */
  #held: string[] | null = null
  #progress: CountdownLine | null = null

  /** @param stop is aborted by Ctrl-C at a question, which sends no signal */
  constructor(private readonly stop: AbortController) {}

  /** Prints lines that are a family's, or with null the whole command's. They never wrap. */
  print(family: string | null, text: string): void {
    const prefix = family === null ? '' : `${family}: `
    const lines = text.split('\n').map((line) => printableOn(process.stderr, `${prefix}${line}`))
    this.#progress?.clear()
    if (this.#held === null) process.stderr.write(`${lines.join('\n')}\n`)
    else this.#held.push(...lines)
  }

  /** Keeps the line that `read` returns at the end of a terminal, until `work` has ended. */
  showProgress<Result>(read: () => string, work: Promise<Result>): Promise<Result> {
    this.#progress = new CountdownLine(() => (this.#held === null ? read() : null))
    this.#progress.start()
    return work.finally(() => this.#progress?.stop())
  }

  /** Returns a function that takes a program's output in pieces, and prints it in whole lines. */
  outputOf(family: string): (output: Uint8Array) => void {
    const decoder = new StringDecoder()
    let openLine = ''
    return (output) => {
      const lines = decoder.write(output).split(/\r?\n/)
      lines[0] = `${openLine}${lines[0]}`
      openLine = lines.pop() ?? ''
      if (lines.length > 0) this.print(family, lines.join('\n'))
    }
  }

  /** Gives one question the terminal, after all earlier ones. */
  ask<Answer>(family: string | null, question: () => Promise<Answer>): Promise<Answer> {
    return this.#oneAtATime(async () => {
      if (family !== null) {
        // Its run no longer waits for the answer.
        if (this.stop.signal.aborted) throw new LockstepError(AT_PROMPT)
        this.print(null, `For ${family}:`)
      }
      this.#progress?.clear()
      this.#held = []
      try {
        return await question()
      } catch (error) {
        if (hasCode(error, 'INTERRUPTED')) this.stop.abort('SIGINT')
        throw error
      } finally {
        this.release()
      }
    })
  }

  /** Prints the lines that a question has held back. */
  release(): void {
    const lines = this.#held ?? []
    this.#held = null
    if (lines.length > 0) process.stderr.write(`${lines.join('\n')}\n`)
  }
}

const AT_PROMPT = { code: 'INTERRUPTED', reason: 'at-prompt' } as const
