import { errorOfTargets, explainDifference, verifyCommand } from '../../cli/advice/users.js'
import { BaseCommand } from '../../cli/base-command.js'
import { renderError, renderNext } from '../../cli/error-report.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { listedHsms } from '../../cli/inputs/listed-hsms.js'
import { flagsOf } from '../../cli/options/flags.js'
import { EXIT } from '../../common/errors.js'
import { userKey } from '../../common/hsm-user.js'
import { counted } from '../../common/text.js'
import { whereOf } from '../../hsm/target.js'
import { distinctUsers, findDrift } from '../../users/drift.js'
import { visitTargets } from '../../users/list.js'

export default class UsersDrift extends BaseCommand {
  static override summary = 'Find users that differ between HSMs, and say how to fix them.'
  static override description =
    `Finds users that are missing or locked, or differ in role, MFA, quorum key or ID. Needs no login, so you can schedule it.
It doesn't compare passwords; users verify does.

${exitCodes({ 0: 'no differences', 2: 'usage', 3: "some HSMs didn't answer", 6: 'differences found' })}`
  static override usage = ['--source CLUSTER --destination CLUSTER...']
  static override examples = ['<%= config.bin %> <%= command.id %> payments']
  static override args = familyArg
  static override flags = flagsOf('users drift')

  async run() {
    const { flags } = await this.parse(UsersDrift)
    const { client, targets, problems } = await listedHsms(flags, (text) => this.note(text))
    const visited = await visitTargets(client, targets, (list) => list)
    const lists = visited.results
    const context = { line: this.line, family: this.family, utility: client.utility }
    const found = findDrift(lists, flags['lockout-limit'])
    const differences = found.map((difference) => ({
      user: userKey(difference.user),
      field: difference.field,
      where: difference.targets.map(whereOf),
      ...explainDifference(difference, lists, context),
    }))
    const error = errorOfTargets([...problems, ...visited.problems], this.line)
    process.exitCode = error !== null ? EXIT.refused : found.length > 0 ? EXIT.differences : EXIT.done

    for (const { message, next } of differences) this.log([message, ...renderNext(next)].join('\n'))
    if (lists.length > 0) {
      const count = found.length === 0 ? 'No differences' : counted(found.length, 'difference')
      const example = [...found.map(({ user }) => user), ...distinctUsers(lists)].find(({ type }) => type === 'CU')
      const hint = example === undefined ? '' : ` To check one, log in with it:\n  ${verifyCommand(context, example)}`
      this.log(`${count}${error === null ? '' : ' on the HSMs that answered'}. AWS doesn't show passwords.${hint}`)
    }
    if (error !== null && !this.jsonEnabled()) this.note(renderError(error))
    return { differences, passwordsCompared: false, error }
  }
}
