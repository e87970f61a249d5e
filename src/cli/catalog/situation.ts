import { showCluster } from '../../clusters/cluster.js'
import { type UserKey, userName } from '../../common/hsm-user.js'
import type { Problem } from '../../common/problems/problem.js'
import type { Summary } from '../../rotation/history/summary.js'
import { exceptCold } from '../../rotation/record/cold.js'
import {
  type CommandLine,
  type FlagChanges,
  formatCommand,
  hasFlag,
  typedValues,
} from '../command-line.js'
import type { NextStep } from '../error-report.js'

const ONE_RUN = { 'new-password': false, 'dry-run': false, retry: false }

/**
 * For a command that sets no new password: the one that does more. Advice names that one if only
 * that takes the flag that helps.
 */
const DOES_THE_WORK: Readonly<Record<string, string>> = {
  doctor: 'rotate start',
  'rotate plan': 'rotate start',
  repair: 'rotate start',
  'dr failover': 'rotate start',
  'dr failback': 'rotate start',
  'rotate status': 'rotate resume',
  report: 'rotate resume',
}

/** The commands that try again by themselves if they stop before a record is written. */
const STARTS = ['doctor', 'rotate plan', 'rotate start', 'repair']

/** Builds the commands that work in the state that a rotation is in. */
export class Situation {
  /** @param summary null outside a rotation */
  constructor(
    readonly summary: Summary | null,
    readonly line: CommandLine,
    readonly problems: readonly Problem[] = summary?.problems ?? [],
    readonly isInFile = false,
  ) {}

  /** The same situation, for a mistake that is in lockstep.yaml instead of the command line. */
  inFile(): Situation {
    return new Situation(this.summary, this.line, this.problems, true)
  }

  /** A setting's name where the operator wrote it: `--store`, or `store` in lockstep.yaml. */
  setting(name: string): string {
    return this.isInFile ? name : `--${name}`
  }

  /** Another command, with the family and those typed flags that it accepts. */
  command(command: string, changes: FlagChanges = {}): string {
    return formatCommand(this.line, command, changes)
  }

  /** What this is about, for a sentence. */
  get noun(): 'repair' | 'rotation' {
    return this.summary?.repair || this.line.command === 'repair' ? 'repair' : 'rotation'
  }

  /** Whether the pending record was written. */
  get hasBegun(): boolean {
    return (
      this.summary !== null &&
      this.summary.outcome !== 'refused' &&
      this.summary.outcome !== 'planned'
    )
  }

  /**
   * The command that continues. A rollback that stopped before it changed the record's direction is
   * still a rollback.
   */
  get retryCommand(): string {
    const { summary, line } = this
    if (summary === null || this.isRecovery) return line.command
    if (summary.ofAdmin) return summary.repair ? 'repair' : 'rotate admin'
    if (!this.hasBegun) return STARTS.includes(line.command) ? line.command : 'rotate start'
    const rollsBack = summary.direction === 'back' || line.command === 'rotate rollback'
    return rollsBack && summary.rollback.possible !== false ? 'rotate rollback' : 'rotate resume'
  }

  /** A failover and a failback continue their own runs. */
  get isRecovery(): boolean {
    return this.line.command.startsWith('dr ')
  }

  /** Whether to advise a rollback as an alternative. */
  get offersRollback(): boolean {
    const { summary } = this
    if (summary?.ofAdmin || this.isRecovery) return false
    const isOpen = summary?.outcome === 'paused' || summary?.outcome === 'running'
    // If the record itself skips everything, the run stops before it knows, and nothing else helps.
    const isStuck = this.problems[0]?.code === 'EVERYTHING_SKIPPED' && !this.has('skip')
    return (
      isOpen && (summary.rollback.possible ?? isStuck) && this.retryCommand !== 'rotate rollback'
    )
  }

  /**
   * Says what to add to these steps' commands. Without a family, only the operator knows the
   * rotation's flags.
   */
  complete(steps: readonly NextStep[]): readonly NextStep[] {
    const { summary, line } = this
    const onlyReads = line.command === 'rotate status' || line.command === 'report'
    const lacksClusters = this.subjects === null && this.typed('source').length === 0
    const isIncomplete = summary !== null && line.family === null && (onlyReads || lacksClusters)
    if (!isIncomplete || steps.every(({ command }) => command === null)) return steps
    return [
      {
        text: 'Add the family to these commands, or else the flags of the start that they lack.',
        command: null,
      },
      ...steps,
    ]
  }

  /**
   * The rotation, if commands may name its users and clusters. Neither the store nor a family
   * confirms a journal's.
   */
  get subjects(): Summary | null {
    return this.summary?.journalOnly && this.line.family === null ? null : this.summary
  }

  /** For a command that takes only one user. Empty if no command may name one. */
  get firstUser(): readonly string[] {
    return (this.subjects?.users ?? this.typed('user')).slice(0, 1)
  }

  /** Whether the command names its clusters, so that advice inherits them. */
  get namesClusters(): boolean {
    return this.line.family !== null || this.has('source')
  }

