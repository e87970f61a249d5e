import { StringDecoder } from 'node:string_decoder'

const RESET_COLORS = '\x1b[0m'

/**
 * Puts a bar before each line that one family's hooks print. It doesn't wait for the end of a line,
 * which may be a question or a progress bar.
 */
export class HookOutput {
  readonly #decoder = new StringDecoder()
  #hasColors = false

  /**
   * Creates the formatter for one family.
   * @param lead what stands before each line, including the bar
   */
  constructor(private readonly lead: string) {}

  /**
   * Returns a chunk of output with the prefix before each line. Once a hook has printed an escape
   * sequence, each line also ends with a reset of the colors.
   * @param isLineOpen whether the cursor stands after an unfinished line of this hook
   */
  format(chunk: Uint8Array | string, isLineOpen: boolean): string {
    const text = this.#decoder.write(Buffer.from(chunk))
    this.#hasColors ||= text.includes('\x1b')
    const reset = this.#hasColors ? RESET_COLORS : ''
    return text.replace(/([^\r\n]*)(\r?\n|\r|$)/g, (match, line, end, offset) => {
      if (match === '') return ''
      const lead = offset === 0 && isLineOpen ? '' : this.lead
      return lead + line + (end && reset) + end
    })
  }
}
