import { Args, Flags } from '@oclif/core'
import { RUN_EXIT_CODES } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { rotateFleet } from '../../cli/fleet/rotate-fleet.js'
import { RunFollower } from '../../cli/progress/follow-run.js'
import { LockstepError } from '../../common/errors.js'
import { readSavedPlan } from '../../family/inputs/saved-plan.js'

const USUAL_PARALLEL = 4

export default class RotateStart extends FamilyCommand {
  static override summary = 'Change the password of HSM users on every HSM of cloned clusters.'
  static override description =
    'Runs all checks, shows the plan and asks before it changes anything.'
  static exitCodes = RUN_EXIT_CODES
  static override examples = ['lockstep rotate start payments --current-password prompt']
  static override args = {
    family: Args.string({
      description: 'Family in lockstep.yaml; with --due, several',
      multiple: true,
      ignoreStdin: true,
    }),
  }
  static override flags = {
    source: Flags.string({
      summary: 'Cluster to change first, as REGION/CLUSTER-ID',
      helpValue: 'CLUSTER',
    }),
    destination: shared.listFlag({ summary: 'Clone to change next', helpValue: 'CLUSTER' }),
    cold: shared.clusterFlags.cold,
    ...shared.utilityFlag,
    ...shared.userFlag,
    alternate: Flags.boolean({
      summary: 'Switch between two users, so that applications keep running',
      helpGroup: 'pace',
    }),
    ...shared.adminFlags,
    ...shared.passwordFlags,
    ...shared.storeFlags,
    plan: Flags.string({
      summary: 'Plan to carry out, if the clusters still match it',
      helpValue: 'FILE',
      helpGroup: 'pace',
      exclusive: ['source', 'destination', 'cold', 'user', 'alternate', 'rollout', 'due'],
    }),
    due: Flags.boolean({
      summary: 'For schedulers: rotate only if "every" has passed, or resume',
      helpGroup: 'pace',
      // A job that repeated these would lock a user, or discard every paused rotation.
      exclusive: ['retry', 'discard-pending'],
    }),
    all: Flags.boolean({
      summary: 'With --due: take every family in lockstep.yaml',
      helpGroup: 'pace',
      dependsOn: ['due'],
    }),
    parallel: Flags.integer({
      summary: 'With --due: how many families run at once',
      helpValue: 'N',
      helpGroup: 'pace',
      min: 1,
      max: 32,
      default: USUAL_PARALLEL,
    }),
    ...shared.rolloutFlag,
    ...shared.paceFlags,
    ...shared.runFlags,
    ...shared.createMissingFlag,
    'no-rollback': Flags.boolean({
      summary: "Continue even if you won't be able to roll back",
      helpGroup: 'failures',
    }),
    ...shared.discardFlag,
  }

  async run() {
    const { args, flags } = await this.parse(RotateStart)
    const names = args.family ?? []
    if (flags.all || names.length > 1) {
      const families = await this.#chooseSeveral(names, flags)
      return rotateFleet(this.output, families, shared.runOptions(flags), flags)
    }

    const [name] = names
    const saved = flags.plan === undefined ? undefined : await this.#readPlan(flags.plan, name)
    const settings = await this.readSettings(name, saved?.settings)
    const options = {
      ...shared.runOptions(flags),
      skip: [...(saved?.skip ?? []), ...(flags.skip ?? [])],
      noRollback: flags['no-rollback'],
      discardPending: flags['discard-pending'],
      currentPasswords: this.overrides.currentPasswords,
      reviewed: saved?.plan,
    }
    return new RunFollower(this.output, settings, flags).runNew((family) =>
      flags.due ? family.rotateIfDue(options) : family.rotate(options),
    )
  }

  async #chooseSeveral(names: readonly string[], flags: { due: boolean; all: boolean }) {
    if (!flags.due) throw new LockstepError({ code: 'USAGE', reason: 'several-need-due' })
    if (flags.all && names.length > 0) {
      throw new LockstepError({ code: 'USAGE', reason: 'all-and-names' })
    }
    this.refuseFlagsOfOneFamily()
    return this.chooseFamilies(names)
  }

  /** The family comes first, so that advice about the plan names it. */
  async #readPlan(path: string, family: string | undefined) {
    await this.mergeSettings(family)
    return readSavedPlan(path)
  }
}
