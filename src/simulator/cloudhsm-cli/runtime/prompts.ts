import type { Tty, UtilityProcess } from '../../utility/process.js'
import { UtilityTerminal } from '../../utility/terminal.js'
import type { SimulatedCliSettings } from './config.js'
import { CommandFailedError } from './errors.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS } from './texts.js'

/**
 * Asks for passwords and paths, on the stream that `cliPromptStream` selects.
 * Each method throws `CommandFailedError` if there is no terminal or the input ends.
 */
export class Prompts {
  #terminal: UtilityTerminal | undefined
  #tty: Tty | undefined

  /**
   * @param terminal the one of interactive mode; a second reader would take part of its input
   * @param decorate changes each text before it's printed
   */
  constructor(
    private readonly proc: UtilityProcess,
    private readonly stream: SimulatedCliSettings['cliPromptStream'],
    terminal?: UtilityTerminal,
    private readonly decorate = (text: string): string => text,
  ) {
    // If commands come from a pipe, passwords still come from the controlling terminal.
    if (stream !== 'terminal' || proc.stdin.isTTY) this.#terminal = terminal
  }

  /** Asks for a password, without echo. */
  async askPassword(prompt: string = CLI_TEXTS.enterPassword): Promise<string> {
    return required(await this.#input().askHidden(prompt, (text) => this.#print(text)))
  }

  /** Asks for a password twice, and throws if the entries differ. */
  async askNewPassword(): Promise<string> {
    const password = await this.askPassword()
    if ((await this.askPassword(CLI_TEXTS.confirmPassword)) !== password)
      throw new CommandFailedError(ASSUMED_CLI_TEXTS.passwordsDiffer)
    return password
  }

  /** Asks for a path, with echo, and returns it trimmed. It may be empty. */
  async askPath(prompt: string): Promise<string> {
    return required(await this.#input().ask(prompt)).trim()
  }

  #input(): UtilityTerminal {
    const tty = this.stream === 'terminal' ? this.#openTty() : undefined
    this.#terminal ??= new UtilityTerminal(
      this.proc,
      undefined,
      this.proc.stdin.isTTY ? undefined : tty?.input,
    )
    return this.#terminal
  }

  #print(text: string): void {
    const output = this.stream === 'terminal' ? this.#openTty() : this.proc[this.stream]
    output.write(this.decorate(text))
  }

  #openTty(): Tty {
    try {
      this.#tty ??= this.proc.openTerminal()
      return this.#tty
    } catch {
      throw new CommandFailedError(ASSUMED_CLI_TEXTS.noTerminal)
    }
  }
}

function required(line: string | null): string {
  if (line === null) throw new CommandFailedError(ASSUMED_CLI_TEXTS.inputEnded)
  return line
}
