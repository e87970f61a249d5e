import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { clusterRefsOf } from '../../cli/inputs/rotation-filter.js'
import { flagsOf } from '../../cli/options/flags.js'
import { withProgress } from '../../cli/progress/with-progress.js'
import { summarize } from '../../rotation/history/summary.js'
import type { Plan } from '../../rotation/record/plan.js'

export default class RotateStart extends BaseCommand {
  static override summary = 'Change the password of HSM users on every HSM of cloned clusters.'
  static override description =
    'Runs all checks, shows the plan and asks before it changes anything.'
  static exitCodes = {
    0: 'done',
    3: 'nothing changed',
    4: 'paused',
    5: 'in use',
    6: 'done with issues',
  }
  static override examples = ['lockstep rotate start payments --current-password prompt']
  static override args = familyArg
  static override flags = flagsOf('rotate start')

  async run() {
    const { flags } = await this.parse(RotateStart)
    let plan: Plan | null = null
    const document = await withProgress(this.output, flags, async (run) => {
      const ofFamily = clusterRefsOf(this.family ?? {})
      // A run that isn't due doesn't load the engine.
      const state = flags.due
        ? await (await import('../../cli/rotate/due-rotation.js')).runDue(
            flags,
            run,
            ofFamily,
            this.everyMs,
          )
        : await (await import('../../cli/rotate/start-rotation.js')).runStart(flags, run, ofFamily)
      if ('outcome' in state) return state
      plan = state.plan
      return summarize(state)
    })
    return flags['dry-run'] ? { ...document, plan } : document
  }
}
