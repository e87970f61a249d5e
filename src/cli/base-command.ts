import { Command, type Interfaces } from '@oclif/core'
import type { AwsScope } from '../aws/aws.js'
import { openAws } from '../aws/open-aws.js'
import type { CommandName, FlagValues } from '../core/errors/command.js'
import { commandsAsText, LockstepCommand } from '../core/errors/command.js'
import { EXIT, exitCodeOf, hasCode } from '../core/errors/errors.js'
import { mapGlobalFlags, envVariableOf } from '../core/errors/global-flags.js'
import type { RegionName } from '../core/ids.js'
import type { Io } from '../core/io/io.js'
import { Skip } from '../core/model/skip.js'
import { writeFileAtomically } from '../core/os/files.js'
import { formatList } from '../core/text/format.js'
import { formatJson, printableLines } from '../core/text/printable.js'
import { Families } from '../family/context/families.js'
import { type FamilyContext, type OpenOptions, openFamily } from '../family/context/family.js'
import type { ResultSummary } from '../family/results/command-result.js'
import { aggregateResults, exitCodeFor } from '../family/results/command-result.js'
import { localSettingsOf } from '../family/settings/settings.js'
import { readSettingsFile, type SettingsFile } from '../family/settings/settings-file.js'
import { Transcript } from '../hsm/api/transcript.js'
import { Outbox } from './outbox.js'
import {
  type Format,
  formatFromExtension,
  type LogFile,
  openLogFile,
  requireNoRecord,
  requireOutputPath,
} from './output-files.js'
import type { Block } from './render/blocks.js'
import { problem } from './render/blocks.js'
import { formatForStream } from './render/lines.js'
import { TerminalIo } from './terminal/terminal-io.js'
import { renderError, toErrorReport, usageError } from './views/errors.js'

/** One Ctrl-C can arrive twice: from the terminal, and from a wrapper such as `timeout` or `npx`. */
const SAME_CTRL_C_MS = 1000

type Values = Record<string, unknown>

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

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * Matches a password source that must not be printed, because it may contain the password itself:
 * any `command:`, and an `env:` whose value doesn't look like the name of a variable.
 */
const MAY_CONTAIN_PASSWORD = /command:|env:(?![A-Z_]+\d?$)/

/**
 * The base class of all commands. It handles the shared flags, output, errors and signals.
 * Results go to stdout, and everything else to stderr. With `--json`, oclif prints the return value
 * of `run` as the result.
 */
export abstract class BaseCommand extends Command {
  static override enableJsonFlag = true

