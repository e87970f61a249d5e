import type { RunEvent } from '../../src/core/io/io.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import type { MissingUserNote } from '../../src/rotation/model/plan-note.js'
import type { Call } from '../world/calls.js'
import type { World } from '../world/world.js'
import type { Claims, StartedCommand } from './commands.js'

/** How a plan marks a command that only an HSM without the password would get. */
const WHERE_NEEDED = ' where needed'

/** The utilities' commands for a missing user, which a plan announces in a note. */
const FOR_MISSING_USER = {
  cmu: { create: 'createUser', copy: 'syncUser' },
  'cloudhsm-cli': { create: 'user create', copy: 'user replicate' },
}

/** Checks that a plan names the commands that its run sends, in changes without a fault. */
export class PlanChecker {
  constructor(
    private readonly world: World,
    private readonly isUndisturbed: (run: StartedCommand) => boolean,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Compares each Region's commands in a run that has ended without an error. */
  onRunEnd(run: StartedCommand, { error }: Claims): void {
    const { pid, events } = run.process
    const plan = run.plans.findLast(({ family }) => family === this.world.settings.name)
    const hasBegun = events.some(({ type }) => type === 'stage-started')
    if (!plan || !hasBegun || error || !this.isUndisturbed(run)) return
    // A plan is made before a person gives the current password, and neither logs in nor writes.
    if (plan.password === 'current' || events.some(isCopyGivenUp)) return
    if (this.world.calls.matching({ pid }).some((call) => isUnforeseen(plan, call))) return
    for (const region of this.world.settings.regions) {
      const difference = describeDifference(plan, region, commandsSentTo(region, events))
      if (difference) this.fail(`in ${region}, run ${pid} ${difference}`)
    }
  }
}

/** Tells whether a run warns that it can't copy a lost user, as when the source refuses the admin. */
function isCopyGivenUp(event: RunEvent): boolean {
  return event.type === 'warning' && String(event.message).includes("couldn't copy a lost user")
}

/** Tells whether a call had a fault, or was refused, unless the plan says that the user is missing there. */
function isUnforeseen(plan: PlanSummary, call: Call): boolean {
  const { fault, hsmIds, clusterId = '', outcome = 'done' } = call
  if (fault) return true
  if (hsmIds === undefined || outcome === 'done') return false
  return !missingUsersIn(plan, [clusterId, ...hsmIds]).some(({ user }) => user === call.user)
}

/** Returns the commands that a run has sent to a Region, without the arguments of `syncUser`. */
function commandsSentTo(region: string, events: readonly RunEvent[]): string[] {
  return events.flatMap((event) =>
    event.type === 'write' && event.region === region ? event.command.replace(/ \d.*/, '') : [],
  )
}

/** Says how the commands that one Region has got differ from the plan, or returns null. */
function describeDifference(
  plan: PlanSummary,
  region: string,
  sent: readonly string[],
): string | null {
  const named = plan.stages.flat().find((row) => row.region === region)?.commands ?? []
  const missingUsers = missingUsersIn(plan, [region])
  const allowed = [
    ...named.map((command) => command.replace(WHERE_NEEDED, '')),
    ...missingUsers.flatMap((note) => commandsInNote(plan, note)),
  ]
  const unnamed = sent.find((command) => !allowed.includes(command))
  if (unnamed) return `sends ${unnamed}, but its plan has [${named}]`
  // The copy of a missing user may bring the right password, which saves the write after it.
  if (missingUsers.length > 0) return null
  const unsent = named.find((command) => !command.endsWith(WHERE_NEEDED) && !sent.includes(command))
  return unsent ? `doesn't send ${unsent}, which its plan has` : null
}

/** Returns a plan's notes on the users that are missing in any of these Regions, clusters or HSMs. */
function missingUsersIn({ notes }: PlanSummary, places: readonly string[]): MissingUserNote[] {
  return notes
    .filter((note) => note.type === 'missing-user')
    .filter(({ targets }) => places.some((place) => targets.join().includes(place)))
}

/** Returns the commands that a note announces, beyond those in its Region's row. */
function commandsInNote({ utility }: PlanSummary, { action }: MissingUserNote): string[] {
  if (action === 'copy-from-clone') return []
  const { create, copy } = FOR_MISSING_USER[utility]
  // A user that is created on one HSM is copied to the others.
  return action === 'copy' ? [copy] : [create, copy]
}
