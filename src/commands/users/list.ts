import { clusterFlags } from '../../cli/clusters-command.js'
import { clustersFamilyArg, settingsFlags, skipFlag, transcriptFlag } from '../../cli/flags.js'
import { UsersCommand } from '../../cli/users-command.js'
import { renderUsers } from '../../cli/views/users.js'
import { EXIT } from '../../core/errors/errors.js'
import { listUsers, type UserReport } from '../../users/list-users.js'

/** Runs `lockstep users list`, which compares the user listings of cloned clusters. */
export default class UsersList extends UsersCommand {
  static override summary = 'List the users, and show who is out of sync (listUsers).'
  static override description =
    'It ends with a command for each user who is missing or locked, and then exits with 6. It needs no login and no lockstep.yaml, and changes nothing.'
  static override examples = [
    'lockstep users list payments',
    'lockstep users list --cluster us-east-1/cluster-aaaaaaaaaaa',
  ]
  static override args = { family: clustersFamilyArg }
  static override flags = {
    ...settingsFlags,
    ...clusterFlags,
    skip: skipFlag,
    transcript: transcriptFlag,
  }

  async run(): Promise<UserReport> {
    const { args, flags } = await this.parse(UsersList)
    const report = await listUsers(await this.openClones(args.family, flags))
    this.print(...renderUsers(report))
    if (report.errors.length + report.steps.length > 0) process.exitCode = EXIT.doneWithIssues
    return report
  }
}
