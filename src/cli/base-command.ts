import { Command, Errors, type Interfaces, ux } from '@oclif/core'
import { type Source, setSource } from '../aws/access.js'
import type { KnownCluster } from '../clusters/inventory.js'
import { EXIT, type ExitCode, OperatorError } from '../common/errors.js'
import { nearest } from '../common/text.js'
import { jsonPieces } from '../host/terminal/json-pieces.js'
import { writePieces } from '../host/terminal/output.js'
import { printableLines } from '../host/terminal/printable.js'
import { formatFor } from '../host/terminal/wrap.js'
import { ProblemError } from '../rotation/problem.js'
import type { CommandLine } from './advice/advise.js'
import { refuseDiagnostics } from './diagnostics.js'
import { type ErrorReport, exitCodeOf, nextSteps, renderError, reportOf } from './error-report.js'
import type { Settings } from './options/settings.js'
import { isLiteralWebhook } from './options/typed-flags.js'

type Values = Record<string, unknown>

/** What the command line and the environment say. */
export interface Given {
  readonly args: Values
  readonly flags: Values
}

/** What code outside a command needs in order to write as the command does. */
export interface Output {
  readonly line: CommandLine
  readonly json: boolean
  readonly verbose: boolean
  readonly log: (text: string) => void
  readonly note: (text: string) => void
  readonly logJson: (document: object) => void
  /** Prints an error as JSON or for people. */
  readonly logError: (error: ErrorReport) => void
  readonly describe: (error: Error) => Promise<{ readonly report: ErrorReport; readonly exitCode: ExitCode }>
}

/** What every command shares: families, `--json` on stdout, notes on stderr, errors without a stack. */
export abstract class BaseCommand extends Command {
  static override enableJsonFlag = true

  /** The settings of the command's family; null without one. */
  protected family: Settings | null = null

  /** The flags that the command line or the environment set. */
  protected typed: Values = {}

  /** The clusters of the rotation that the command is about, once its journal or record was read. */
  protected recorded: readonly KnownCluster[] = []

  /** The command as it was typed, for commands that repeat it. */
  protected line: CommandLine = { command: this.id?.replaceAll(':', ' ') ?? '', family: null, flags: [] }

  protected get output(): Output {
    return {
      line: this.line,
      json: this.jsonEnabled(),
      verbose: this.typed['verbose'] === true,
      log: (text) => this.log(text),
      note: (text) => this.note(text),
      logJson: (document) => this.logJson(document),
      logError: (error) => this.#logError(error),
      describe: (error) => this.#describe(error),
    }
  }

  protected override async init(): Promise<void> {
    await super.init()
    refuseDiagnostics(process.env, process.execArgv)
  }

  /** Flags come from the command line, else from the environment, else from the family. */
  protected override async parse<F extends Values, B extends Values, A extends Values>(
    options?: Interfaces.Input<F, B, A>,
    argv?: string[],
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    const given = await super.parse(options, argv)
    const typed = Object.entries(given.flags).filter(([name]) => !given.metadata.flags[name]?.setFromDefault)
    this.typed = Object.fromEntries(typed)
    if (given.raw.length > 0) {
      const { parsedWords } = await import('./options/parsed-words.js')
      const line = { ...this.line, family: (given.args['family'] as string | undefined) ?? null }
      this.line = { ...this.line, flags: await parsedWords(given.raw, this.ctor.flags ?? {}, line) }
    }
    if (given.raw.some(({ input }) => isLiteralWebhook(input))) {
      this.note("A --notify URL may be a secret, so printed commands won't repeat it. Use webhook:env:NAME instead.")
    }
    this.family = await this.familyFor({ args: given.args, flags: this.typed })
    const defaults = this.family && (await import('./options/defaults.js'))
    const flags = {
      ...given.flags,
      ...(this.family && defaults?.withDefaults(this.ctor.flags, this.typed, this.family)),
    }
    this.#setSource({ source: this.family?.['source'], ...flags })
    return { ...given, flags }
  }

  #setSource(flags: Values): void {
    let source: Promise<Source> | undefined
    setSource(() => {
      source ??= import('./inputs/source-access.js').then(({ sourceOf }) => sourceOf(flags, () => this.recorded))
      return source
    })
  }

  protected async familyFor({ args: { family }, flags }: Given): Promise<Settings | null> {
    if (typeof family !== 'string') return null
    if (!/^[\w-]+$/.test(family)) throw new Errors.CLIError(`Unexpected argument: ${family}`, { exit: EXIT.usage })
    const { familyNamed } = await import('./families/families.js')
    const { settings } = await familyNamed({ ...this.line, family }, flags['file'] as string | undefined)
    this.line = { ...this.line, family }
    return settings
  }

  /** The answer, on stdout. Control characters from AWS, an HSM or a file never reach the terminal. */
  override log(text = ''): void {
    if (!this.jsonEnabled()) ux.stdout(formatFor(process.stdout, text))
  }

  /** As `log`, for a document whose lines must stay as they are. */
  protected logRaw(text: string): void {
    if (!this.jsonEnabled()) ux.stdout(printableLines(text))
  }

  override logJson(document: object): void {
    writePieces(jsonPieces(document))
  }

  /** A line for people on stderr, with `--json` too. */
  protected note(text: string): void {
    ux.stderr(formatFor(process.stderr, text))
  }

  protected override async catch(error: Errors.CLIError): Promise<void> {
    // oclif ends `--help` and `this.exit()` through this path as well.
    if (error.oclif?.exit === 0) throw error
    const { report, exitCode } = await this.#describe(error)
    process.exitCode = exitCode
    this.#logError(report)
    if (process.env['DEBUG'] && !(error instanceof OperatorError)) this.note(error.stack ?? '')
  }

  #logError(error: ErrorReport): void {
    if (this.jsonEnabled()) this.logJson({ error })
    else this.note(renderError(error))
  }

  async #describe(error: Error): ReturnType<Output['describe']> {
    if (error instanceof ProblemError) {
      const { errorOf } = await import('./advice/advise.js')
      const { exitCode, ...report } = errorOf(error.problem, this.line, error.others)
      return { report, exitCode }
    }
    const { formatCommand } = await import('./advice/command-line.js')
    const report = reportOf(error, (flags) => formatCommand(this.line, this.line.command, flags))
    const exitCode = exitCodeOf(error) as ExitCode
    if (report.next.length > 0 || exitCode !== EXIT.usage) return { report, exitCode }
    const [, unknown] = /^Nonexistent flags?: --([^\s,=]+)/.exec(error.message) ?? []
    const meant = unknown === undefined ? [] : nearest(unknown, Object.keys(this.ctor.flags ?? {}))
    const next = [
      ...meant.map((flag) => `Did you mean --${flag}?`),
      `lockstep ${this.line.command} --help   see the flags`,
    ]
    // The value of an unknown flag may be a password.
    const text = unknown === undefined ? error.message : error.message.replace(/=.*/, '')
    const message = text.replace(/\nSee more help.*/s, '').replace(/\s*\n\s*/g, ' ')
    return { report: { ...report, message, next: nextSteps(next) }, exitCode }
  }
}
