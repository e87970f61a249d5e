import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { flagsOf } from '../../cli/options/flags.js'
import { withProgress } from '../../cli/progress/with-progress.js'
import { runStart } from '../../cli/rotate/start-rotation.js'
import type { Plan } from '../../rotation/plan.js'
import { summarize } from '../../rotation/summary.js'

export default class RotateStart extends BaseCommand {
  static override summary = 'Change the password of HSM users on every HSM of cloned clusters.'
  static override description = `Runs all checks, shows the plan and asks before it changes anything.
SECRET is prompt, env:NAME, file:PATH, command:CMD or secretsmanager:ID[#KEY].

${exitCodes({
  0: 'done',
  2: 'a flag is wrong',
  3: 'refused or declined; nothing changed',
  4: 'paused; continue with rotate resume',
  5: 'a cluster is in use',
  6: 'done with issues',
  130: 'interrupted before anything changed',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> payments --plan plan.json --yes --json',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --destination eu-west-1/cluster-bbbbbbbbbbb --user CU:app_crypto --admin admin --current-password prompt --new-password generate --store file:passwords.age',
  ]
  static override args = familyArg
  static override flags = flagsOf('rotate start')

  async run() {
    const { flags } = await this.parse(RotateStart)
    let plan: Plan | null = null
    const document = await withProgress(this.output, flags, async (run) => {
      const file =
        flags.plan === undefined
          ? null
          : await (await import('../../cli/rotate/plan-file.js')).readPlan(flags.plan, flags)
      const state = await runStart({
        flags: { ...flags, ...file?.flags },
        run,
        version: this.config.version,
        checkPlan: (now) => file?.requireSameHsms(now),
        show: (text) =>
          flags['dry-run'] && flags.events !== '-' && !this.jsonEnabled() ? this.log(text) : this.note(text),
      })
      plan = state.plan
      return summarize(state)
    })
    return flags['dry-run'] ? { ...document, plan } : document
  }
}
