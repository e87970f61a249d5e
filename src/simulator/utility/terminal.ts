import type { ReadStream } from 'node:tty'
import { flushAndExit, type UtilityProcess } from './process.js'

/** The exit code after Ctrl-C. It's assumed, since AWS documents none. */
const INTERRUPTED = 130
const CTRL_C = '\u0003'
const CTRL_D = '\u0004'
const CTRL_U = '\u0015'
const DELETE = '\u007f'
const CSI = '\u001b['
const CURSOR_REPORT = new RegExp(`${CSI.replace('[', '\\[')}\\d+;\\d+R`)
const CURSOR_WAIT_MS = 2_000

/**
 * Reads lines from a terminal or a pipe. Assumed: input that is typed ahead is kept. It does its
 * own echo, because Node's readline can't hide passwords and prints escape sequences of its own.
 */
export class UtilityTerminal {
  readonly #lines: string[] = []
  #partialLine = ''
  #ended = false
  #hidden = false
  /** The prompt, while a line is repainted at each key. */
  #repaintedPrompt: string | null = null
  /** Takes all input while the cursor's position is awaited. */
  #onCursorReport: ((keys: string) => void) | null = null
  #wake = (): void => undefined

  /**
   * @param decorate changes each text before it's printed
   * @param input standard input, or the controlling terminal
   */
  constructor(
    private readonly proc: UtilityProcess,
    private readonly decorate = (text: string): string => text,
    input: ReadStream = proc.stdin,
  ) {
    if (input.isTTY) input.setRawMode(true)
    input.setEncoding('utf8')
    input.on('data', (chunk: string) =>
      input.isTTY ? this.#onKeys(chunk) : this.#onPipedText(chunk),
    )
    input.on('end', () => this.#end())
    // Reading from a terminal that was closed is an error.
    input.on('error', () => this.#end())
    proc.stdout.on('error', () => proc.exit(1))
  }

  /** Writes to standard output, after passing the text through `decorate`. */
  print(text: string): void {
    this.proc.stdout.write(this.decorate(text))
  }

  /** Prints a prompt and returns the next line, or null at the end of the input. */
  ask(prompt: string): Promise<string | null> {
    this.print(prompt)
    return this.#nextLine()
  }

  /** Asks the terminal where its cursor is, and returns whether it answered in time. */
  async findCursor(): Promise<boolean> {
    let timer: NodeJS.Timeout | undefined
    let received = ''
    const hasAnswered = await new Promise<boolean>((resolve) => {
      timer = setTimeout(resolve, CURSOR_WAIT_MS, false)
      this.#onCursorReport = (keys) => {
        received += keys
        if (CURSOR_REPORT.test(received)) resolve(true)
      }
      this.proc.stdout.write(`${CSI}6n`)
    })
    clearTimeout(timer)
    this.#onCursorReport = null
    this.#onKeys(received.replace(CURSOR_REPORT, ''))
    return hasAnswered
  }

  /** Reads a line like `ask`, but redraws the prompt and the line instead of echoing a key. */
  async askRepainting(prompt: string): Promise<string | null> {
    this.#repaintedPrompt = prompt
    // A line editor may also draw an empty line again, as after a resize.
    this.print(this.#repaintSequence().repeat(2))
    const line = await this.#nextLine()
    this.#repaintedPrompt = null
    return line
  }

  #repaintSequence(): string {
    return `${CSI}?25l${CSI}1G${CSI}J${this.#repaintedPrompt}${this.#partialLine}${CSI}?25h`
  }

  /** Reads a line like `ask`, but without echo. */
  async askHidden(
    prompt: string,
    print = (text: string): void => this.print(text),
  ): Promise<string | null> {
    // Set before the prompt, so that an immediate answer isn't echoed.
    this.#hidden = true
    print(prompt)
    const line = await this.#nextLine()
    this.#hidden = false
    print('\n')
    return line
  }

  async #nextLine(): Promise<string | null> {
    while (this.#lines.length === 0 && !this.#ended) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    return this.#lines.shift() ?? null
  }

  #onKeys(keys: string): void {
    if (this.#onCursorReport) this.#onCursorReport(keys)
    else for (const key of keys) this.#onKey(key)
  }

  #onKey(key: string): void {
    switch (key) {
      case CTRL_C:
        flushAndExit(this.proc, INTERRUPTED)
        break
      case CTRL_D:
        if (this.#partialLine === '') this.#end()
        break
      case DELETE:
      case '\b':
        if (this.#partialLine !== '') this.#echo('\b \b')
        this.#partialLine = this.#partialLine.slice(0, -1)
        break
      case CTRL_U:
        this.#echo('\b \b'.repeat(this.#partialLine.length))
        this.#partialLine = ''
        break
      case '\r':
      case '\n':
        this.#echo('\n')
        this.#finishLine()
        break
      default:
        this.#partialLine += key
        this.#echo(this.#repaintedPrompt === null ? key : this.#repaintSequence())
    }
  }

  #onPipedText(text: string): void {
    const lines = (this.#partialLine + text).split(/\r?\n/)
    this.#partialLine = lines.pop() ?? ''
    this.#lines.push(...lines)
    this.#wake()
  }

  #finishLine(): void {
    this.#lines.push(this.#partialLine)
    this.#partialLine = ''
    this.#wake()
  }

  #echo(text: string): void {
    if (!this.#hidden) this.print(text)
  }

  #end(): void {
    if (this.#partialLine !== '') this.#finishLine()
    this.#ended = true
    this.#wake()
  }
}
