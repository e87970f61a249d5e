import { checkFamily, type FamilyCheck } from '../../src/check/check-family.js'
import type { Call } from '../world/calls.js'
import { MAX_READ_LAG_MS, type World } from '../world/world.js'
import type { Claims, CommandLine, StartedCommand } from './commands.js'

const RECOVERIES: readonly CommandLine['command'][] = ['repair', 'resume', 'rollback', 'failback']

/** A recovery that has ended with exit code 0. */
interface Recovery {
  readonly pid: number
  /** The Regions that it has changed or brought back. */
  readonly regions: readonly string[]
  /** A copy of the world at its end. */
  readonly world: World
}

/**
 * Checks that `check` agrees with a repair, rollback or failback that has ended with exit code 0,
 * if no fault has begun since five seconds before its start (promise 3).
 *
 * That check runs on a copy of the world. In the scenario's own, it would take time, record
 * refusals and reset counts of failed logins, which could hide a mistake of the next command.
 */
export class DoneChecker {
  readonly #recoveries: Recovery[] = []
  #lastFaultAt = 0
  /** When the last call of each run has arrived. */
  readonly #lastCallAt = new Map<StartedCommand, number>()

  constructor(
    private readonly world: World,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Notes that a person, an application or AWS has just done something to the family. */
  onFault(): void {
    this.#lastFaultAt = this.world.time.now()
  }

  /** Notes a call right after its effect. */
  onCall({ fault }: Call, run: StartedCommand): void {
    if (fault) this.onFault()
    this.#lastCallAt.set(run, this.world.time.now())
  }

  /** Copies the world if a run was an undisturbed recovery, and says that it's done. */
  onRunEnd(run: StartedCommand, { summary, repaired, returned = [] }: Claims): void {
    if (!RECOVERIES.includes(run.command) || summary !== 'done') return
    // A second host that works on the family at the same time is a fault too.
    const overlaps = [...this.#lastCallAt].some(
      ([other, at]) => other !== run && at > run.startedAt,
    )
    if (overlaps || this.#lastFaultAt >= run.startedAt - MAX_READ_LAG_MS) return
    const regions = [...repaired, ...returned]
    this.#recoveries.push({ pid: run.process.pid, regions, world: this.world.copy() })
  }

  /** Runs `check` on each copy. Call it at the end of the scenario. */
  async runChecks(): Promise<void> {
    for (const { pid, regions, world } of this.#recoveries) {
      const [problem] = problemsIn(await world.run(checkFamily), regions)
      if (problem) this.fail(`run ${pid} ends with 0, but a check then finds that ${problem}`)
    }
  }
}

/**
 * Describes each unusable cluster, refused user and keyless user in these Regions. Keys that differ
 * between clusters don't count, since a repair copies none, and neither does the admin.
 */
function problemsIn(check: FamilyCheck, regions: readonly string[]): string[] {
  const findings = check.findings
    .filter(({ region }) => region !== null && regions.includes(region))
    .filter(({ code }) => code === 'CLUSTER_UNUSABLE' || code === 'LOGIN_REFUSED')
  const keyless = check.regions.filter(
    ({ region, condition }) => regions.includes(region) && condition === 'without-keys',
  )
  return [
    ...findings.map(({ message }) => message.headline),
    ...keyless.map(({ region }) => `the user in ${region} sees no key`),
  ]
}
