import { Command, type Interfaces } from '@oclif/core'
import type { AwsScope } from '../aws/aws.js'
import { openAws } from '../aws/open-aws.js'
import { EXIT, exitCodeOf, hasCode } from '../core/errors/errors.js'
import type { RerunResult } from '../core/io/io.js'
import { Skip } from '../core/model/skip.js'
import { writeFileAtomically } from '../core/os/files.js'
import type { CommandName, FlagValues } from '../core/steps/command.js'
import { commandsAsText } from '../core/steps/command.js'
import { mapGlobalFlags } from '../core/steps/global-flags.js'
import { formatList } from '../core/text/format.js'
import { formatJson, printableLines } from '../core/text/printable.js'
import type { ResultSummary } from '../family/results/command-result.js'
import { aggregateResults, exitCodeFor } from '../family/results/command-result.js'
import { requireValues, verboseFlag } from './flags.js'
import { Outbox } from './outbox.js'
import {
  type Format,
  formatFromExtension,
  requireNoRecord,
  requireOutputPath,
} from './output-files.js'
import type { Block } from './render/blocks.js'
import { problem } from './render/blocks.js'
import { formatForStream } from './render/lines.js'
import { buildRerun } from './rerun.js'
import { RunLogs } from './run-logs.js'
import { type CancelMessages, DEFAULT_CANCEL_MESSAGES, handleSignals } from './signals.js'
import { TerminalIo } from './terminal/terminal-io.js'
import { renderError, toErrorReport, usageError } from './views/errors.js'

type ParsedValues = Record<string, unknown>

/** The flags that `BaseCommand` handles itself. A command only has to declare them. */
interface SharedFlags {
  readonly yes?: boolean
  readonly due?: boolean
  readonly 'dry-run'?: boolean
  readonly verbose?: boolean
  readonly transcript?: string
  readonly events?: string
  readonly format?: Format
  readonly out?: string
  readonly skip?: readonly Skip[]
}

/**
 * The base class of all commands. It parses the shared flags, and prints results and errors.
 * Results go to stdout, and everything else to stderr. With `--json`, oclif prints the return value
 * of `run` as the result.
 */
export abstract class BaseCommand extends Command {
  static override enableJsonFlag = true
  static override baseFlags = { verbose: verboseFlag }

