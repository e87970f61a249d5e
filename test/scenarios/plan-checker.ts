import type { RunEvent } from '../../src/core/io/io.js'
import type { PlanSummary, StageRegion } from '../../src/rotation/model/change.js'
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
    // A plan can't know what an HSM will refuse, since it neither logs in nor writes.
    if (this.world.calls.matching({ pid }).some((call) => isUnforeseen(plan, call))) return
    for (const region of this.world.settings.regions) {
      const inRegion = events.filter((event) => 'region' in event && event.region === region)
      const planned = plan.stages.flat().find((stageRegion) => stageRegion.region === region)
      const difference = describeDifference(plan, planned, inRegion)
      if (difference) this.fail(`in ${region}, run ${pid} ${difference}`)
    }
  }
}

/** Tells whether a call had a fault, or was refused, unless the plan says that the user is missing there. */
function isUnforeseen({ notes }: PlanSummary, call: Call): boolean {
  const { fault, hsmIds, clusterId = '', outcome = 'done', user } = call
  if (fault) return true
  if (hsmIds === undefined || outcome === 'done') return false
  const lacking = notes.flatMap((note) =>
    note.type === 'missing-user' && note.user === user ? note.targets : [],
  )
  return !lacking.some((target) => [clusterId, ...hsmIds].some((id) => target.includes(id)))
}

/** Says how the writes in one Region differ from its row in the plan, or returns null. */
function describeDifference(
  plan: PlanSummary,
  planned: StageRegion | undefined,
  events: readonly RunEvent[],
): string | null {
  const named = planned?.commands ?? []
  const allowed = [
    ...named.map((command) => command.replace(WHERE_NEEDED, '')),
    ...commandsInNotes(plan, planned),
  ]
  // `syncUser` is reported with its arguments.
  const sent = events.flatMap((event) =>
    event.type === 'write' ? event.command.replace(/ \d.*/, '') : [],
  )
  const unnamed = sent.find((command) => !allowed.includes(command))
  if (unnamed) return `sends ${unnamed}, but its plan has [${named}]`
  // A plan doesn't know the password that a person gives, which a Region may have already.
  if (plan.password === 'current' && sent.length === 0) return null
  const unsent = named.find((command) => !command.endsWith(WHERE_NEEDED) && !sent.includes(command))
  return unsent ? `doesn't send ${unsent}, which its plan has` : null
}

/** Returns the commands that a plan's notes announce for the missing users of a Region. */
function commandsInNotes({ notes, utility }: PlanSummary, planned?: StageRegion): string[] {
  return notes.flatMap((note) => {
    if (note.type !== 'missing-user' || planned === undefined) return []
    if (!note.targets.some((target) => target.includes(planned.region))) return []
    // The Region's own row must name a copy from a clone.
    if (note.action === 'copy-from-clone') return []
    // A user that is created on one HSM is copied to the others.
    const { create, copy } = FOR_MISSING_USER[utility]
    return note.action === 'copy' ? [copy] : [create, copy]
  })
}
