import { Command, type Interfaces } from '@oclif/core'
import type { KnownCluster } from '../clusters/cluster.js'
import { EXIT, type ExitCode, LockstepError, usageError } from '../common/errors.js'
import { formatJson, printableLines } from '../common/printable.js'
import { formatFor } from '../host/terminal/wrap.js'
import { type CommandLine, formatCommand } from './advice/command-line.js'
import { seeHelp } from './catalog/command-line.js'
import { type ErrorReport, renderError } from './error-report.js'
import { setSource } from './inputs/aws.js'
import { sourceOf } from './inputs/source-access.js'
import type { Settings } from './options/settings.js'
import { isLiteralWebhook, wordsOf } from './options/typed-flags.js'
import { rewordParseError } from './parse-errors.js'

type Values = Record<string, unknown>

/** The values from the command line and the environment. */
export interface Given {
  readonly args: Values
  readonly flags: Values
}

/** What code outside a command needs in order to write as the command does. */
export interface Output {
  readonly line: CommandLine
  /** Of lockstep. */
  readonly version: string
  readonly json: boolean
  readonly verbose: boolean
  readonly log: (text: string) => void
  readonly note: (text: string) => void
  readonly logJson: (document: object) => void
  /** Prints an error as JSON or as text. */
  readonly logError: (error: ErrorReport) => void
  readonly describe: (
    error: Error,
  ) => Promise<{ readonly report: ErrorReport; readonly exitCode: ExitCode }>
}

/**
 * What every command shares: families, `--json` on stdout, notes on stderr, errors without a stack.
 * Help shows a command's `summary`, `description`, `examples` and `exitCodes`.
 */
export abstract class BaseCommand extends Command {
  static override enableJsonFlag = true

  /** The settings of the command's family; null without one. */
  protected family: Settings | null = null

  /** The family's `every`. */
  protected everyMs: number | null = null

  /** The flags that the command line or the environment set. */
  protected typed: Values = {}

  /**
   * The clusters of the rotation that the command is about, once its record was read from the
   * store.
   */
  protected recorded: readonly KnownCluster[] = []

  /** The command as it was typed, for commands that repeat it. */
  protected line: CommandLine = {
    command: this.id?.replaceAll(':', ' ') ?? '',
    family: null,
    flags: [],
  }

  protected get output(): Output {
    return {
      line: this.line,
      version: this.config.version,
      json: this.jsonEnabled(),
      verbose: this.typed['verbose'] === true,
      log: (text) => this.log(text),
      note: (text) => this.note(text),
      logJson: (document) => this.logJson(document),
      logError: (error) => this.#logError(error),
      describe: (error) => this.#describe(error),
    }
  }

  /** Flags come from the command line, else from the environment, else from the family. */
  protected override async parse<F extends Values, B extends Values, A extends Values>(
    options?: Interfaces.Input<F, B, A>,
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    const given = await super.parse(options)
    const typedFlags = given.raw
      .filter((token) => token.type === 'flag')
      .map(({ flag: name, input }) =>
        this.ctor.flags[name]?.type === 'option' ? { name, value: input } : { name },
      )
    this.line = { ...this.line, flags: wordsOf(typedFlags) }
    if (typedFlags.some(({ value = '' }) => isLiteralWebhook(value))) {
      this.note(
        "A --notify URL may be a secret, so printed commands won't repeat it. Use webhook:env:NAME instead.",
      )
    }
    const typed = Object.entries(given.flags).filter(
      ([name]) => !given.metadata.flags[name]?.setFromDefault,
    )
    this.typed = Object.fromEntries(typed)
    this.family = await this.familyFor({ args: given.args, flags: this.typed })
    const defaults = this.family && (await import('./options/settings.js'))
    const flags = {
      ...given.flags,
      ...(this.family && defaults?.withDefaults(this.ctor.flags, this.typed, this.family)),
    }
    this.#setSource({ source: this.family?.['source'], ...flags })
    return { ...given, flags }
  }

  #setSource(flags: Values): void {
    let loaded: ReturnType<typeof sourceOf> | undefined
    const source = () => {
      loaded ??= sourceOf(flags, () => this.recorded)
      return loaded
    }
    setSource({
      endpointUrl: (flags['endpoint-url'] as string | undefined) || undefined,
      identity: async (resource) => (await source()).identity(resource),
      region: async () => (await source()).region(),
    })
  }

  protected async familyFor({ args: { family }, flags }: Given): Promise<Settings | null> {
    if (typeof family !== 'string') return null
    // It isn't repeated, because it may be a misplaced password.
    const stray = usageError('USAGE', "an argument is neither a flag's value nor a family", [
      'Give each value its own flag, and put quotes around one with spaces.',
      { text: 'See your families', command: formatCommand(this.line, 'families list') },
    ])
    if (!/^[\w-]+$/.test(family)) throw stray
    const { familyNamed } = await import('./families/families.js')
    const line = { ...this.line, family }
    const { settings, everyMs } = await familyNamed(
      line,
      flags['file'] as string | undefined,
    ).catch((error) => {
      const repeatsName = ['UNKNOWN_FAMILY', 'FAMILIES_MISSING'].includes(error.code)
      throw repeatsName && this.argv[0] !== family ? stray : error
    })
    this.line = line
    this.everyMs = everyMs
    return settings
  }

  /** The result, on stdout. */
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

  /** A line for people on stderr, with `--json` too. */
  protected note(text: string): void {
    process.stderr.write(`${formatFor(process.stderr, text)}\n`)
  }

  protected override async catch(thrown: Error): Promise<void> {
    const error = this.parsed ? thrown : rewordParseError(thrown, this.ctor)
    // Otherwise oclif warns that a command with a wrong flag didn't parse its flags.
    this.parsed = true
    const { report, exitCode } = await this.#describe(error)
    process.exitCode = exitCode
    this.#logError(report)
    if (process.env['DEBUG'] && !(error instanceof LockstepError)) this.note(error.stack ?? '')
  }

  #logError(error: ErrorReport): void {
    if (this.jsonEnabled()) this.logJson({ error })
    else this.note(renderError(error))
  }

  async #describe(error: Error): ReturnType<Output['describe']> {
    const { report, exitCode } = await this.#explain(error)
    if (this.line.family !== null || 'store' in this.typed || !mayLackFamily(report))
      return { report, exitCode }
    const { suggestFamily } = await import('./families/families.js')
    const step = await suggestFamily(this.line, this.typed['file'] as string | undefined)
    const message =
      report.code === 'NO_ROTATION' ? 'no rotation found on this host' : 'the family is missing'
    return {
      report: step === null ? report : { code: report.code, message, next: [step] },
      exitCode,
    }
  }

  async #explain(error: Error): ReturnType<Output['describe']> {
    const { explainError } = await import('./advice/advise.js')
    const { report, exitCode } = explainError(error, this.line)
    const needsHelp = exitCode === EXIT.usage && report.next.length === 0
    return {
      report: needsHelp ? { ...report, next: [seeHelp(this.line.command)] } : report,
      exitCode,
    }
  }
}

const mayLackFamily = ({ code, message }: ErrorReport): boolean =>
  code === 'NO_ROTATION' || (code === 'FLAG_MISSING' && /^--(source|store)\b/.test(message))
