import { isSkipped } from '../../clusters/choose-clusters.js'
import { refOf } from '../../clusters/cluster.js'
import { awsInventory } from '../../clusters/open-aws.js'
import { systemClock } from '../../common/clock.js'
import { EXIT, usageError } from '../../common/errors.js'
import { parseUserRef, type UserKey } from '../../common/hsm-user.js'
import { Secret } from '../../common/secret.js'
import { concludeRotation } from '../../rotation/conclude.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import type { PendingRecord } from '../../rotation/pending-record.js'
import { ProblemError } from '../../rotation/problem.js'
import { resumeRotation } from '../../rotation/resume.js'
import { type Summary, summarize } from '../../rotation/summary.js'
import { secretSource } from '../../secrets/secret-source.js'
import type { Store } from '../../store/store.js'
import { formatCommand } from '../advice/command-line.js'
import { readNewPasswords, resolveNewPasswords } from '../inputs/passwords.js'
import type { FlagValues } from '../options/flags.js'
import { type Run, withProgress } from '../progress/with-progress.js'
import { askToTakeOver, readAdminsAndApprovers, writingPorts } from './change-inputs.js'
import { awsFor, identitiesFor, invocationOf, type RunFlags, readingPorts, readRunOptions } from './engine-inputs.js'
import { ExistingRotationCommand } from './existing-rotation-command.js'

type Flags = FlagValues<'rotate rollback'> & RunFlags
type Command = 'resume' | 'rollback'

/** `rotate resume` and `rotate rollback`. They decide from the store, so they work the same on every host. */
export abstract class ResumeCommand extends ExistingRotationCommand {
  protected async continueRotation(command: Command, flags: Flags) {
    const document = await withProgress(this.output, flags, async (run) => {
      readRunOptions(flags)
      this.#requireStore(flags)
      const store = await this.openStore(flags, true)
      const { record, ...located } = await this.locate(flags, store)
      if (record !== undefined) return this.#resume(command, flags, record, store, run)
      const isRunning = await this.runningCheck(flags)
      const ports = { journals: journalDirectory(), store, clock: systemClock, isRunning }
      return (await concludeRotation({ ...located, command }, ports)).summary
    })
    if (flags['dry-run'] && document.error === null && document.outcome === 'paused') {
      this.note(`Dry run: ${command} would continue. Logins and HSMs weren't checked.`)
      process.exitCode = EXIT.done
    }
    return document
  }

  async #resume(command: Command, flags: Flags, record: PendingRecord, store: Store, run: Run): Promise<Summary> {
    const options = readRunOptions(flags)
    const skip = [...options.skip, ...record.skipped.flatMap(({ clusterId, hsmId }) => (hsmId ? [] : clusterId))]
    const scope = { clusters: record.clusters.map(refOf), skip, users: record.users.map(parseUserRef) }
    for (const hook of ['before-change', 'after-change'] as const) {
      const wasTyped = this.journal?.runs.some(({ invocation }) => invocation.flags.includes(`--${hook}`))
      if (wasTyped && flags[hook] === undefined)
        this.note(`Warning: an earlier run had --${hook}, and this one doesn't.`)
    }
    const aws = await awsFor(flags, scope.clusters, run)
    const admins = await readAdminsAndApprovers(flags, scope)
    const passwords = await this.#passwords(flags, record)
    const used = record.clusters.filter((cluster) => !isSkipped(cluster, skip))
    const [identities, reading, writing] = await Promise.all([
      identitiesFor(aws, used),
      readingPorts(flags, record.utility, run),
      writingPorts(flags, record.utility, run),
    ])
    const facts = { version: this.config.version, identities, store: store.description, admins: admins.names }
    const invocation = await invocationOf(flags, run, { aws, clusters: record.clusters }, facts)
    const state = await resumeRotation(
      { ...options, ...passwords, command, record, invocation, leased: Boolean(flags.lock) },
      {
        ...reading,
        ...writing,
        ...admins.ports,
        store,
        inventory: awsInventory(aws),
        confirm: async (question) => (question.about === 'takeover' ? askToTakeOver(flags, question.owner, run) : true),
        ...run.begin(),
      },
    )
    return summarize(state)
  }

  /** A typed `--new-password` replaces pending passwords. The family's only serves a user that has none. */
  async #passwords(flags: Flags, record: PendingRecord) {
    const [users, secrets] = [record.users.map(parseUserRef), secretSource()]
    const typed = readNewPasswords(this.typed['new-password'] as readonly string[] | undefined, users)
    const replacements = new Map<UserKey, Secret>()
    for (const [user, password] of await resolveNewPasswords(typed, secrets)) {
      if (!(password instanceof Secret)) throw new ProblemError({ code: 'CANNOT_REPLACE_PASSWORD' })
      replacements.set(user, password)
    }
    const newPasswordOf = async (user: UserKey): Promise<Secret | null> => {
      const form = readNewPasswords(flags['new-password'], users).get(user)
      const password = form && (await resolveNewPasswords(new Map([[user, form]]), secrets)).get(user)
      return password instanceof Secret ? password : null
    }
    return { replacements, newPasswordOf }
  }

  /** A journal has no settings, but it has the flags of the last run. */
  #requireStore(flags: Flags): void {
    if (flags.store !== undefined) return
    const earlier = { ...this.earlierLine(), command: 'rotate start' }
    const command = formatCommand(earlier, this.line.command, { rotation: this.journal?.record.rotationId ?? false })
    throw usageError('FLAG_MISSING', '--store is missing', [
      earlier.flags.includes('--store')
        ? { text: 'Repeat the flags of the last run', command }
        : 'Name the family, or add the --store and --admin of the start.',
    ])
  }
}
