/** Begins and ends a mark. No utility prints it. */
const EDGE = '\x1e'

/** Carries a program's exit code in its terminal's output. A random number tells it from what the program prints. */
export class EndMark {
  /** The shell command that prints the mark. */
  readonly command: string
  readonly #begin: string
  /** The end of the last piece, if it may be the beginning of the mark. */
  #held = ''

  /** @param number in hexadecimal */
  constructor(number: string) {
    this.command = `printf '\\036%s %s\\036' ${number} "$?"`
    this.#begin = `${EDGE}${number} `
  }

  /** Takes the mark out of the next piece, wherever pieces are cut. The exit code is null while the program runs. */
  take(piece: string): { readonly text: string; readonly exitCode: number | null } {
    const output = this.#held + piece
    const from = this.#beginIn(output)
    this.#held = output.slice(from)
    const code = this.#held.slice(this.#begin.length)
    const end = code.indexOf(EDGE)
    return { text: output.slice(0, from), exitCode: end < 0 ? null : Number(code.slice(0, end)) }
  }

  /** Where the mark may begin, or else the length. */
  #beginIn(output: string): number {
    for (let at = output.indexOf(EDGE); at >= 0; at = output.indexOf(EDGE, at + 1)) {
      if (this.#begin.startsWith(output.slice(at, at + this.#begin.length))) return at
    }
    return output.length
  }
}
