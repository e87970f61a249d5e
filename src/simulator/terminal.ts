import type { ReadStream } from 'node:tty'
import type { Host } from './host.js'

/** Exit code of a program that is interrupted: none is documented. */
const INTERRUPTED = 130
const INTERRUPT = '\u0003'
const END_OF_INPUT = '\u0004'
const ERASE = ['\u007f', '\b']
const KILL_LINE = '\u0015'

/**
 * Where the operator types and reads: a terminal, whose echo this class does itself so that passwords can go without,
 * or pipes, which echo nothing. Input typed ahead waits for its turn.
 */
export class Terminal {
  readonly #host: Host
  readonly #input: ReadStream
  readonly #lines: string[] = []
  #partial = ''
  #ended = false
  #hidden = false
  readonly #withNoise: (text: string) => string
  #wake: (() => void) | null = null

  /**
   * @param withNoise what else is printed with a text
   * @param input standard input, or the controlling terminal beside it
   */
  constructor(host: Host, withNoise = (text: string): string => text, input = host.stdin) {
    this.#host = host
    this.#input = input
    this.#withNoise = withNoise
    if (this.#input.isTTY) this.#input.setRawMode(true)
    this.#input.setEncoding('utf8')
    this.#input.on('data', (chunk: string) => (this.#input.isTTY ? this.#typed(chunk) : this.#piped(chunk)))
    this.#input.on('end', () => this.#end())
    // A terminal that is closed from the other side reads as an error.
    this.#input.on('error', () => this.#end())
    // The reader has gone.
    host.stdout.on('error', () => host.exit(1))
  }

  print(text: string): void {
    this.#host.stdout.write(this.#withNoise(text))
  }

  /** Says on standard error what is wrong with what was typed. */
  complain(text: string): void {
    this.#host.stderr.write(text)
  }

  /** Shows `prompt` and waits for a line. @returns null when there is no more input */
  async ask(prompt: string): Promise<string | null> {
    this.print(prompt)
    return this.#nextLine()
  }

  /**
   * The same without echo; ends the prompt's line itself.
   * @param show where the prompt goes, when not to standard output
   */
  async askHidden(prompt: string, show = (text: string): void => this.print(text)): Promise<string | null> {
    // Before the prompt: an immediate answer must not be echoed.
    this.#hidden = true
    show(prompt)
    const line = await this.#nextLine()
    this.#hidden = false
    show('\n')
    return line
  }

  /** Ends the program once everything printed has been handed over. */
  exit(code: number): void {
    this.#host.stdout.write('', () => this.#host.exit(code))
  }

  async #nextLine(): Promise<string | null> {
    while (this.#lines.length === 0 && !this.#ended) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    return this.#lines.shift() ?? null
  }

  #typed(chunk: string): void {
    for (const character of chunk) {
      if (character === INTERRUPT) this.exit(INTERRUPTED)
      else if (character === END_OF_INPUT) {
        if (this.#partial === '') this.#end()
      } else if (ERASE.includes(character)) {
        if (this.#partial !== '') this.#echo('\b \b')
        this.#partial = this.#partial.slice(0, -1)
      } else if (character === KILL_LINE) {
        this.#echo('\b \b'.repeat(this.#partial.length))
        this.#partial = ''
      } else if (character === '\r' || character === '\n') {
        this.#echo('\n')
        this.#finishLine()
      } else {
        this.#partial += character
        this.#echo(character)
      }
    }
  }

  #piped(chunk: string): void {
    const parts = (this.#partial + chunk).split('\n')
    this.#partial = parts.pop() ?? ''
    for (const part of parts) this.#lines.push(part.replace(/\r$/, ''))
    this.#notify()
  }

  #finishLine(): void {
    this.#lines.push(this.#partial)
    this.#partial = ''
    this.#notify()
  }

  #echo(text: string): void {
    if (!this.#hidden) this.print(text)
  }

  #end(): void {
    if (this.#partial !== '') this.#finishLine()
    this.#ended = true
    this.#notify()
  }

  #notify(): void {
    const wake = this.#wake
    this.#wake = null
    wake?.()
  }
}
