import { reportProblems } from '../../cli/advice/users-commands.js'
import { formatCommand } from '../../cli/command-line.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { clusterFlags, familyArg, hsmFlags, utilityFlag } from '../../cli/flags.js'
import { countHsms, renderUserCounts, renderUsers } from '../../cli/views/users.js'
import { formatJsonInPieces } from '../../common/printable.js'
import { counted } from '../../common/text.js'
import { whereOf } from '../../hsm/target.js'
import { distinctUsers, findDrift } from '../../users/drift.js'

export default class UsersList extends FamilyCommand {
  static override summary = 'Show the users of all clusters side by side.'
  static override description = 'Needs no login and changes nothing.'
  static exitCodes = { 0: 'every HSM answered', 3: "some didn't answer" }
  static override examples = ['lockstep users list payments']
  static override args = familyArg
  static override flags = { ...clusterFlags, ...utilityFlag, ...hsmFlags }

  async run() {
    const { args, flags } = await this.parse(UsersList)
    const listing = await (await this.open(args.family)).listUsers()
    const { lists } = listing
    if (lists.length > 0 && !this.jsonEnabled()) {
      const users = counted(distinctUsers(lists).length, 'user')
      this.log(`${users} on ${counted(countHsms(lists), 'HSM')}`)
      const clusters = renderUserCounts(listing, flags.verbose)
      this.log([...clusters, '', renderUsers(lists)].join('\n'))
      if (findDrift(lists, Number.POSITIVE_INFINITY).length > 0) {
        this.log(
          `\nSee how to fix the differences:\n  ${formatCommand(this.line, 'check', { 'no-login': true })}`,
        )
      }
    }
    const error = reportProblems(listing.problems, this.output)
    if (!this.jsonEnabled()) return

    // With CMU, the document can have 28 MB. Each piece waits until the reader has the last.
    const rows = lists.map(({ target, users }) => ({ ...whereOf(target), users }))
    const document = { lists: rows, error }
    for (const piece of formatJsonInPieces(document, 'lists'))
      await new Promise((resolve) => process.stdout.write(piece, resolve))
  }
}