  /** The command as people type it, such as `rotate start`. */
  protected readonly commandName = this.id?.replace(':', ' ') ?? ''
  readonly #abortController = new AbortController()
  /** Prints progress and asks questions. Its signal aborts at Ctrl-C. */
  protected readonly io = new TerminalIo(this.#abortController.signal, (added) => this.rerun(added))
  /** Sends this run's notifications. */
  protected readonly outbox = new Outbox(this.io, this.commandName)
  /**
   * The access to AWS. All families share it, so that the operator types an MFA code only once, and
   * lockstep waits only once for a Region that doesn't answer.
   */
  protected readonly aws = openAws(this.io)
  /**
   * The formats that this command can write to `--out`. If the list is empty, `parse` checks
   * neither the file's extension nor whether the file can be written.
   */
  protected readonly formats: readonly Format[] = []
  /** The format that `--format` or the extension of `--out` asks for. Set by `parse`. */
  protected format: Format | undefined
  /** The logs of `--events` and `--transcript`. Opened by `parse`. */
  protected readonly logs = new RunLogs(this.io, this.commandName)
  /** The Regions and HSMs of all `--skip` flags. Set by `parse`. */
  protected skip = Skip.NOTHING
  /**
   * The Regions in which the command acts, with their roles, for the warning about `--role-name`. A
   * subclass sets this once it knows its families or clusters.
   */
  protected scopes: readonly Pick<AwsScope, 'region' | 'roleArn'>[] = []
  /** What the operator reads after Ctrl-C, once a change has begun. */
  protected readonly cancelMessages: CancelMessages = DEFAULT_CANCEL_MESSAGES
  /** The sentence after "Canceled." if the operator cancels before a change has begun. */
  protected readonly unchangedText: string = 'Nothing has changed.'
  #flags: SharedFlags = {}
  /** The arguments and flags as they were typed. */
  #tokens: Interfaces.ParserOutput['raw'] = []
  #removeSignalHandlers: (() => void) | undefined

  /**
   * Parses the command line, applies the shared flags, and starts to handle signals. It also opens
   * or checks the output files, so that an unwritable file is found before anything changes.
   */
  protected override async parse<
    F extends ParsedValues,
    B extends ParsedValues,
    A extends ParsedValues,
  >(options?: Interfaces.Input<F, B, A>): Promise<Interfaces.ParserOutput<F, B, A>> {
    // Set in advance, or a wrong flag would also make oclif warn that the command never parsed its
    // flags.
    this.parsed = true
    const parsed = await super.parse(options).catch((error) => {
      // Unlike the class, the command in oclif's config also lists `--json` and `--verbose`.
      throw usageError(error, this.config.findCommand(this.ctor.id, { must: true }))
    })
    requireValues(parsed.raw, this.ctor.flags)
    this.#flags = parsed.flags as SharedFlags
    this.#tokens = parsed.raw
    this.io.configure({
      globalFlags: mapGlobalFlags((name) => singleValue(parsed.flags[name])),
      verbose: this.#flags.verbose === true,
      isJob: this.#flags.due === true,
    })
    this.skip = Skip.combine(this.#flags.skip)
    this.format = this.#flags.format
    await this.#checkOutputFile(this.#flags)
    await this.logs.open(this.#flags)
    // `ssh -t` merges stderr into stdout, where "Working..." would spoil the document.
    const { format = 'table', out } = this.#flags
    const printsDocument = this.jsonEnabled() || (format !== 'table' && out === undefined)
    if (!printsDocument) this.io.expectOutput()
    this.#removeSignalHandlers = handleSignals({
      io: this.io,
      controller: this.#abortController,
      messages: this.cancelMessages,
      beforeExit: () => this.logs.writeTranscript(),
    })
    return parsed
  }

  /** Returns this run's own command with some flags added. See `Io.rerun`. */
  protected rerun(added: FlagValues = {}): RerunResult {
    const name = this.commandName as CommandName
    return buildRerun({ name, declaredFlags: this.ctor.flags, tokens: this.#tokens }, added)
  }

  /**
   * Shows a plan, and returns whether to carry it out. In a dry run, the plan is the result.
   * @param question null if the plan has a blocker
   */
  protected async confirm(plan: readonly Block[], question: string | null): Promise<boolean> {
    this.io.endParagraph()
    if (this.#flags['dry-run']) {
      this.print(...plan, ...this.#roleNameWarning(), '')
      return false
    }
    this.io.note(...plan, ...this.#roleNameWarning(), '')
    return question !== null && (this.#flags.yes || this.io.askYesNo(question))
  }

  /** Returns a warning if `--role-name` has no effect in some Region, which lacks a `role-arn`. */
  #roleNameWarning(): Block[] {
    const regions = new Set(this.scopes.flatMap(({ region, roleArn }) => (roleArn ? [] : region)))
    if (!this.io.globalFlags['role-name'] || regions.size === 0) return []
    const text = `--role-name has no effect in ${formatList([...regions])}. Without a role-arn, lockstep uses your own credentials.`
    return [problem('warning', text)]
  }

  /** Shows the last screen of a change, and sets the exit code by the worst of its results. */
  protected async showResults(
    results: readonly ResultSummary[],
    screen: readonly Block[],
  ): Promise<void> {
    await this.io.endProgress()
    const overall = aggregateResults(results)
    if (!overall.changed && results.some(({ outcome }) => outcome === 'declined')) this.cancel()
    // A record that couldn't be written has set the exit code already.
    process.exitCode = exitCodeFor(overall) || process.exitCode
    if (this.#flags['dry-run'] && !process.exitCode)
      this.io.note('This was a dry run. No HSM has changed.')
    if (screen.length > 0) this.io.endParagraph()
    // If there is nothing but errors, the screen goes where errors go, also with `--json`.
    if (results.every(({ error }) => error !== null)) this.io.note(...screen)
    else this.print(...screen)
  }

  /**
   * Reports that the operator declined or pressed Ctrl-C. That isn't an error, but the exit code
   * isn't 0, so that a script doesn't assume that the work is done.
   */
  protected cancel(): void {
    if (this.io.hasBegun) this.io.note(...this.cancelMessages.canceled)
    else this.io.note(`Canceled. ${this.unchangedText}`)
    process.exitCode = EXIT.nothingChanged
  }

  /** Prints the result for people, unless stdout is for JSON. */
  protected print(...lines: Block[]): void {
    if (this.jsonEnabled()) return
    if (lines.length > 0 && process.stdout.isTTY) this.io.endParagraph()
    this.io.write(process.stdout, formatForStream(process.stdout, lines, this.io.globalFlags))
  }

  /** Prints a document as JSON on stdout. With `--json`, oclif passes it the result of `run`. */
  override logJson(document: object): void {
    process.stdout.write(formatJson(document, commandsAsText(this.io.globalFlags)))
  }

  /**
   * Writes a document to the file of `--out`. Without `--out`, it prints the document without
   * wrapping its lines, unless `--json` has reserved stdout.
   */
  protected async writeDocument(text: string): Promise<void> {
    const { out } = this.#flags
    if (out !== undefined) {
      await writeFileAtomically(out, text)
      this.io.note(`Wrote ${out}`)
    } else if (!this.jsonEnabled()) this.io.write(process.stdout, printableLines(text))
  }

  /** Prints the error that `run` has thrown, and sets the exit code. oclif calls it. */
  protected override async catch(error: Error): Promise<void> {
    await this.io.endProgress()
    process.exitCode = exitCodeOf(error)
    if (this.jsonEnabled() || this.#flags.format === 'json')
      this.logJson({ error: toErrorReport(error) })
    // `INTERRUPTED` is only thrown before any password has changed. After that, a signal pauses the
    // change, and the command returns a result.
    else if (hasCode(error, 'INTERRUPTED')) this.cancel()
    else {
      // Only a command that has a plan could have changed an HSM.
      const isUnchanged = 'dry-run' in this.ctor.flags && process.exitCode === EXIT.nothingChanged
      this.io.endParagraph()
      this.io.note(...renderError(error, isUnchanged ? 'This run has changed no HSM.' : ''))
    }
  }

  /** Waits for notifications and output, and closes the logs. oclif calls it after every run. */
  protected override async finally(): Promise<void> {
    // The result is already printed, so a slow receiver delays only the exit.
    await this.outbox.flush()
    this.logs.close()
    this.io.removeAllListeners()
    await this.io.endProgress()
    this.#removeSignalHandlers?.()
  }

  /** Checks that the file of `--out` can be written, and takes the format from its extension. */
  async #checkOutputFile({ out }: SharedFlags): Promise<void> {
    if (out === undefined || this.formats.length === 0) return
    this.format ??= formatFromExtension(out, this.formats)
    await requireOutputPath(out)
    await requireNoRecord(out)
  }
}

/**
 * Returns a flag's value if it has exactly one. Several values of `--profile` only say where to
 * search, so none of them replaces a family's profile.
 */
function singleValue(parsed: unknown): string | undefined {
  const values = [parsed ?? []].flat()
  return values.length === 1 ? String(values[0]) : undefined
}
