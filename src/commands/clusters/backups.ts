import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes, paragraph } from '../../cli/help/exit-codes.js'
import { discoveryScope } from '../../cli/inputs/discovery-scope.js'
import { soughtBy } from '../../cli/inputs/sought-rotation.js'
import { flagsOf } from '../../cli/options/flags.js'
import { renderBackups } from '../../cli/views/backups.js'
import { renderProblems, renderRemedies } from '../../cli/views/clusters.js'
import { refOf } from '../../clusters/cluster.js'
import { clusterSource } from '../../clusters/discovery/cluster-source.js'
import { scopeForClusters } from '../../clusters/discovery/scope.js'
import { isGap } from '../../clusters/lineage/family.js'
import { EXIT, refusal } from '../../common/errors.js'
import { listBackups } from '../../report/backups.js'
import { isSought, madeNewPassword, readRotations } from '../../rotation/history.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'

export default class ClustersBackups extends BaseCommand {
  static override summary = 'List the backups that still have the password from before a rotation.'
  static override description = `${paragraph(
    "A backup has the users and passwords of its time. This compares its time with a completed rotation in this host's",
    'journals: the one that --rotation names, or else the last one. It changes nothing.',
  )}

${exitCodes({
  0: 'no backup has the old password',
  2: 'a flag is wrong',
  3: "no completed rotation, or AWS didn't answer",
  6: "a backup has the old password or may have it, or a Region didn't answer",
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> --rotation r-20260301-031500-k7q2 --json',
  ]
  static override args = familyArg
  static override flags = flagsOf('AWS', 'file', 'rotation')

  async run() {
    const { flags } = await this.parse(ClustersBackups)
    const sought = soughtBy({ ...this.family, ...flags })
    const all = await readRotations(journalDirectory(), (text) => this.note(text))
    const rotation = all.findLast((state) => madeNewPassword(state) && isSought(sought, state.record))
    if (rotation === undefined) {
      const message = `found no completed rotation ${sought.rotationId ?? 'to a new password'} on this host`
      throw refusal('NO_COMPLETED_ROTATION', message, ['lockstep rotate list   see the rotations'])
    }
    const { rotationId, users, clusters } = rotation.record

    const scope = scopeForClusters(await discoveryScope(flags), clusters.map(refOf))
    const discovery = await clusterSource.discover({ ...scope, withEveryBackup: true })
    const backups = listBackups(discovery, rotation, all.slice(all.indexOf(rotation) + 1))
    this.log(renderBackups(rotationId, backups))
    for (const line of [...renderProblems(discovery), ...renderRemedies(discovery)]) this.note(line)
    if (scope.regions.length > 0) this.note(`Checked only ${scope.regions.join(', ')}. Other Regions may have copies.`)
    if (backups.some(({ password }) => password !== 'new') || discovery.problems.some(isGap)) {
      process.exitCode = EXIT.differences
    }
    return { rotationId, users, backups, problems: discovery.problems }
  }
}
