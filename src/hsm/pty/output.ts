// Turns the raw output of a utility in a terminal into replies: finds prompts, and removes echoes,
// log entries and escape sequences.

import { nonBlankLines } from '../../core/text/format.js'
import { ESCAPE, stripControlCodes } from '../../core/text/printable.js'

/** How to recognize one utility's prompts and log entries. `Name` is the union of prompt names. */
export interface OutputSyntax<Name extends string> {
  /**
   * Returns the name of the prompt if the output's last line is a prompt, or else null.
   * @param isOwnLine false if no line has ended since the last input
   */
  readonly findPrompt: (line: string, isOwnLine: boolean) => Name | null
  /**
   * Removes the program's log from whole lines. Returns null if the text ends inside a log entry.
   */
  readonly withoutLog?: (text: string) => string | null
  /** What the program prints when it disconnects after `quit`, if it then takes long to exit. */
  readonly disconnecting?: RegExp
}

/** One line to type. `hidden` marks a password. */
export interface TerminalInput {
  readonly line: string
  readonly hidden?: boolean
}

/**
 * What the utility printed up to a prompt, without the echo of the input. Lines are separated by
 * `\n`.
 */
export interface Reply<Name extends string> {
  readonly prompt: Name
  /** The prompt as it was printed, such as `server0>`. */
  readonly promptLine: string
  /** The output without escape sequences and control characters, except tabs and line feeds. */
  readonly text: string
  /**
   * The output with its control characters. Parsers of names need it, because two names that differ
   * only in a control character are different names.
   */
  readonly verbatim: string
}

/**
 * The maximum lengths of a reply and of a line, in characters. For comparison, a list of 1,024
 * users on one HSM is about 100 KB, and the longest known line has about 120 characters.
 */
const MAX_REPLY_LENGTH = 32 * 1024 * 1024
const MAX_LINE_LENGTH = 64 * 1024
/**
 * The maximum length of a prompt, including the escape sequences and anything else that a line
 * editor draws around it.
 */
const MAX_PROMPT_LENGTH = 4 * 1024
/** How many characters from the end of each reply are kept for the transcript. */
const MAX_TRANSCRIPT_LENGTH = 64 * 1024

/** Collects what a utility prints after one input. */
export class OutputBuffer<Name extends string> {
  /** The finished lines, in chunks, without log entries. */
  readonly #pieces: string[] = []
  #piecesLength = 0
  /** The value of `#piecesLength` when `#reopenPrompt` last looked for a prompt. */
  #checkedAt = 0
  /**
   * The unfinished line is `#line` plus `#rest`. `#line` is what came before a log entry that
   * interrupted the line. `#rest` hasn't been filtered yet, and may be the start of a log entry.
   */
  #line = ''
  #rest = ''
  #longestLine = 0

  /**
   * Creates an empty buffer for the reply to `input`.
   * @param input null for the output that a program prints when it starts
   */
  constructor(
    private readonly syntax: OutputSyntax<Name>,
    private readonly input: TerminalInput | null,
  ) {}

  /** The number of characters without log entries, so a program that only logs counts as silent. */
  get length(): number {
    return this.#piecesLength + this.#line.length + this.#rest.length
  }

  /** Whether the reply or one of its lines is over its limit. Further output is then dropped. */
  get isTooLong(): boolean {
    return this.length > MAX_REPLY_LENGTH || this.#longestLine > MAX_LINE_LENGTH
  }

