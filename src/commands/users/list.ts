import { errorOfTargets } from '../../cli/advice/users.js'
import { BaseCommand } from '../../cli/base-command.js'
import { renderError } from '../../cli/error-report.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { listedHsms } from '../../cli/inputs/listed-hsms.js'
import { flagsOf } from '../../cli/options/flags.js'
import { renderUsers } from '../../cli/views/users.js'
import { EXIT } from '../../common/errors.js'
import { whereOf } from '../../hsm/target.js'
import { visitTargets } from '../../users/list.js'

export default class UsersList extends BaseCommand {
  static override summary = 'Show the users of all clusters side by side.'
  static override description = `Needs no login. AWS doesn't show passwords; to check one, use users verify.

${exitCodes({ 0: 'every HSM answered', 2: 'usage', 3: "some HSMs didn't answer" })}`
  static override usage = ['--source CLUSTER --destination CLUSTER...']
  static override examples = ['<%= config.bin %> <%= command.id %> payments']
  static override args = familyArg
  static override flags = flagsOf('users list')

  async run() {
    const { flags } = await this.parse(UsersList)
    const { client, targets, problems } = await listedHsms(flags, (text) => this.note(text))
    const lists = await visitTargets(client, targets, (list) => list)
    const error = errorOfTargets([...problems, ...lists.problems], this.line)
    if (error !== null) process.exitCode = EXIT.refused
    if (!this.jsonEnabled()) {
      if (lists.results.length > 0) this.log(renderUsers(lists.results))
      if (error !== null) this.note(renderError(error))
    }
    return { lists: lists.results.map(({ target, users }) => ({ ...whereOf(target), users })), error }
  }
}
