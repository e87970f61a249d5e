import { Command, Errors, type Interfaces, ux } from '@oclif/core'
import { inWidth } from '../adapters/terminal/in-width.js'
import { jsonPieces } from '../adapters/terminal/json-pieces.js'
import { writePieces } from '../adapters/terminal/output.js'
import { painted } from '../adapters/terminal/painted.js'
import { pasteable } from '../adapters/terminal/pasteable.js'
import { printableLines } from '../adapters/terminal/printable.js'
import { EXIT, OperatorError } from '../domain/errors.js'
import { nearest } from '../domain/nearest.js'
import type { Settings } from '../domain/settings.js'
import { type Wiring, wiring } from '../wiring.js'
import { refuseDiagnostics } from './diagnostics.js'
import { type ErrorReport, exitCodeOf, nextStepOf, renderError, reportOf } from './error-report.js'

/** Flags or arguments as they were read. */
export type Words = Record<string, unknown>

/** What the command line and the environment say. */
export interface Given {
  readonly args: Words
  readonly flags: Words
  /** The words that are no flags. */
  readonly argv: readonly unknown[]
}

/** What every command shares: `--json` on stdout, words for people on stderr, errors without a stack. */
export abstract class BaseCommand extends Command {
  static override enableJsonFlag = true

  /** What stands behind the ports; a test puts its own here. */
  static wiring: Wiring = wiring

  /** What the families file says of the family that the command names; null where it names none. */
  protected family: Settings | null = null

  /** The flags that the command line or the environment set. */
  protected typed: Words = {}

  protected get wiring(): Wiring {
    return BaseCommand.wiring
  }

  protected override async init(): Promise<void> {
    await super.init()
    refuseDiagnostics(process.env, process.execArgv)
  }

  /**
   * The flags, where the command line and the environment say nothing, as a family or a journal says them.
   */
  protected override async parse<F extends Words, B extends Words, A extends Words>(
    options?: Interfaces.Input<F, B, A>,
    argv?: string[],
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    const given = await super.parse(options, argv)
    const typed = Object.entries(given.flags).filter(([name]) => !given.metadata.flags[name]?.setFromDefault)
    this.typed = Object.fromEntries(typed)
    const layers = await this.defaultsFor(given)
    if (layers.length === 0) return given
    const { withDefaults } = await import('./options/defaults.js')
    return { ...given, flags: { ...given.flags, ...withDefaults(this.ctor.flags, this.typed, layers) } }
  }

  /** What else may say how flags are set, the nearest first. */
  protected async defaultsFor({ args, flags }: Given): Promise<readonly Settings[]> {
    const { family } = args
    if (typeof family !== 'string') return []
    if (!/^[\w-]+$/.test(family)) throw new Errors.CLIError(`Unexpected argument: ${family}`, { exit: EXIT.usage })
    const { familyNamed } = await import('./families/families.js')
    const { settings } = await familyNamed(family, flags['file'] as string | undefined)
    this.family = settings
    return [settings]
  }

  /**
   * What a person asked for, on stdout. This, `note`, `catch` and `logJson` are where words leave the program: none of
   * what AWS, an HSM or a file says steers the terminal. What is said of a command stands behind it as a comment.
   */
  override log(text = ''): void {
    if (this.jsonEnabled()) return
    const lines = inWidth(pasteable(printableLines(text)), process.stdout.columns)
    ux.stdout(process.stdout.isTTY === true && !process.env['NO_COLOR'] ? painted(lines) : lines)
  }

  override logJson(document: object): void {
    writePieces(jsonPieces(document))
  }

  /** A line for people on stderr, under `--json` too: stdout then holds the document alone. */
  protected note(text: string): void {
    ux.stderr(inWidth(pasteable(printableLines(text)), process.stderr.columns))
  }

  protected override toErrorJson(error: unknown): { error: ErrorReport } {
    return { error: this.describe(error as Error) }
  }

  /** A mistake in the command line is answered at least by where the flags are explained. */
  protected describe(error: Error): ErrorReport {
    const described = reportOf(error)
    if (described.next.length > 0 || exitCodeOf(error) !== EXIT.usage) return described
    const [, typed] = /^Nonexistent flags?: --([^\s,]+)/.exec(error.message) ?? []
    const flags = typed === undefined ? [] : nearest(typed, Object.keys(this.ctor.flags))
    return {
      ...described,
      message: error.message.replace(/\nSee more help.*/s, '').replace(/\s*\n\s*/g, ' '),
      next: [...flags.map((flag) => `Did you mean --${flag}?`), `lockstep ${this.id?.replaceAll(':', ' ')} --help`].map(
        nextStepOf,
      ),
    }
  }

  protected override async catch(error: Errors.CLIError & { code?: string; suggestions?: string[] }): Promise<unknown> {
    // oclif ends `--help` and `this.exit()` through this path as well.
    if (error.oclif?.exit === 0) throw error
    process.exitCode = exitCodeOf(error)
    if (this.jsonEnabled()) {
      this.logJson(this.toErrorJson(error))
      return undefined
    }
    this.note(renderError(this.describe(error)))
    if (process.env['DEBUG'] && !(error instanceof OperatorError)) this.note(error.stack ?? '')
    return undefined
  }
}
