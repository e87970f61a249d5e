import type { HsmRefusal, HsmReply } from '../../hsm/status.js'
import { errorText } from '../../utility/error-text.js'
import type { UtilityProcess, UtilitySettings } from '../../utility/process.js'
import type { UtilityTerminal } from '../../utility/terminal.js'
import type { CmuServer } from './servers.js'
import { formatFailure } from './texts.js'

/** A command of CMU. */
export interface CmuCommand {
  readonly name: string
  /** Its arguments, as the usage line shows them. */
  readonly syntax?: string
  /** The minimum and maximum number of arguments. By default, it takes none. */
  readonly argumentCount?: readonly [number, number]
  /** The only mode that has the command. By default, both have it. */
  readonly mode?: 'global' | 'server'
  /** Whether the prompt follows the output directly. Most commands print two blank lines first. */
  readonly omitsBlankLines?: true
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

  /** Prints on how many servers a change is about to run. Server mode doesn't. */
  announce(change: string): void {
    if (!this.selectedServer) this.print(`${change} on ${this.servers.length} nodes\n`)
  }

  /** Prints why a command has failed. That line names no server. */
  printFailure(command: string, { status }: HsmRefusal): void {
    this.printError(formatFailure(`${command} failed: `, status))
  }

  /** Prints a server's failure, or its success line, which names the server only in global mode. */
  printResult(command: string, server: CmuServer, reply: HsmReply): void {
    if (!reply.ok) this.printFailure(command, reply)
    else this.print(`${command} success${this.selectedServer ? '' : ` on server ${server.name}`}\n`)
  }
}

/** Returns a command's usage line. */
export function syntaxOf({ name, syntax }: CmuCommand): string {
  return syntax ? `${name} ${syntax}` : name
}
