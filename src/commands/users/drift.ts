import { explainDifference, passwordStep, reportProblems } from '../../cli/advice/users-commands.js'
import { formatCommand } from '../../cli/command-line.js'
import { renderNext, type Warning } from '../../cli/error-report.js'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { clusterFlags, familyArg, hsmFlags, lockoutFlag, utilityFlag } from '../../cli/flags.js'
import { paint } from '../../cli/terminal/style.js'
import { formatUserCount, renderNoDrift, renderVisited } from '../../cli/views/users.js'
import { userKey } from '../../common/hsm-user.js'
import { counted } from '../../common/text.js'
import { whereOf } from '../../hsm/target.js'
import { findDrift } from '../../users/drift.js'

/** Differences on the screen without `--verbose`. */
const SHOWN = 10

export default class UsersDrift extends FamilyCommand {
  static override summary = 'Find users that differ between HSMs, and show how to fix them.'
  static override description =
    `Finds users that are missing or locked, or differ in role, MFA or quorum key.
Needs no login, so it doesn't compare passwords.`
  static exitCodes = { 0: 'no differences', 3: "some didn't answer", 6: 'differences' }
  static override examples = ['lockstep users drift payments']
  static override args = familyArg
  static override flags = { ...clusterFlags, ...utilityFlag, ...lockoutFlag, ...hsmFlags }

  async run() {
    const { args, flags } = await this.parse(UsersDrift)
    const { verbose } = flags
    const family = await this.open(args.family)
    const visited = await family.listUsers()
    const { results: lists, problems, utility } = visited
    const context = { line: this.line, settings: family.settings, utility }
    const found = findDrift(lists, family.settings.lockoutLimit ?? flags['lockout-limit'])
    const differences = found.map((difference) => ({
      user: userKey(difference.user),
      field: difference.field,
      where: difference.targets.map(whereOf),
      ...explainDifference(difference, lists, context),
    }))
    if (found.length > 0) process.exitCode = EXIT.issues

    if (lists.length > 0) {
      this.#show(differences, verbose)
      if (found.length === 0) this.log(renderNoDrift(visited))
      if (verbose || problems.length > 0)
        this.log(renderVisited(visited, formatUserCount, verbose).join('\n'))
      const count = found.length === 0 ? '' : `${counted(found.length, 'difference')}. `
      this.log(renderNext([passwordStep(count, { differences: found, lists }, context)]).join('\n'))
    }
    return { differences, passwordsCompared: false, error: reportProblems(problems, this.output) }
  }

  #show(differences: readonly Warning[], verbose: boolean): void {
    const shown = verbose ? differences : differences.slice(0, SHOWN)
    for (const { message, next } of shown)
      this.log([paint('warning', message), ...renderNext(next)].join('\n'))
    if (shown.length === differences.length) return
    const command = formatCommand(this.line, 'users drift', { verbose: true })
    this.log(`See ${differences.length - SHOWN} more:\n  ${command}`)
  }
}
