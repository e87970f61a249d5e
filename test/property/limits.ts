import { advise, errorOf } from '../../src/cli/advice/advise.js'
import { adviseApplications } from '../../src/cli/advice/applications.js'
import { wordFinding } from '../../src/cli/check/words.js'
import type { ErrorReport, NextStep } from '../../src/cli/error-report.js'
import { LockstepError } from '../../src/common/errors.js'
import { parseSettings } from '../../src/family/settings.js'
import type { Summary } from '../../src/rotation/history/summary.js'
import { commandNamed, lineOf } from '../helpers/command-line.js'
import { FOREIGN } from '../helpers/mutations.js'
import { FAMILY, familyOf, isRecovery } from '../world/command.js'
import type { Machine } from '../world/machine.js'
import type { Call, Process } from '../world/process.js'
import type { Observer, World } from '../world/world.js'
import { errorOfRecovery } from './operator.js'

/**
 * The longest wait that a record may cause: the longest response timeout, and some room for clocks.
 */
const MAX_RUN_MS = 2 * 3_600_000

/**
 * Watches for what a writer of the store must never achieve: see SECURITY.md. It believes nothing
 * in the store.
 */
export class Limits implements Observer {
  readonly violations: string[] = []

  constructor(private readonly world: World) {
    world.observer = this
  }

  report(violation: string): void {
    this.violations.push(violation)
    this.world.note(`WRONG: ${violation}`)
  }

  sent({ name, target, user, password }: Call): void {
    if (target === undefined) return
    const { clusters, users } = this.world
    const isAdminsLogin = user === 'admin' && (name === 'login' || name === 'sign')
    if (!clusters.some(({ id }) => id === target.clusterId))
      this.report(`${name} on a cluster outside the family`)
    if (user && !users.includes(user) && !isAdminsLogin)
      this.report(`${name} of a user outside the family`)
    if (/\p{Cc}/u.test(password ?? '')) this.report(`${name} types a control character`)
  }

  tookEffect(): void {}

  waits(): void {}

  /**
   * Checks a command that has ended, and returns its advice.
   * @throws what would be a bug of the program
   */
  adviceOf(process: Process, startedAt: number): ErrorReport | null {
    if (this.world.time.ms - startedAt > MAX_RUN_MS) this.report('a run waits for hours')
    const [command = '', ...flags] = process.commandLine.split(' ')
    if (command === 'check') return this.#readCheck(process, flags)
    if (isRecovery(command)) {
      const error = errorOfRecovery(process)
      this.#checkSteps(command, error?.next ?? [])
      return error
    }
    const { notDue } = process
    if (notDue === null) return this.#read(process.refusal ?? process.summary, command, flags)
    return notDue.problem && this.#read(new LockstepError(notDue.problem), command, flags)
  }

  /** The same for `rotate status`. */
  async adviceOfStatus(machine: Machine): Promise<ErrorReport | null> {
    const result = await machine.statusOfFamily().catch((error) => {
      if (error instanceof LockstepError) return error
      throw error
    })
    return this.#read(result, 'status', [])
  }

  #readCheck({ check }: Process, flags: readonly string[]): null {
    const called = { line: lineOf('check', flags, FAMILY), settings: familyOf(this.world) }
    const findings = check?.findings.map((finding) => wordFinding(finding, called)) ?? []
    this.#checkSteps(
      'check',
      findings.flatMap(({ next }) => next),
    )
    return null
  }

  #read(
    result: Summary | LockstepError,
    command: string,
    flags: readonly string[],
  ): ErrorReport | null {
    const line = lineOf(commandNamed(command), flags, FAMILY)
    const isRefusal = result instanceof LockstepError
    const advice = isRefusal ? errorOf(result.problem, line) : advise(result, line)
    const settings = parseSettings({ user: this.world.userKeys })
    const steps = [
      ...(advice?.next ?? []),
      ...(isRefusal ? [] : adviseApplications(result, line, settings)),
    ]
    this.#checkSteps(command, steps)
    return advice
  }

  #checkSteps(command: string, steps: readonly NextStep[]): void {
    const foreign = steps.find(
      (step) => step.command?.includes(FOREIGN) || step.command?.includes('cluster-e'),
    )
    if (foreign !== undefined)
      this.report(`${command} prints foreign text in a command: ${foreign.command}`)
  }
}