  /** The command as people type it, such as `rotate start`. */
  protected readonly commandName = this.id?.replace(':', ' ') ?? ''
  readonly #stop = new AbortController()
  protected readonly io = new TerminalIo(this.#stop.signal, (added) => this.rerun(added))
  protected readonly outbox = new Outbox(this.io, this.commandName)
  /**
   * Shared by all families, so that the operator types an MFA code only once, and lockstep waits
   * only once for a Region that doesn't answer.
   */
  protected readonly aws = openAws(this.io)
  /**
   * The formats that this command can write to `--out`. If the list is empty, `parse` checks
   * neither the file's extension nor whether the file can be written.
   */
  protected readonly formats: readonly Format[] = []
  /** The format that `--format` or the extension of `--out` asks for. Set by `parse`. */
  protected format: Format | undefined
  /** Collects the dialog with AWS's utility. Set by `parse` if `--transcript` was given. */
  protected transcript: Transcript | undefined
  /** The Regions and HSMs of all `--skip` flags. Set by `parse`. */
  protected skip = Skip.NOTHING
  /** Where the command acts, and with which role. */
  protected scopes: readonly Pick<AwsScope, 'region' | 'roleArn'>[] = []
  /** What the operator reads after Ctrl-C, once a change has begun. */
  protected readonly cancelMessages: Record<'canceling' | 'canceled' | 'exited', Block[]> = {
    canceling: ['Canceling. lockstep first tries to start any applications that it has stopped.'],
    // The run may have taken over from another run, so it can't claim that nothing has changed.
    canceled: [
      'Canceled before any password was set. To see the state of each Region:',
      new LockstepCommand('status'),
    ],
    exited: [
      'Exited in the middle of a change, so applications may be stopped. To see how far it got:',
      new LockstepCommand('status'),
    ],
  }
  /** What is true if the operator cancels before a change has begun. */
  protected readonly unchangedText: string = 'Nothing has changed.'
  #flags: SharedFlags = {}
  /** The arguments and flags as they were typed. */
  #tokens: Interfaces.ParserOutput['raw'] = []
  #settingsFile: Promise<SettingsFile> | undefined
  #eventsFile: LogFile | undefined
  #transcriptFile: LogFile | undefined
  /** When the first Ctrl-C came, by `performance.now()`. */
  #firstCtrlCAt: number | undefined

  /**
   * Parses the command line, applies the shared flags, and starts to handle signals. It also opens
   * or checks the output files, so that an unwritable file is found before anything changes.
   */
  protected override async parse<F extends Values, B extends Values, A extends Values>(
    options?: Interfaces.Input<F, B, A>,
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    // Set in advance, or a wrong flag would also make oclif warn that the command never parsed its
    // flags.
    this.parsed = true
    const parsed = await super.parse(options).catch((error) => {
      throw usageError(error, this.ctor)
    })
    this.#flags = parsed.flags as SharedFlags
    this.#tokens = parsed.raw
    this.io.globalFlags = mapGlobalFlags((name) => onlyValue(parsed.flags[name]))
    this.skip = Skip.combine(this.#flags.skip)
    this.io.verbose = this.#flags.verbose === true
    this.io.isJob = this.#flags.due === true
    this.format = this.#flags.format
    await this.#openFiles(this.#flags)
    this.io.expectOutput()
    for (const signal of SIGNALS) process.on(signal, this.#onSignal)
    return parsed
  }

  /** Reads lockstep.yaml, or the file of `--file`. Later calls return the same result. */
  protected readSettings(): Promise<SettingsFile> {
    this.#settingsFile ??= readSettingsFile(this.io.globalFlags.file)
    return this.#settingsFile
  }

  /**
   * Opens the named families, or all families if none is named. If there are several, each line of
   * progress includes its family's name.
   * @param lost the Regions of `--lost`, which are skipped like those of `--skip`
   */
  protected async openFamilies(
    named: readonly string[] = [],
    optionsOf = (_name: string): OpenOptions => ({}),
    lost: readonly RegionName[] = [],
  ): Promise<Families> {
    const all = (await this.readSettings()).names
    const names = named.length > 0 ? [...new Set(named)] : all
    const isWholeFile = all.length > 1 && all.every((name) => names.includes(name))
    const skip = this.skip.withRegions(lost)
    const families = await Families.open(
      names,
      (name, shared) => {
        const io = names.length > 1 ? this.io.forFamily(name) : this.io
        return this.openFamily(name, { ...optionsOf(name), ...shared, isWholeFile }, io)
      },
      skip,
    )
    this.scopes = families.opened
      .flatMap(({ settings }) => localSettingsOf(settings))
      .filter(({ region }) => !skip.regions.includes(region))
    return families
  }

  /** Opens the named family. The name may be left out if the settings have only one family. */
  protected async openFamily(
    name?: string,
    options?: OpenOptions,
    io: Io = this.io,
  ): Promise<FamilyContext> {
    const settings = (await this.readSettings()).family(name)
    const { transcript, aws } = this
    // In a hook, the flags default to those of the hook's run.
    const globalFlags = mapGlobalFlags(
      (name) => this.io.globalFlags[name] ?? process.env[envVariableOf(name)],
    )
    const shared = { ...globalFlags, transcript, services: { aws } }
    return openFamily(settings, io, { ...shared, ...options })
  }

  /** Returns this run's own command with some flags added. See `Io.rerun`. */
  protected rerun(added: FlagValues = {}): LockstepCommand | null | undefined {
    if (Object.keys(added).some((name) => !(name in this.ctor.flags))) return null
    if (this.argv.some((word) => MAY_CONTAIN_PASSWORD.test(word))) return undefined
    const args: string[] = []
    const flags: Record<string, string[] | true> = {}
    function add(name: string, value: string | readonly string[] | true): void {
      const before = Array.isArray(flags[name]) ? flags[name] : []
      flags[name] = value === true || [...new Set(before.concat(value))]
    }
    for (const token of this.#tokens) {
      if (token.type === 'arg') args.push(token.input)
      else add(token.flag, this.ctor.flags[token.flag]?.type === 'option' ? token.input : true)
    }
    // Pasting one --retry after another would lock the user, so no step repeats that flag.
    if (added['retry'] && flags['retry']) return null
    delete flags['retry']
    delete flags['yes']
    // Printing adds this again, except after a check.
    delete flags['role-name']
    for (const [name, value] of Object.entries(added)) {
      if (value) add(name, value)
      else delete flags[name]
    }
    return new LockstepCommand(this.commandName as CommandName, flags, args)
  }

  /**
   * Shows a plan, and returns whether to carry it out. In a dry run, the plan is the result.
   * @param question null if the plan has a blocker
   */
  protected async confirm(plan: readonly Block[], question: string | null): Promise<boolean> {
    this.io.endParagraph()
    if (this.#flags['dry-run']) {
      this.print(...plan, ...this.#warnOfRoleName(), '')
      return false
    }
    this.io.note(...plan, ...this.#warnOfRoleName(), '')
    return question !== null && (this.#flags.yes || this.io.askYesNo(question))
  }

  #warnOfRoleName(): Block[] {
    const regions = new Set(this.scopes.flatMap(({ region, roleArn }) => (roleArn ? [] : region)))
    if (!this.io.globalFlags['role-name'] || regions.size === 0) return []
    const text = `--role-name has no effect in ${formatList([...regions])}. Without a role-arn, lockstep uses your own credentials.`
    return [problem('warning', text)]
  }

  /** Shows the last screen of a change, and sets the exit code by the worst of its endings. */
  protected async showResults(
    endings: readonly ResultSummary[],
    screen: readonly Block[],
  ): Promise<void> {
    await this.io.endProgress()
    const whole = aggregateResults(endings)
    if (!whole.changed && endings.some(({ outcome }) => outcome === 'declined')) this.cancel()
    // A record that couldn't be written has set the exit code already.
    process.exitCode = exitCodeFor(whole) || process.exitCode
    if (this.#flags['dry-run'] && !process.exitCode)
      this.io.note('This was a dry run. No HSM has changed.')
    if (screen.length > 0) this.io.endParagraph()
    // If there is nothing but errors, the screen goes where errors go, also with `--json`.
    if (endings.every(({ error }) => error !== null)) this.io.note(...screen)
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

  protected override async finally(): Promise<void> {
    // The result is already printed, so a slow receiver delays only the exit.
    await this.outbox.flush()
    this.#writeTranscript()
    this.#transcriptFile?.close()
    this.io.removeAllListeners()
    this.#eventsFile?.close()
    await this.io.endProgress()
    for (const signal of SIGNALS) process.off(signal, this.#onSignal)
  }

  async #openFiles({ events, transcript, out }: SharedFlags): Promise<void> {
    if (out !== undefined && this.formats.length > 0) {
      this.format ??= formatFromExtension(out, this.formats)
      await requireOutputPath(out)
      await requireNoRecord(out)
    }
    if (events !== undefined) {
      this.#eventsFile = await openLogFile(events, this.io)
      this.io.on('event', (event) => {
        const replacer = commandsAsText(this.io.globalFlags)
        this.#eventsFile?.append(`${JSON.stringify({ at: new Date(), ...event }, replacer)}\n`)
      })
    }
    if (transcript !== undefined) {
      this.#transcriptFile = await openLogFile(transcript, this.io)
      this.transcript = new Transcript()
      this.io.note(`The transcript goes to ${transcript}. Read it before you share it.`)
    }
  }

  #writeTranscript(): void {
    if (this.transcript === undefined) return
    const title = `${this.commandName}, exit code ${process.exitCode ?? EXIT.done}`
    this.#transcriptFile?.append(this.transcript.format(title))
  }

  /**
   * Asks the run to cancel, and leave applications working. Only a second Ctrl-C exits at once. Other signals
   * don't count, because a single `systemctl stop` or a closed terminal sends several of them.
   */
  readonly #onSignal = async (signal: NodeJS.Signals): Promise<void> => {
    const { hasBegun } = this.io
    if (hasBegun && !this.#stop.signal.aborted) {
      const { canceling } = this.cancelMessages
      // The terminal has just printed "^C", without a line break.
      if (signal === 'SIGINT')
        this.io.note('', ...canceling, 'To exit now without that, press Ctrl-C again.')
      else this.io.note(...canceling)
    }
    this.#stop.abort(signal)
    if (signal !== 'SIGINT') return
    this.#firstCtrlCAt ??= performance.now()
    if (performance.now() - this.#firstCtrlCAt < SAME_CTRL_C_MS) return
    void this.io.endProgress()
    process.exitCode = hasBegun ? EXIT.paused : EXIT.nothingChanged
    this.#writeTranscript()
    if (hasBegun) this.io.note('', ...this.cancelMessages.exited)
    await this.io.endProgress()
    process.exit()
  }
}

/** Returns a flag's value. Several values of `--profile` say where to search, and replace nothing. */
function onlyValue(parsed: unknown): string | undefined {
  const values = [parsed ?? []].flat()
  return values.length === 1 ? String(values[0]) : undefined
}
