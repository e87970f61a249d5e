import { noteWorkDone } from '../../adapters/terminal/output.js'
import { exitCodes } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { RotationCommand } from '../../cli/rotation-command.js'
import { readTarget } from '../../cli/rotation-target.js'
import { MAX_SESSIONS } from '../../domain/hsm-console.js'
import { spreadBy } from '../../domain/rotation/plan.js'
import type { PlanFile } from '../../domain/rotation/plan-file.js'
import { planAlone } from '../../use-cases/rotation/open/plan.js'

export default class RotatePlan extends RotationCommand {
  static override summary = 'Decide what a rotation would do, and write it down for review.'
  static override description = `Reads only: asks AWS which HSMs there are and every HSM which users it has. No login.
Without --out the plan is shown and kept nowhere; a file that is replaced has to be a plan itself.

${exitCodes({ 0: 'planned', 2: 'a flag is wrong', 3: 'a fact found by asking forbids the rotation' })}`
  static override usage = ['--source CLUSTER --destination CLUSTER... --user CU:NAME... --out FILE']
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments --out plan.json',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --destination eu-west-1/cluster-bbbbbbbbbbb --user CU:app_crypto --out plan.json',
  ]
  static override args = familyArg
  static override flags = flagsOf(
    'CLUSTERS',
    'AWS',
    'file',
    'user',
    'leave-out',
    'reason',
    'create-missing',
    'spread',
    'lockout-limit',
    'silence-timeout',
    'out',
  )

  async run(): Promise<PlanFile & { readonly path: string | null }> {
    const { flags } = await this.parse(RotatePlan)
    const path = flags.out ?? null
    const toFile = path !== null && path !== '-'
    if (toFile) await this.wiring.checkPlanWritable(path)
    const target = await readTarget(flags, null, this.wiring, { family: this.family })
    const { chosen, config } = await this.find(target)
    const hsms = await this.console(flags, config, chosen.roster)
    await this.noteSupport(hsms)
    const how = { console: hsms, concurrency: MAX_SESSIONS }
    const planned = await planAlone(chosen, target.users, how, {
      lockoutLimit: flags['lockout-limit'],
      createMissing: flags['create-missing'],
    })
    const plan = spreadBy(planned.plan, flags.spread)
    const { signatures } = planned
    const file = await this.wiring.writePlan(toFile ? path : null, plan, chosen.lost ?? [], signatures)
    if (toFile) noteWorkDone()
    if (!this.jsonEnabled()) {
      const { renderPlan } = await import('../../cli/views/plan.js')
      const view = renderPlan(
        plan,
        { lost: chosen.lost, signatures },
        process.stdout.columns ?? Number.POSITIVE_INFINITY,
      )
      if (path === '-') {
        this.note(view)
        this.logJson(file)
      } else this.log(toFile ? `${view}\nwritten to ${path}` : view)
    }
    return { path, ...file }
  }
}
