import { checkFamily } from '../../src/check/check-family.js'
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

  /** Tells whether a run was alone, and no fault has begun since five seconds before its start. */
  isUndisturbed(run: StartedCommand): boolean {
    // A second host that works on the family at the same time is a fault too.
    const overlaps = [...this.#lastCallAt].some(
      ([other, at]) => other !== run && at > run.startedAt,
    )
    return !overlaps && this.#lastFaultAt < run.startedAt - MAX_READ_LAG_MS
  }

  /** Copies the world if a run was an undisturbed recovery, and says that it's done. */
  onRunEnd(run: StartedCommand, { summary, repaired, returned = [] }: Claims): void {
    if (!RECOVERIES.includes(run.command) || summary !== 'done' || !this.isUndisturbed(run)) return
    const regions = [...repaired, ...returned]
    this.#recoveries.push({ pid: run.process.pid, regions, world: this.world.copy() })
  }

  /** Runs `check` on each copy. Call it at the end of the scenario. */
  async runChecks(): Promise<void> {
    for (const { pid, regions, world } of this.#recoveries) {
      const [problem] = await findProblems(world, regions)
      if (problem) this.fail(`run ${pid} ends with 0, but a check then finds that ${problem}`)
    }
  }
}

/**
 * Runs `check`, and describes each unusable cluster, refused user and keyless user in these Regions.
 * Keys that differ between clusters don't count, since a repair copies none. Neither does the admin.
 */
async function findProblems(world: World, regions: readonly string[]): Promise<string[]> {
  const hiding = regions.filter((region) => hidesRefusal(world, region))
  const check = await world.run(checkFamily)
  const findings = check.findings.filter(({ code, region }) => {
    if (region === null || !regions.includes(region)) return false
    return code === 'CLUSTER_UNUSABLE' || (code === 'LOGIN_REFUSED' && !hiding.includes(region))
  })
  const keyless = check.regions.filter(
    ({ region, condition }) => regions.includes(region) && condition === 'without-keys',
  )
  return [
    ...findings.map(({ message }) => message.headline),
    ...keyless.map(({ region }) => `the user in ${region} sees no key`),
  ]
}

/**
 * Tells whether a verified password logs in on one of a Region's clusters although an HSM refuses it.
 * Exception "hidden-refusal": the run's logins have succeeded, and only the check's listing of users
 * shows that this HSM has locked or lacks the user.
 */
export function hidesRefusal(world: World, region: string): boolean {
  const { hsms } = world
  if (hsms.fleet.switches.cliLoginRefusedByOne !== 'success') return false
  return hsms.in(region).some(({ hsmId, clusterId }) =>
    Object.values(world.state(region)?.clusters[clusterId]?.users ?? {})
      .flatMap(({ generation }) => world.credentialsOf(region, generation))
      .some(
        ({ user: { name }, password }) =>
          hsms.accept(name, password, hsmId) && !hsms.accept(name, password, clusterId),
      ),
  )
}
