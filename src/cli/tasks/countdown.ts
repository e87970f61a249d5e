const FRAME_MS = 250
const CLEAR_LINE = '\r\u001b[K'

/** One line at the end of a terminal that is redrawn, for a wait that comes before any list. */
export class CountdownLine {
  #timer: NodeJS.Timeout | undefined
  #isDrawn = false

  /** @param read returns the line for each frame, or null if it must not be drawn now */
  constructor(private readonly read: () => string | null) {}

  start(): void {
    this.#timer ??= setInterval(() => this.#draw(), FRAME_MS).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#timer = undefined
    this.clear()
  }

  /** Takes the line off the terminal until the next frame. */
  clear(): void {
    if (this.#isDrawn) process.stderr.write(CLEAR_LINE)
    this.#isDrawn = false
  }

  #draw(): void {
    this.clear()
    const line = this.read()
    if (line === null) return
    // A line that wraps couldn't be cleared.
    process.stderr.write(line.slice(0, process.stderr.columns - 1))
    this.#isDrawn = true
  }
}
