import { Command, Flags, type Interfaces } from '@oclif/core'
import { LockstepError } from '../common/errors.js'
import { formatJson, printableLines } from '../common/printable.js'
import { explainError } from './advice/advise.js'
import { seeHelp } from './catalog/command-line.js'
import type { CommandLine } from './command-line.js'
import { type ErrorReport, renderError } from './error-report.js'
import { EXIT } from './exit-codes.js'
import type { Explained, Output } from './output.js'
import { refuseSwitchValues, rewordParseError } from './parse-errors.js'
import { isLiteralWebhook, repeatableFlags } from './repeatable-flags.js'
import { formatFor } from './terminal/wrap.js'
import { openTranscriptFile, type TranscriptFile } from './transcript-file.js'

type Values = Record<string, unknown>

/**
 * What every command shares: `--json` on stdout, notes on stderr, and errors from the catalog. Help
 * shows a command's `summary`, `description`, `examples` and `exitCodes`.
 */
export abstract class BaseCommand extends Command {
  static override enableJsonFlag = true
  static override baseFlags = {
    json: Flags.boolean({ summary: 'Print JSON', helpGroup: 'output' }),
  }

  /** The flags that the command line or the environment has set, without defaults. */
  protected given: Values = {}

  /** The command as it was typed, for the commands that it prints. */
  protected line: CommandLine = {
    command: this.id?.replaceAll(':', ' ') ?? '',
    family: null,
    flags: [],
    flagsOf: (command) => this.config.findCommand(command.replace(' ', ':'))?.flags ?? {},
  }

  /** This keeps the variables that `hideVariables` removes from the process. */
  readonly #env = { ...process.env }
  #transcriptFile: TranscriptFile | undefined

  protected get output(): Output {
    return {
      line: this.line,
      json: this.jsonEnabled(),
      verbose: this.given['verbose'] === true,
      env: this.#env,
      transcript: this.#transcriptFile?.transcript,
      log: (text) => this.log(text),
      note: (text) => this.note(text),
      logJson: (document) => this.logJson(document),
      logError: (error) => this.logError(error),
      explain: (error) => this.explain(error),
    }
  }

  protected override async parse<F extends Values, B extends Values, A extends Values>(
    options?: Interfaces.Input<F, B, A>,
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    refuseSwitchValues(this.argv, this.ctor)
    const parsed = await super.parse(options)
    const { flags: declared = {} } = this.ctor
    const isGiven = (name: string) => !parsed.metadata.flags[name]?.setFromDefault
    this.given = Object.fromEntries(Object.entries(parsed.flags).filter(([name]) => isGiven(name)))

    const typed = parsed.raw
      .filter((token) => token.type === 'flag')
      .map(({ flag: name, input }) =>
        declared[name]?.type === 'option' ? { name, value: input } : { name },
      )
    this.line = { ...this.line, flags: repeatableFlags(typed, declared, this.#env) }
    if (typed.some(isLiteralWebhook)) {
      this.note(
        "A --notify URL may be a secret, so printed commands won't repeat it. Use webhook:env:NAME instead.",
      )
    }
    const path = this.given['transcript']
    if (typeof path === 'string') this.#transcriptFile = await openTranscriptFile(path, this.output)
    return parsed
  }

  protected override async finally(): Promise<void> {
    this.#transcriptFile?.close()
  }

  /**
   * Names all missing flags at once, with an example of the whole command.
   * @throws {LockstepError} `FLAG_MISSING`
   */
  protected requireFlags<Given extends object, Name extends keyof Given & string>(
    flags: Given,
    ...names: readonly Name[]
  ): asserts flags is Given & { readonly [N in Name]-?: NonNullable<Given[N]> } {
    const settings = names.filter((name) => flags[name] === undefined)
    if (settings.length === 0) return
    throw new LockstepError({ code: 'FLAG_MISSING', reason: 'settings', settings })
  }

  /**
   * Removes variables that secrets come from. So no child process inherits them, even if a library
   * starts it, and Node's diagnostic reports don't list them.
   */
  protected hideVariables(names: readonly string[]): void {
    for (const name of names) delete process.env[name]
  }

  /** Prints the result on stdout, unless that is for JSON. */
  override log(text = ''): void {
    if (!this.jsonEnabled()) process.stdout.write(`${formatFor(process.stdout, text)}\n`)
  }

  /** Like `log`, for a document whose lines must not wrap. */
  protected logRaw(text: string): void {
    if (!this.jsonEnabled()) process.stdout.write(`${printableLines(text)}\n`)
  }

  override logJson(document: object): void {
    process.stdout.write(formatJson(document))
  }

  /** Prints a line for people on stderr, with `--json` too. */
  protected note(text: string): void {
    process.stderr.write(`${formatFor(process.stderr, text)}\n`)
  }

  protected logError(error: ErrorReport): void {
    if (this.jsonEnabled()) this.logJson({ error })
    else this.note(renderError(error))
  }

  protected async explain(error: Error): Promise<Explained> {
    const { report, exitCode } = explainError(error, this.line)
    if (exitCode !== EXIT.usage || report.next.length > 0) return { report, exitCode }
    return { report: { ...report, next: [seeHelp(this.line.command)] }, exitCode }
  }

  protected override async catch(thrown: Error): Promise<void> {
    const error = this.parsed ? thrown : rewordParseError(thrown, this.ctor)
    // Otherwise oclif warns that a command with a wrong flag didn't parse its flags.
    this.parsed = true
    const { report, exitCode } = await this.explain(error)
    process.exitCode = exitCode
    this.logError(report)
    if (process.env['DEBUG'] && !(error instanceof LockstepError)) this.note(error.stack ?? '')
  }
}
