import { hostname } from 'node:os'
import type { Interfaces } from '@oclif/core'
import type { LockChoice } from '../adapters/rotation-state.js'
import { systemUser } from '../adapters/system-user.js'
import { noteWorkDone } from '../adapters/terminal/output.js'
import type { UtilityConfig } from '../domain/config-files.js'
import type { CredentialStore } from '../domain/credential-store.js'
import { EXIT, type ExitCode, OperatorError, usageError } from '../domain/errors.js'
import type { HsmConsole } from '../domain/hsm-console.js'
import type { RotationId } from '../domain/ids.js'
import { type LockForm, parseLockForm } from '../domain/lock-form.js'
import type { Roster } from '../domain/roster.js'
import { followReadable } from '../domain/rotation/follow-rotation.js'
import type { RotationLedger } from '../domain/rotation/ledger.js'
import { exitCodeFor, type RotationDocument, rotationDocument } from '../domain/rotation/outcome.js'
import type { RunEventFields } from '../domain/rotation/picture/run-event.js'
import type { Provenance } from '../domain/rotation/provenance.js'
import { type Rotation, rotationOf } from '../domain/rotation/rotation.js'
import type { SecretSource } from '../domain/secret-source.js'
import type { Settings } from '../domain/settings.js'
import { outOfSupport } from '../domain/utility/support.js'
import type { UtilityName } from '../domain/utility/utility.js'
import type { RollbackOutlook } from '../use-cases/rotation/open/rollback-outlook.js'
import { RollbackRefused } from '../use-cases/rotation/open/rollback-refused.js'
import type { StartPorts } from '../use-cases/rotation/ports.js'
import { attendedConsole } from './attended-console.js'
import { BaseCommand, type Given, renderError, type Words } from './base-command.js'
import { FollowedRun } from './followed-run.js'
import { eventReader, notified, type OpenFollower } from './followers.js'
import { interruption } from './interrupted.js'
import { type Interrupts, leaveOnInterrupt, listenForInterrupts, patiently } from './interrupts.js'
import { readNotifying } from './notifying.js'
import { openStore, type StoreUse } from './open-store.js'
import type { SomeFlagValues } from './options/flags.js'
import type { WhoWorks } from './provenance.js'
import { lastingSettings } from './rotation-defaults.js'
import { type FoundTarget, findTarget, type RotationTarget } from './rotation-target.js'
import { silenceLimits } from './run-options.js'
import type { Opening } from './views/closing.js'

/** What a command that begins something is given: what this machine keeps of it, and who follows it. */
export type BeginPorts = Pick<
  StartPorts,
  'locks' | 'shelf' | 'refusedLogins' | 'newRotationId' | 'clock' | 'stop' | 'progress' | 'who' | 'version' | 'settings'
> & {
  /** Waits until what has ended is shown. */
  readonly settle: () => Promise<void>
}

/** Options of every command that writes to HSMs. */
export const WRITE_OPTIONS = [
  'OFFICER',
  'STORE',
  'APPROVALS',
  'HOOKS',
  'NOTIFICATIONS',
  'RECORD',
  'AWS',
  'file',
  'yes',
  'pause-before',
  'wait-for-drain',
  'allow-unreachable',
  'retry-officer',
  'lockout-limit',
  'silence-timeout',
  'lock',
  'events',
] as const

/** What the commands that write to HSMs share. */
export abstract class RotationCommand extends BaseCommand {
  /** What the journal keeps of the flags. */
  #settings: Settings = {}
  /** Name of the family that the command was given. */
  #family: string | null = null
  /** Who is behind it, and with what the work is done; asked for while the HSMs are looked at. */
  #provenance: (() => Promise<Provenance>) | null = null
  /** How the store was opened, for commands that are suggested. */
  #opening: Opening = {}
  readonly #followed = new FollowedRun((text) => this.note(text))
  /** How it stood when it was shown last. */
  #shown: RotationDocument | null = null
  /** Whether stdout is for events, and words for people go to stderr. */
  #tellsOnStdout = false

