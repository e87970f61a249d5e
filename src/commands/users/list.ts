import { EXIT } from '../../common/errors.js'
import { ClustersCommand, clusterFlags } from '../../ui/clusters-command.js'
import { familyArg, fileFlag, skipFlag, transcriptFlag } from '../../ui/flags.js'
import { renderUsers } from '../../ui/views/users.js'
import { openClones } from '../../users/clones.js'
import { listUsers, type UserReport } from '../../users/list-users.js'

export default class UsersList extends ClustersCommand {
  static override summary = 'List the users of cloned clusters, and mark what differs between HSMs.'
  static override description =
    'It ends with the commands that fix the differences. It needs no login and no lockstep.yaml, and changes nothing.'
  static override examples = [
    'lockstep users list payments',
    'lockstep users list --cluster us-east-1/cluster-aaaaaaaaaaa',
  ]
  static override args = { family: familyArg }
  static override flags = {
    ...clusterFlags,
    skip: skipFlag,
    file: fileFlag,
    transcript: transcriptFlag,
  }

  async run(): Promise<UserReport> {
    const { args, flags } = await this.parse(UsersList)
    const from = await this.openClusters(args.family, flags)
    // The other families only affect which fix is suggested, so a mistake in their settings doesn't
    // stop the listing.
    const otherFamilies = await this.openOtherFamilies(from, flags.file).catch(() => [])
    const report = await listUsers(
      await openClones(from, { skip: this.skip, transcript: this.transcript, otherFamilies }),
    )
    this.print(...renderUsers(report))
    if (report.errors.length > 0) process.exitCode = EXIT.doneWithIssues
    return report
  }
}