  /** The unfinished line as plain text, cut to the maximum length of a prompt. */
  get lastLine(): string {
    return stripControlCodes((this.#line + this.#rest).slice(-MAX_PROMPT_LENGTH))
  }

  /** Adds the next piece of output, which may end anywhere, and filters log entries out of it. */
  add(piece: string): void {
    const end = piece.lastIndexOf('\n') + 1
    const firstLineLength = end > 0 ? piece.indexOf('\n') : piece.length
    this.#longestLine = Math.max(
      this.#longestLine,
      this.#line.length + this.#rest.length + firstLineLength,
      piece.length - end,
    )
    if (this.isTooLong) return
    const lines = this.#rest + piece.slice(0, end)
    const text = end > 0 ? this.#withoutLog(lines) : null
    if (text === null) {
      this.#rest += piece
      return
    }
    this.#rest = piece.slice(end)
    this.#append(text)
    if (text.length < lines.length && this.#line === '' && this.#piecesLength > this.#checkedAt)
      this.#reopenPrompt()
  }

  /** Returns the reply, or null until the output ends in a prompt. */
  reply(): Reply<Name> | null {
    const line = this.#line + this.#rest
    const prompt = this.#findPrompt(line, this.input === null || this.#piecesLength > 0)
    if (prompt === null) return null
    const printed = this.#pieces.join('')
    const replyText = (text: string) => withoutEcho(text, this.input?.line).replace(/\n$/, '')
    return {
      prompt,
      promptLine: lastRedraw(line),
      text: replyText(stripControlCodes(printed)),
      verbatim: replyText(withPlainLineEnds(printed)),
    }
  }

  /**
   * Returns the end of the output, for a transcript. Secrets that the program printed are still in
   * it.
   */
  tail(): string {
    // The unfinished line may be part of a log entry, so filter it as if it had ended.
    const rest = this.#withoutLog(`${this.#rest}\n`) ?? ''
    const printed = `${this.#pieces.join('')}${this.#line}${rest}`.replace(/\n$/, '')
    // A line editor may have drawn the input's line and the prompt's line several times.
    const text = printed
      .slice(-MAX_TRANSCRIPT_LENGTH)
      .split('\n')
      .map((line, index, { length }) =>
        index === 0 || index === length - 1 ? lastRedraw(line) : stripControlCodes(line),
      )
      .join('\n')
    if (printed.length > MAX_TRANSCRIPT_LENGTH) return text.slice(text.indexOf('\n') + 1)
    // Whatever is on the line of a hidden input may be its echo, or a part of it.
    return this.input?.hidden ? text.replace(/^[^\n]+/, '[not shown]') : text
  }

  #append(text: string): void {
    const end = text.lastIndexOf('\n') + 1
    if (end > 0) {
      const lines = this.#line + text.slice(0, end)
      this.#pieces.push(lines)
      this.#piecesLength += lines.length
      this.#line = ''
    }
    this.#line += text.slice(end)
  }

  /**
   * Makes the last finished line unfinished again if it's a prompt. A log entry may begin with a
   * line break, which ends the prompt's line although the utility is still waiting at that prompt.
   */
  #reopenPrompt(): void {
    const last = this.#pieces.at(-1) ?? ''
    const start = last.trimEnd().lastIndexOf('\n') + 1
    const line = last.slice(start).replace(/(?<![\r\n])[\r\n]+$/, '')
    this.#checkedAt = this.#piecesLength
    if (this.#findPrompt(line, true) === null) return
    this.#pieces.splice(-1, 1, last.slice(0, start))
    this.#piecesLength -= last.length - start
    this.#line = line
  }

  #findPrompt(line: string, isOwnLine: boolean): Name | null {
    return line.length > MAX_PROMPT_LENGTH
      ? null
      : this.syntax.findPrompt(lastRedraw(line), isOwnLine)
  }

  #withoutLog(text: string): string | null {
    return this.syntax.withoutLog ? this.syntax.withoutLog(text) : text
  }
}

/** Removes the terminal's echo of the typed line from the start of a reply. */
function withoutEcho(text: string, typed: string | undefined): string {
  if (typed === undefined) return text
  // A line editor that repaints shows the prompt again, with the input after it.
  const firstLine = text.slice(0, text.indexOf('\n') + 1)
  if (stripControlCodes(firstLine).endsWith(`> ${typed}\n`)) return text.slice(firstLine.length)
  const body = text.startsWith(' ') ? text.slice(1) : text
  return body.startsWith(`${typed}\n`) ? body.slice(typed.length + 1) : text
}

/** Matches a carriage return, or an escape sequence that moves the cursor to the first column. */
const LINE_START = new RegExp(String.raw`\r|${ESCAPE}\[(?:[01]?G|\d*(?:;1?)?H)`)

/** Returns the last version of a line that a line editor may have redrawn several times. */
function lastRedraw(line: string): string {
  return (
    line
      .split(LINE_START)
      .map(stripControlCodes)
      .findLast((text) => text !== '') ?? ''
  )
}

/**
 * Removes carriage returns before line feeds, and keeps other control characters. The look-behind
 * keeps the time linear for a long run of carriage returns.
 */
function withPlainLineEnds(text: string): string {
  return text.replace(/(?<!\r)\r+\n/g, '\n')
}

/** Matches a pattern against each trimmed line that isn't blank, and returns the matches. */
export function matchLines(text: string, pattern: RegExp): RegExpExecArray[] {
  return nonBlankLines(text)
    .map((line) => pattern.exec(line))
    .filter((match) => match !== null)
}
