import { isUtf8 } from './style.js'

/** What is redrawn while work runs. */
export interface Frame {
  /** Gets the spinner. */
  readonly running: string
  readonly waiting: readonly string[]
  readonly footer: string
}

/** listr2 holds back all other output while it draws. */
let capture: { release(): void } | null = null

/** Whether a question on the terminal would be hidden. */
export const isDrawing = (): boolean => capture !== null

/**
 * A listr2 list on stderr that is redrawn ten times a second, below lines that stay. The work never
 * waits for it. `frame` returns null while there is nothing to draw.
 */
export class LiveList {
  readonly #unprinted: string[] = []
  #queue: Promise<void> = Promise.resolve()
  #close = () => {}
  #version = 0

  constructor(
    private readonly frame: () => Frame | null,
    private readonly write: (text: string) => void,
  ) {}

  /** Prints above the list. */
  print(text: string): void {
    this.#unprinted.push(text)
    void this.redraw()
  }

  /** Replaces the list. Without a frame, it resolves when the terminal is free. */
  redraw(): Promise<void> {
    const version = ++this.#version
    this.#close()
    this.#queue = this.#queue.then(async () => {
      this.release()
      // A list that can't be drawn must not stop the work.
      if (version === this.#version) await this.#draw(version).catch(() => undefined)
    })
    return this.#queue
  }

  /** Frees the terminal at once. */
  release(): void {
    capture?.release()
    capture = null
    for (const text of this.#unprinted.splice(0)) this.write(text)
  }

  async #draw(version: number): Promise<void> {
    if (this.frame() === null) return
    const { Listr, ListrLogger, ProcessOutput, Spinner } = await import('listr2')
    const first = version === this.#version ? this.frame() : null
    if (first === null) return
    const closed = new Promise<void>((resolve) => {
      this.#close = resolve
    })
    let update = () => {}
    const spinner = new (class extends Spinner {
      protected override readonly spinner = [...(isUtf8() ? '⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏' : '-\\|/')]
      override spin() {
        super.spin()
        update()
      }
    })()
    const running = (_: unknown, task: { title: string; output: string }) => {
      update = () => {
        const { running, footer } = this.frame() ?? first
        task.title = running
        task.output = footer
      }
      update()
      return closed
    }
    const processOutput = new ProcessOutput(process.stderr, process.stderr)
    capture = processOutput
    const logger = new ListrLogger({ useIcons: true, toStderr: [], processOutput })
    const tasks = [
      { title: first.running, rendererOptions: { bottomBar: 1 }, task: running },
      ...first.waiting.map((title) => ({ title, task: () => {} })),
    ]
    await new Listr<unknown, 'default', 'silent'>(tasks, {
      fallbackRenderer: 'silent',
      registerSignalListeners: false,
      rendererOptions: {
        logger,
        spinner,
        clearOutput: true,
        formatOutput: 'truncate',
        icon: { WAITING: ' ', OUTPUT_WITH_BOTTOMBAR: ' ', COMPLETED: ' ' },
      },
    }).run()
    capture = null
  }
}
