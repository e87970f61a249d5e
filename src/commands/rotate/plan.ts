import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { parseClusterAdmin } from '../../cli/options/values.js'
import { withProgress } from '../../cli/progress/with-progress.js'
import { planOnly } from '../../cli/rotate/plan-rotation.js'
import { renderPlan } from '../../cli/views/plan.js'
import { renderRunbook } from '../../cli/views/runbook.js'
import { requireOut, writeOut } from '../../host/files/out-file.js'
import { summarize } from '../../rotation/history/summary.js'
import type { Plan } from '../../rotation/record/plan.js'

export default class RotatePlan extends BaseCommand {
  static override summary = 'Show what a rotation would do, or save it for review.'
  static override description =
    'Needs no password. rotate start --plan FILE carries out a saved plan.'
  static exitCodes = { 0: 'planned', 3: "couldn't start" }
  static override examples = [
    'lockstep rotate plan payments --out plan.json',
    'lockstep rotate plan payments --out runbook.md',
  ]
  static override args = familyArg
  static override flags = flagsOf('rotate plan')

  async run() {
    const { flags } = await this.parse(RotatePlan)
    const path = flags.out === '-' ? undefined : flags.out
    const format = flags.format ?? (flags.out && (flags.out.endsWith('.md') ? 'markdown' : 'json'))
    if (path !== undefined) await requireOut(path, format === 'markdown' ? 'runbook' : 'plan')
    let planned: Awaited<ReturnType<typeof planOnly>> | undefined
    const document = await withProgress(this.output, { 'dry-run': true }, async (run) => {
      planned = await planOnly(flags, run)
      return summarize(planned.state)
    })
    if (document.outcome !== 'planned' || !planned?.state.plan) return document

    const { invocation, warnings } = planned
    const { plan } = planned.state
    const result = { ...document, plan }
    const text =
      format === 'markdown'
        ? renderRunbook(plan, {
            admins: adminNames(flags.admin, plan),
            locations: invocation.locations,
          })
        : JSON.stringify(result, null, 2)
    if (path !== undefined) await writeOut(path, `${text.trimEnd()}\n`, { mode: 0o644 })
    if (format && path === undefined) this.logRaw(text)
    else this.log(renderPlan(plan, { ...invocation, verbose: flags.verbose }))
    if (path !== undefined) this.log(`Wrote ${path}`)
    for (const warning of warnings) this.note(warning)
    return result
  }
}

const adminNames = (texts: readonly string[] = [], { clusters }: Plan) => {
  const admins = texts.map(parseClusterAdmin)
  return new Map(
    clusters.flatMap(({ clusterId }) => {
      const admin =
        admins.find(({ cluster }) => cluster?.clusterId === clusterId) ??
        admins.find(({ cluster }) => !cluster)
      return admin === undefined ? [] : [[clusterId, admin.value.name] as const]
    }),
  )
}
