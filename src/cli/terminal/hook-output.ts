import { StringDecoder } from 'node:string_decoder'

const RESET_COLORS = '\x1b[0m'

/**
 * Puts a bar before each line that one family's hooks print. It doesn't wait for the end of a line,
 * which may be a question or a progress bar.
 */
export class HookOutput {
  readonly #decoder = new StringDecoder()
  #hasColors = false

  /** @param lead what stands before each line, including the bar */
  constructor(private readonly lead: string) {}

  /** @param isLineOpen whether the cursor stands after an unfinished line of this hook */
  format(chunk: Uint8Array | string, isLineOpen: boolean): string {
    const text = this.#decoder.write(Buffer.from(chunk))
    this.#hasColors ||= text.includes('\x1b')
    const reset = this.#hasColors ? RESET_COLORS : ''
    return text.replace(/([^\r\n]*)(\r?\n|\r|$)/g, (whole, line, end, at) => {
      if (whole === '') return ''
      const lead = at === 0 && isLineOpen ? '' : this.lead
      return lead + line + (end && reset) + end
    })
  }
}
