import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { awsFlags, familyArg, fileFlag, rotationFlag } from '../../cli/flags.js'
import { renderBackups, renderProblems } from '../../cli/views/clusters.js'
import { backupJson, problemsJson } from '../../cli/views/clusters-json.js'
import { isGap } from '../../clusters/discovery/region-problems.js'

export default class ClustersBackups extends FamilyCommand {
  static override summary = 'List the backups that still have an old password.'
  static override description =
    'Compares them with the last completed rotation on this host, or with --rotation.'
  static exitCodes = { 0: 'none found', 3: "can't check", 6: 'some found, or incomplete' }
  static override examples = ['lockstep clusters backups payments']
  static override args = familyArg
  static override flags = { ...rotationFlag, ...awsFlags, ...fileFlag }

  async run() {
    const { args } = await this.parse(ClustersBackups)
    const family = await this.open(args.family)
    const { rotationId, users, backups, discovery } = await family.listBackups(this.rotationId)
    this.log(renderBackups(rotationId, backups, discovery).join('\n'))
    this.note("The time of the rotation is from this host's journal, which nothing verifies.")
    for (const text of renderProblems(discovery)) this.note(text)
    if (backups.some(({ password }) => password !== 'new') || discovery.problems.some(isGap)) {
      process.exitCode = EXIT.issues
    }
    return {
      rotationId,
      users,
      backups: backups.map(backupJson),
      problems: problemsJson(discovery.problems),
    }
  }
}