  /** Whether a flag was typed. */
  has(flag: string): boolean {
    return hasFlag(this.line, flag)
  }

  typed(flag: string): readonly string[] {
    return typedValues(this.line, flag)
  }

  /**
   * The command that tries again with other flags. That needn't be the typed one.
   * @param toAdd the flags whose values only the operator knows
   */
  retry(changes: FlagChanges = {}, toAdd: readonly string[] = []): string {
    const { retryCommand } = this
    const needed = [...toAdd, ...Object.keys(changes).filter((flag) => changes[flag] !== false)]
    const fits = needed.every((flag) => flag in this.line.flagsOf(retryCommand))
    if (this.hasBegun)
      return this.onRotation(this.isRecovery && !fits ? 'rotate resume' : retryCommand, changes)
    return this.command(
      fits ? retryCommand : (DOES_THE_WORK[retryCommand] ?? retryCommand),
      changes,
    )
  }

  /** For a run that may have stopped before it replaced the pending password. */
  retryReplacing(changes: FlagChanges = {}): string {
    const isResume = this.line.command === 'rotate resume' && this.retryCommand === 'rotate resume'
    const mayReplace = isResume && this.summary?.rollback.reason !== 'too-late'
    return this.retry({
      ...(mayReplace && { 'new-password': this.typed('new-password') }),
      ...changes,
    })
  }

  /**
   * `rotate resume`, `rollback` or `status`. A repeated `--new-password` would replace the pending
   * password.
   */
  onRotation(command: string, changes: FlagChanges = {}): string {
    if (this.summary?.ofAdmin && !changes['watch']) {
      const { rotation: _, ...others } = changes
      const skip = this.summary.repair && this.typed('skip')
      return this.onAdmins(this.retryCommand, { skip, ...others })
    }
    const isNamed = this.line.family === null || this.typed('rotation').length > 0
    const rotation = isNamed && (this.summary?.rotationId ?? false)
    return formatCommand(this.line, command, { rotation, ...ONE_RUN, ...changes })
  }

  /** A command that changes the admins, whose store has their passwords by now. */
  onAdmins(command: string, changes: FlagChanges = {}): string {
    const dropped = { 'admin-password': false, 'discard-pending': false, skip: false }
    return this.command(command, { ...ONE_RUN, ...dropped, ...changes })
  }

  /** The command that copies the admin's password. There, `--admin` is a switch. */
  adminPassword(changes: FlagChanges): string {
    const user = this.typed('admin').map((name) => `CO:${userName(name)}`)
    return this.command('store get', {
      admin: true,
      user,
      alternate: false,
      store: false,
      ...changes,
    })
  }

  /** Whether the command that continues can skip anything. */
  get maySkip(): boolean {
    // A failback has no `--skip`, but the resume of its repair does.
    if (this.retryCommand === 'dr failback') return this.hasBegun
    return this.retryCommand !== 'rotate admin'
  }

  /** Another command for the clusters of this rotation. */
  onClusters(command: string, changes: FlagChanges = {}): string {
    const { clusters: all = [], cold: coldIds = [] } = this.subjects ?? {}
    const [source, ...destination] = exceptCold(all, coldIds).map(showCluster)
    const cold = all.filter(({ clusterId }) => coldIds.includes(clusterId)).map(showCluster)
    const isFamily = this.line.family !== null && this.typed('plan').length === 0
    const clusters =
      isFamily || source === undefined ? {} : { source, destination, cold, plan: false }
    return formatCommand(this.line, command, { ...clusters, ...changes })
  }

  /** The command that says how the clusters and users of this rotation are now. */
  check(changes: FlagChanges = {}): string {
    return this.onClusters('check', { retry: false, ...this.#userFlags(), ...changes })
  }

  /** A new rotation after this one, on all of its HSMs. */
  startAgain(newPassword: string | readonly string[], changes: FlagChanges = {}): string {
    return this.#onAllHsms('rotate start', { 'new-password': newPassword, ...changes })
  }

  /** A repair of all HSMs. */
  repair(changes: FlagChanges = {}): string {
    return this.#onAllHsms('repair', changes)
  }

  #onAllHsms(command: string, changes: FlagChanges): string {
    return this.onClusters(command, {
      skip: false,
      reason: false,
      'pause-before': false,
      'current-password': false,
      'no-rollback': false,
      'discard-pending': false,
      retry: false,
      ...this.#userFlags(),
      ...changes,
    })
  }

  /** With a family, the settings name the users. Others can write what the summary is made from. */
  #userFlags(): FlagChanges {
    const { subjects, line } = this
    if (line.family !== null || !subjects || subjects.ofAdmin) return {}
    return { user: subjects.users, ...(subjects.alternate && { alternate: true }) }
  }

  /** A flag's value for one user, if the rotation has several. */
  forUser(user: UserKey, value: string): string {
    return this.summary?.users.length === 1 || this.summary?.alternate ? value : `${user}=${value}`
  }
}
