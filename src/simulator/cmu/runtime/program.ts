import type { HsmRefusal, HsmReply } from '../../hsm/status.js'
import { errorText } from '../../utility/error-text.js'
import type { UtilityProcess, UtilitySettings } from '../../utility/process.js'
import type { UtilityTerminal } from '../../utility/terminal.js'
import type { CmuServer } from './servers.js'
import { ASSUMED_CMU_TEXTS } from './texts.js'

/** A command of CMU. */
export interface CmuCommand {
  readonly name: string
  /** Its arguments, as the usage line shows them. */
  readonly syntax?: string
  /** The minimum and maximum number of arguments. By default, it takes none. */
  readonly argumentCount?: readonly [number, number]
  /** The only mode that has the command, which is assumed. By default, both have it. */
  readonly mode?: 'global' | 'server'
  /**
   * Runs the command. One that isn't simulated lacks this, but its name still makes abbreviations
   * ambiguous.
   */
  readonly run?: (program: SimulatedCmu, args: readonly string[]) => Promise<void> | void
}

/** One run of CMU: its servers and its mode. */
export class SimulatedCmu {
  /** The server of server mode; null in global mode. */
  selectedServer: CmuServer | null = null
  hasQuit = false

  constructor(
    readonly proc: UtilityProcess,
    readonly terminal: UtilityTerminal,
    readonly settings: UtilitySettings,
    private readonly servers: readonly CmuServer[],
  ) {}

  /** The servers that a command runs on, one after the other. */
  get targets(): readonly CmuServer[] {
    return this.selectedServer ? [this.selectedServer] : this.servers
  }

  /** Returns the server with the ID that was typed, if there is one. */
  findServer(id: string): CmuServer | undefined {
    return /^\d+$/.test(id) ? this.servers[Number(id)] : undefined
  }

  /** Prints a text without adding a line break. */
  print(text: string): void {
    this.terminal.print(text)
  }

  /** Prints an error message, which the switch `errorTexts` may replace. */
  printError(text: string): void {
    this.print(errorText(this.settings, text))
  }

  /** Prints a command's success line, which names the server only in global mode. */
  printSuccess(command: string, server: CmuServer): void {
    this.print(
      this.selectedServer
        ? `${command} success\n`
        : `${command} success on server ${server.name}\n`,
    )
  }

  /** Prints why a command failed and, with `namesServer`, on which server. */
  printFailure(
    command: string,
    server: CmuServer,
    { status }: HsmRefusal,
    namesServer = true,
  ): void {
    this.printError(
      `${command} failed: ${status.text}\n${namesServer ? ASSUMED_CMU_TEXTS.failedOnServer(command, server.name) : ''}`,
    )
  }

  /** Prints the success or failure that a server's reply reports. */
  printResult(
    command: string,
    server: CmuServer,
    reply: HsmReply,
    failureNamesServer = true,
  ): void {
    if (reply.ok) this.printSuccess(command, server)
    else this.printFailure(command, server, reply, failureNamesServer)
  }
}

/** Returns a command's usage line. */
export function syntaxOf({ name, syntax }: CmuCommand): string {
  return syntax ? `${name} ${syntax}` : name
}
