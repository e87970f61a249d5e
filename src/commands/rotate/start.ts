import { Flags, type Interfaces } from '@oclif/core'
import { EXIT, LockstepError } from '../../common/errors.js'
import type { PlanSummary } from '../../rotation/change.js'
import { type FamilyResult, rotateAll } from '../../rotation/rotate-all.js'
import { type IdleResult, rotateIfDue } from '../../rotation/schedule.js'
import { ChangeCommand, type ChangeOutput, EXIT_CODES } from '../../ui/change-command.js'
import { exitCodeOf } from '../../ui/errors.js'
import {
  changeFlags,
  currentPasswordFlag,
  familyArg,
  pauseBeforeFlag,
  reasonFlag,
  userPasswordFlag,
} from '../../ui/flags.js'
import { renderPlan } from '../../ui/views/plan.js'
import { noticeOf, renderIdle, renderResults } from '../../ui/views/results.js'

type StartFlags = Interfaces.InferredFlags<typeof Start.flags>

/** What `--all --json` prints. Only a dry run has `plans`. */
interface AllOutput {
  readonly families: readonly FamilyResult[]
  readonly plans?: readonly PlanSummary[]
}

/** These flags are a person's decision about one rotation, so nothing may repeat them. */
const FOR_ONE_ROTATION = ['new-password', 'current-password', 'pause-before', 'retry', 'take-over']

const WORST_FIRST = [EXIT.paused, EXIT.usage, EXIT.nothingChanged, EXIT.doneWithIssues, EXIT.inUse]

export default class Start extends ChangeCommand {
  static override summary = "Change the passwords of a family's users on every HSM."
  static override description =
    'It shows the plan and asks. Then it stores the new password, and sets, verifies and publishes it in stages. With a secret, each Region is a stage, and the others keep working meanwhile.'
  static override examples = [
    'lockstep rotate start payments',
    'lockstep rotate start payments --dry-run',
    'lockstep rotate start payments --pause-before eu-west-1',
    'lockstep rotate start payments --skip eu-west-1 --reason CHG-1234 --yes',
    'lockstep rotate start --all --due --yes',
  ]
  static override args = { family: familyArg }
  static override flags = {
    ...changeFlags,
    due: Flags.boolean({
      summary: 'Rotate only if "every" has passed, or finish what a job began',
      relationships: [{ type: 'none', flags: FOR_ONE_ROTATION }],
    }),
    all: Flags.boolean({
      summary: 'Take every family; needs --yes or --dry-run',
      relationships: [{ type: 'none', flags: [...FOR_ONE_ROTATION, 'admin-password'] }],
    }),
    'new-password': userPasswordFlag({
      summary: 'Read the new password from here instead of generating it, e.g. prompt',
      multiple: true,
    }),
    'current-password': currentPasswordFlag,
    'pause-before': pauseBeforeFlag,
    reason: reasonFlag,
  }

  async run(): Promise<ChangeOutput | IdleResult | AllOutput> {
    const { args, flags } = await this.parse(Start)
    if (flags.all && args.family)
      throw new LockstepError('USAGE', "--all can't be used with a family's name")
    if (flags.all) return this.#rotateAll(flags)
    if (flags.due) return this.#rotateIfDue(args.family, flags)
    return this.change(args.family, flags, {
      action: 'rotate',
      newPasswords: flags['new-password'],
      currentPasswords: flags['current-password'],
      pauseBefore: flags['pause-before'],
      reason: flags.reason,
    })
  }

  async #rotateIfDue(
    name: string | undefined,
    flags: StartFlags,
  ): Promise<ChangeOutput | IdleResult> {
    const { family, request } = await this.prepareChange(name, flags)
    const result = await rotateIfDue(family, { ...request, reason: flags.reason })
    if (!('reason' in result)) return this.finishChange(result)
    this.log(renderIdle(result))
    this.outbox.send(noticeOf(result))
    process.exitCode = EXIT_CODES[result.outcome]
    return result
  }

  async #rotateAll(flags: StartFlags): Promise<AllOutput> {
    const { due, skip, reason, yes, 'dry-run': isDryRun } = flags
    if (!yes && !isDryRun) throw new LockstepError('USAGE', '--all needs --yes or --dry-run')
    const file = await this.readSettings()
    const plans: PlanSummary[] = []
    const families = await rotateAll(
      file.names,
      async (name) => {
        const family = await this.openFamily(name, {}, this.operator.forFamily(name))
        this.outbox.open(family, flags)
        return family
      },
      {
        due,
        skip,
        reason,
        confirm: async (plan) => {
          const screen = `${renderPlan(plan, file.family(plan.family), flags.verbose)}\n`
          plans.push(plan)
          if (isDryRun) this.log(screen)
          else this.operator.note(screen)
          return !isDryRun
        },
        onEnd: (result) => this.outbox.send(noticeOf(result), result.family),
      },
    )
    if (this.operator.progress.hasBegun) this.operator.note('')
    this.log(renderResults(families))
    const codes = families.map(({ outcome, error }) =>
      outcome === 'failed' ? exitCodeOf(error) : EXIT_CODES[outcome],
    )
    process.exitCode = WORST_FIRST.find((code) => codes.includes(code)) ?? EXIT.done
    return isDryRun ? { families, plans } : { families }
  }
}
