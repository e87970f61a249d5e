import {
  DefaultRenderer,
  ListrDefaultRendererLogLevels,
  type ListrDefaultRendererOptions,
  type ListrDefaultRendererTask,
  ListrEventManager,
  ListrLogger,
  ProcessOutput,
  Spinner,
} from 'listr2'
import { hasColor, isUtf8 } from '../terminal/style.js'

/** A display and the renderer of its present list share this. */
export interface Screen {
  /** It's null while no list is on the terminal. */
  renderer: TerminalRenderer | null
  /** Nothing is drawn while there are any. */
  suspensions: number
  /** It's called before each frame. */
  onFrame(): void
}

/** listr2 would hold back all other output until its list ends, also a signing request. */
class SharedStderr extends ProcessOutput {
  override hijack(): void {}
  override release(): void {}

  /** listr2 would return a copy, which keeps its size when the window is resized. */
  override get stdout(): NodeJS.WriteStream {
    return process.stderr
  }
}

class AsciiSpinner extends Spinner {
  protected override readonly spinner = [...'-\\|/']
}

const ASCII_ICONS = {
  COMPLETED: 'ok',
  FAILED: 'FAILED',
  FAILED_WITH_SUBTASKS: 'FAILED',
  COMPLETED_WITH_SISTER_TASKS_FAILED: '  ',
  WAITING: '  ',
  PENDING: '> ',
  OUTPUT_WITH_BOTTOMBAR: '> ',
}

const NO_COLORS = Object.fromEntries(
  Object.values(ListrDefaultRendererLogLevels).map((level) => [level, undefined]),
)

/** This is listr2's default renderer on stderr, which can also make room for other output. */
export class TerminalRenderer extends DefaultRenderer {
  /** listr2 looks only at stdout. The caller of `openDisplay` has decided. */
  static override nonTTY = true
  static override rendererOptions: ListrDefaultRendererOptions & { screen?: Screen } = {}
  readonly #screen: Screen
  readonly #spinner: Spinner

  constructor(tasks: ListrDefaultRendererTask[], options: typeof TerminalRenderer.rendererOptions) {
    const spinner = isUtf8() ? new Spinner() : new AsciiSpinner()
    const processOutput = new SharedStderr(process.stderr, process.stderr)
    const style = {
      spinner,
      logger: new ListrLogger({ processOutput }),
      icon: isUtf8() ? { FAILED_WITH_SUBTASKS: '✖' } : ASCII_ICONS,
      color: hasColor(process.stderr) ? {} : NO_COLORS,
      clearOutput: true,
      collapseSubtasks: false,
      showErrorMessage: false,
    }
    // Without the list's events it draws ten frames a second, and not one for each change.
    super(tasks, style, new ListrEventManager())
    this.#screen = options.screen as Screen
    this.#spinner = spinner
  }

  override async render(): Promise<void> {
    await super.render()
    this.#screen.renderer = this
  }

  override update(): void {
    this.#screen.onFrame()
    if (this.#screen.suspensions === 0) super.update()
  }

  /** Takes the list off the terminal, and shows the cursor, until the next frame. */
  clear(): void {
    super.end()
    this.#spinner.start(() => this.update())
  }

  /** Leaves the list on the terminal as it is now. */
  override end(): void {
    if (this.#screen.renderer !== this) return
    this.#screen.renderer = null
    super.end()
    process.stderr.write(`${this.create({ bottomBar: false })}\n`)
  }
}

/** The logger of listr2's simple renderer. Each line begins with its time, and has no color. */
export class LineLogger extends ListrLogger {
  constructor(
    private readonly write: (text: string) => void,
    private readonly timestamp: () => string,
  ) {
    super()
  }

  /** A title says how its task ended, so listr2's suffix would only repeat it. */
  override log(level: string, message: string | unknown[] | undefined): void {
    if (!message) return
    for (const line of String(message).split('\n')) {
      const text = line.replace(/(?<=\S) {2,}/g, ' ')
      this.write(`${this.timestamp()} ${`[${level}]`.padEnd(11)} ${text}`)
    }
  }
}