  protected override async parse<F extends Words, B extends Words, A extends Words>(
    options?: Interfaces.Input<F, B, A>,
    argv?: string[],
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    const parsed = await super.parse(options, argv)
    const { family } = parsed.args as Words
    this.#family = typeof family === 'string' ? family : null
    this.#settings = lastingSettings(parsed.flags, process.cwd(), this.#family)
    return parsed
  }

  /** Events begin before anything else is looked for: a file that cannot be written changes nothing, and a refusal is told. */
  protected override async defaultsFor(given: Given): Promise<readonly Settings[]> {
    const { events } = given.flags
    if (typeof events === 'string') await this.tellEvents(events)
    return super.defaultsFor(given)
  }

  override log(text = ''): void {
    if (this.#tellsOnStdout) this.note(text)
    else super.log(text)
  }

  protected override async finally(error: Error | undefined): Promise<void> {
    await super.finally(error)
    const exitCode = (process.exitCode ?? EXIT.done) as ExitCode
    this.#followed.tellEnd(this.#shown, exitCode, error && this.describe(error))
    if (!(await patiently(this.#followed.endTelling()))) this.#followed.endTellingNow()
  }

  /** Who does the work, by which version, and with which settings: what a journal says of an invocation. */
  protected invocation(): Pick<StartPorts, 'who' | 'version' | 'settings' | 'provenance'> {
    const provenance = this.#provenance
    return {
      ...(provenance === null ? {} : { provenance }),
      who: { user: systemUser(), host: hostname(), pid: process.pid },
      version: this.config.version,
      settings: this.#settings,
    }
  }

  /**
   * Begins to find out who is behind it. Nobody waits for that before the journal is written.
   * @param hsms what the work is done with
   */
  protected async noteWho(flags: SomeFlagValues<'RECORD'>, who: WhoWorks, hsms: HsmConsole): Promise<void> {
    const { findProvenance } = await import('./provenance.js')
    this.#provenance = await findProvenance(flags, who, hsms, this.wiring)
  }

  /** Opens the store, before anything is asked of AWS or an HSM. */
  protected openStore(
    flags: SomeFlagValues<'STORE'>,
    source: SecretSource,
    use: StoreUse = {},
  ): Promise<CredentialStore> {
    this.#opening = flags
    return openStore(flags, source, use, this.wiring, (text) => this.note(text))
  }

  /** Asks AWS for the clusters that are meant, and says what people should know of them. */
  protected async find(target: RotationTarget): Promise<FoundTarget> {
    const found = await findTarget(target, this.wiring)
    for (const warning of found.warnings) this.note(warning)
    return found
  }

  /** @param roster every HSM of the clusters that may be spoken to */
  protected async console(
    flags: SomeFlagValues<'silence-timeout'>,
    config: UtilityConfig,
    roster: Roster,
  ): Promise<HsmConsole> {
    const console = await this.wiring.console({
      config,
      roster,
      ...silenceLimits(flags, config.utility),
    })
    return attendedConsole(console, this.#followed.say)
  }

  /** Says so where AWS does not support the utility any more. What is wrong with the program itself is told once it is needed. */
  protected async noteSupport(hsms: HsmConsole): Promise<void> {
    const version = await hsms.version().catch(() => null)
    const text = outOfSupport(hsms.utility, version, new Date())
    if (text !== null) this.note(text)
  }

  /**
   * Tells people elsewhere of this run from now on, unless it only looks.
   * @throws {OperatorError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`, `LITERAL_SECRET` (exit 2)
   */
  protected async notify(flags: SomeFlagValues<'NOTIFICATIONS' | 'dry-run'>): Promise<void> {
    if (flags['dry-run'] === true) readNotifying(flags)
    else await this.tell(await notified(flags, this.#family, this.wiring, this.#followed.say))
  }

  /** A list on a terminal, lines elsewhere; both on stderr. @param plain lines on a terminal too */
  protected async progressView({ plain = false } = {}): Promise<FollowedRun> {
    const { picture } = this.#followed
    const onTerminal = process.stdout.isTTY === true && process.stderr.isTTY === true
    if (onTerminal && !plain && !this.jsonEnabled() && !this.#tellsOnStdout) {
      const { listView } = await import('../adapters/terminal/stage-list.js')
      this.#followed.showOn(await listView(process.stderr, picture))
    } else {
      const { plainView } = await import('../adapters/terminal/progress.js')
      this.#followed.showOn(plainView((line) => this.note(line), picture))
    }
    return this.#followed
  }

  /**
   * What `--lock` names.
   * @throws {OperatorError} `LOCK_MALFORMED` (exit 2)
   */
  protected lockForm({ lock }: SomeFlagValues<'lock'>): LockForm | undefined {
    return lock === undefined || lock === '' ? undefined : parseLockForm(lock)
  }

  /** The lock of this machine and the shared one, whose lease outlasts the longest command of the utility. */
  protected lockChoice(
    form: LockForm | undefined,
    flags: SomeFlagValues<'silence-timeout' | 'endpoint-url'>,
    utility: UtilityName,
  ): LockChoice {
    const { commandMs } = silenceLimits(flags, utility)
    const shared = form && { form, commandMs, notice: (text: string) => this.note(text) }
    return { endpointUrl: flags['endpoint-url'], shared }
  }

  /**
   * Listens for Ctrl-C.
   * @param rotationId the rotation that is worked on, once there is one
   * @param begun whether its work has begun: then the first Ctrl-C asks it to finish the HSM in hand
   */
  protected async listen(rotationId: () => RotationId | null, begun: () => boolean): Promise<Interrupts> {
    const leave = await this.leaveWith(rotationId, begun)
    return listenForInterrupts(this.#followed.say, leave)
  }

  /** As `listen`, where the first Ctrl-C leaves, because nothing in hand has to be finished. */
  protected async listenToLeave(rotationId: () => RotationId | null, begun = () => false): Promise<Interrupts> {
    return leaveOnInterrupt(await this.leaveWith(rotationId, begun))
  }

  /**
   * Begins something that gets a journal: with Ctrl-C that finishes the HSM in hand, and its progress on the screen.
   * @param work what is begun, with the ports that follow it
   */
  protected async begin(lock: LockChoice, work: (ports: BeginPorts) => Promise<Rotation>) {
    const state = await this.wiring.rotationPorts(lock)
    let begun = false
    let rotationId: RotationId | null = null
    const stop = await this.listen(
      () => rotationId,
      () => begun,
    )
    const view = await this.progressView()
    try {
      const rotation = await work({
        ...state,
        stop,
        newRotationId: () => {
          rotationId = state.newRotationId()
          return rotationId
        },
        progress: (event) => {
          // The journal has its first line by then, and there is something to resume.
          if (event.kind === 'stage-started' && event.stage !== 'preflight') begun = true
          view.progress(event)
        },
        settle: () => view.settle(),
        ...this.invocation(),
      })
      await view.end()
      return await this.showRotation(rotation)
    } finally {
      await view.end()
      stop.release()
    }
  }

  /** That nobody else is kept off, where it is so. */
  protected noteLocalLock(form: LockForm | undefined, what: string): void {
    if (form !== undefined) return
    this.note(
      `The lock holds on this machine only: see to it that nobody starts the same ${what} elsewhere, or give --lock.`,
    )
  }

  /** @throws {OperatorError} `EVENTS_AND_JSON`, `EVENTS_UNWRITABLE` (exit 2) */
  private async tellEvents(target: string): Promise<void> {
    this.#tellsOnStdout = target === '-'
    if (this.#tellsOnStdout && this.jsonEnabled()) {
      throw usageError('EVENTS_AND_JSON', '--events - and --json both want stdout', ['--events FILE --json'])
    }
    await this.tell(eventReader(target, this.#followed.say))
  }

  /** Tells somebody of this run from its beginning on. @param open null where nobody wants to know */
  private async tell(open: OpenFollower | null): Promise<void> {
    if (open !== null) await this.#followed.tell(this.beginning(), open)
  }

  private beginning(): RunEventFields {
    const { who: operator, version } = this.invocation()
    return { event: 'started', command: this.id?.replaceAll(':', ' ') ?? '', version, operator }
  }

  private async leaveWith(rotationId: () => RotationId | null, begun: () => boolean): Promise<() => void> {
    const rotationNow = await this.wiring.rotationNow()
    return () => {
      this.#followed.letGo()
      const id = rotationId()
      const rotation = id === null ? null : rotationNow(id)
      const { document, exitCode } = interruption(rotation, begun())
      const { error } = document
      this.#followed.tellEnd('cells' in document ? document : null, exitCode, error)
      this.#followed.endTellingNow()
      if (this.jsonEnabled()) this.logJson(document)
      else if (error !== undefined) this.note(renderError(error))
      process.exit(exitCode)
    }
  }

  /**
   * Shows how a rotation stands and leaves with its exit code.
   * @param isHistory whether newer runs have given something else since
   */
  protected async showRotation(rotation: Rotation, isHistory = false): Promise<RotationDocument> {
    const document = await this.documentOf(rotation)
    process.exitCode = exitCodeFor(document)
    this.#shown = document
    noteWorkDone()
    await this.print(document, null, isHistory ? null : this.#opening)
    return document
  }

  /**
   * A refusal to take a rotation up: the document is still the rotation's, with the error added.
   * @throws the error itself where there is no such rotation
   */
  protected async showRefusal(rotationId: RotationId, error: unknown): Promise<RotationDocument> {
    if (!(error instanceof OperatorError)) throw error
    const ledger = await this.readLedger(rotationId)
    if (ledger === null) throw error
    const told = asPaused(error, ledger.hasChanged)
    const document = { ...(await this.documentOf(rotationOf(ledger))), error: this.describe(error) }
    this.#shown = document
    process.exitCode = told.exitCode
    if (this.jsonEnabled()) return document
    // What it is refused for is told by itself; a rotation that stands half-way is shown with it.
    if (told.exitCode !== EXIT.paused) throw told
    await this.print(document, ledger)
    return document
  }

  private async documentOf(rotation: Rotation): Promise<RotationDocument> {
    const journal = await (await this.wiring.journals()).head(rotation.facts.rotationId)
    return { ...rotationDocument(rotation), ...(journal === null ? {} : { journal }) }
  }

  /** @param known its journal, where it was read already */
  private async print(
    document: RotationDocument,
    known: RotationLedger | null,
    opening: Opening | null = this.#opening,
  ): Promise<void> {
    if (this.jsonEnabled()) return
    const { renderPause, renderRotation } = await import('./views/rotation.js')
    this.log(renderRotation(document, { opening }))
    const pause = renderPause(document, await this.outlook(document, known))
    if (pause !== null) this.note(pause)
  }

  /** What would come of a rollback of a rotation that is paused; null of any other, or where its journal cannot be read. */
  private async outlook(
    { outcome, rotationId }: RotationDocument,
    known: RotationLedger | null,
  ): Promise<RollbackOutlook | null> {
    if (outcome !== 'paused') return null
    const ledger = known ?? (await this.readLedger(rotationId))
    if (ledger === null) return null
    const { rollbackOutlook } = await import('../use-cases/rotation/open/rollback-outlook.js')
    return rollbackOutlook(ledger)
  }

  /** A rotation as its journal tells it; null where that cannot be read to its end. */
  private async readLedger(rotationId: RotationId): Promise<RotationLedger | null> {
    const { ledger, trouble } = await followReadable(await this.wiring.journals(), rotationId)
    return trouble === null ? ledger : null
  }
}

const CHANGED_NOTHING: readonly ExitCode[] = [EXIT.refused, EXIT.interrupted]

/**
 * A refusal to take up a rotation that has changed something pauses it: "nothing has changed" would be wrong. A refused rollback
 * stays a refusal.
 */
const asPaused = (error: OperatorError, hasChanged: boolean): OperatorError =>
  !hasChanged || !CHANGED_NOTHING.includes(error.exitCode) || error instanceof RollbackRefused
    ? error
    : new OperatorError(error.code, error.message, {
        suggestions: error.suggestions,
        transcript: error.transcript,
        exitCode: EXIT.paused,
        cause: error,
      })
