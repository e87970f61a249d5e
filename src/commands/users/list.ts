import { formatCommand } from '../../cli/advice/command-line.js'
import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { listedHsms, reportProblems } from '../../cli/inputs/listed-hsms.js'
import { flagsOf } from '../../cli/options/flags.js'
import { countHsms, formatUserCount, renderClusters, renderUsers } from '../../cli/views/users.js'
import { counted } from '../../common/text.js'
import { whereOf } from '../../hsm/target.js'
import { distinctUsers, findDrift } from '../../users/drift.js'
import { listUsers } from '../../users/list.js'

export default class UsersList extends BaseCommand {
  static override summary = 'Show the users of all clusters side by side.'
  static override description = 'Needs no login and changes nothing.'
  static exitCodes = { 0: 'every HSM answered', 3: "some didn't answer" }
  static override examples = ['lockstep users list payments']
  static override args = familyArg
  static override flags = flagsOf('users list')

  async run() {
    const { flags } = await this.parse(UsersList)
    const visited = await listUsers(await listedHsms(flags, this.output.note))
    const lists = visited.results
    if (lists.length > 0 && !this.jsonEnabled()) {
      this.log(
        `${counted(distinctUsers(lists).length, 'user')} on ${counted(countHsms(lists), 'HSM')}`,
      )
      this.log(
        [
          ...renderClusters(visited, formatUserCount, this.output.verbose),
          '',
          renderUsers(lists),
        ].join('\n'),
      )
      if (findDrift(lists, Number.POSITIVE_INFINITY).length > 0) {
        this.log(`\nSee how to fix the differences:\n  ${formatCommand(this.line, 'users drift')}`)
      }
    }
    const error = reportProblems(visited.problems, this.output)
    return { lists: lists.map(({ target, users }) => ({ ...whereOf(target), users })), error }
  }
}
