import type { Device, Host } from '../host.js'
import { Terminal } from '../terminal.js'
import { CommandFailed } from './answer.js'
import { ASSUMED } from './assumed-texts.js'
import type { CliSettings } from './settings.js'
import { TEXTS } from './texts.js'

/** Asks for passwords without echo, and for paths, once, where the settings say that the program prompts. */
export class PasswordPrompt {
  readonly #host: Host
  readonly #stream: CliSettings['cliPromptStream']
  readonly #withNoise: (text: string) => string
  #terminal: Terminal | null = null
  #device: Device | null = null

  /**
   * @param terminal what commands are typed at, where there is one already: two readers would share its input
   * @param withNoise what else is printed with a text
   */
  constructor(
    host: Host,
    stream: CliSettings['cliPromptStream'],
    terminal: Terminal | null,
    withNoise = (text: string): string => text,
  ) {
    this.#host = host
    this.#stream = stream
    this.#withNoise = withNoise
    // A here-document is no terminal: where the terminal is asked, it is opened beside it.
    if (stream !== 'terminal' || host.stdin.isTTY) this.#terminal = terminal
  }

  /** @throws {CommandFailed} there is no terminal, or no more input */
  enter(): Promise<string> {
    return this.#ask(TEXTS.enterPassword)
  }

  /** A new password, asked twice. @throws {CommandFailed} the two differ, or there is no terminal */
  async choose(): Promise<string> {
    const password = await this.#ask(TEXTS.enterPassword)
    if ((await this.#ask(TEXTS.confirmPassword)) !== password) throw new CommandFailed(ASSUMED.passwordsDiffer)
    return password
  }

  /** Something that may be seen. */
  async ask(prompt: string): Promise<string> {
    const typed = await this.#terminalToAsk().ask(prompt)
    if (typed === null) throw new CommandFailed(ASSUMED.inputEnded)
    return typed
  }

  async #ask(prompt: string): Promise<string> {
    const typed = await this.#terminalToAsk().askHidden(prompt, (text) => this.#show(text))
    if (typed === null) throw new CommandFailed(ASSUMED.inputEnded)
    return typed
  }

  #terminalToAsk(): Terminal {
    const device = this.#stream === 'terminal' ? this.#opened() : null
    this.#terminal ??= new Terminal(this.#host, undefined, this.#host.stdin.isTTY ? undefined : device?.input)
    return this.#terminal
  }

  #show(prompt: string): void {
    const text = this.#withNoise(prompt)
    if (this.#stream === 'stdout') this.#host.stdout.write(text)
    else if (this.#stream === 'stderr') this.#host.stderr.write(text)
    else this.#opened().write(text)
  }

  #opened(): Device {
    try {
      this.#device ??= this.#host.openTerminal()
      return this.#device
    } catch {
      throw new CommandFailed(ASSUMED.noTerminal)
    }
  }
}
