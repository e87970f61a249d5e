import { BaseCommand } from '../../cli/base-command.js'
import { discoveryScope } from '../../cli/discovery-scope.js'
import { exitCodes, paragraph } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { requireFlag } from '../../cli/options/required.js'
import { parseRotationId } from '../../cli/options/values.js'
import { soughtBy } from '../../cli/which-rotation.js'
import { isGap } from '../../domain/clone-family.js'
import { refOf } from '../../domain/cluster.js'
import { EXIT } from '../../domain/errors.js'
import type { BackupsDocument } from '../../use-cases/backups-since.js'
import { newestRotation } from '../../use-cases/rotation/find-rotation.js'
import { scopeForClusters } from '../../use-cases/scope-for-clusters.js'

export default class ClustersBackups extends BaseCommand {
  static override summary = 'Say which backups still hold the password that a rotation replaced.'
  static override description = `${paragraph(
    'A backup holds the users of its cluster with their passwords, and so does each copy of it. This compares when AWS made them',
    'with what the journals of this machine say of each HSM. Reads only.',
  )}

${exitCodes({
  0: 'no backup holds the old password',
  2: 'a flag is wrong',
  3: 'no such rotation, or one that left no new password; or AWS could not be asked',
  6: 'some backup holds the old password, or may; or some Region did not answer',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> --since r-20260301-031500-k7q2',
    '<%= config.bin %> <%= command.id %> --since r-20260301-031500-k7q2 --json',
  ]
  static override args = familyArg
  static override flags = flagsOf('AWS', 'file', 'since')

  async run(): Promise<BackupsDocument> {
    const { flags } = await this.parse(ClustersBackups)
    const rotationId =
      flags.since === undefined && this.family !== null
        ? await newestRotation(await this.wiring.journals(), { ...soughtBy(this.family), isNew: true })
        : parseRotationId(requireFlag(flags.since, '--since', 'lockstep rotate list   shows rotations'))
    const asked = await discoveryScope(flags, this.wiring)
    const { readHistories } = await import('../../use-cases/rotation/read-histories.js')
    const histories = await readHistories(await this.wiring.journals(), rotationId)
    const { facts, plan } = histories.rotation.ledger
    const clusters = [plan.source, ...plan.destinations, ...plan.leftOut, ...facts.lostClusters]
    const scope = scopeForClusters(asked, clusters.map(refOf))
    const discovery = await (await this.wiring.clusterSource()).discover({ ...scope, withEveryBackup: true })
    const { backupsSince } = await import('../../use-cases/backups-since.js')
    const document = backupsSince(discovery, histories)
    const { renderBackups, renderWhatToDo } = await import('../../cli/views/backups.js')
    const { renderProblems, renderRemedies } = await import('../../cli/views/clusters.js')
    if (!this.jsonEnabled()) this.log(renderBackups(document))
    for (const line of [...renderProblems(discovery), ...renderRemedies(discovery)]) this.note(line)
    if (scope.regions.length > 0) {
      this.note(`Asked were ${scope.regions.join(', ')} alone: copies may lie in other Regions.`)
    }
    const whatToDo = renderWhatToDo(document)
    if (whatToDo !== null && !this.jsonEnabled()) this.note(`\n${whatToDo}`)
    const isClean = document.backups.every(({ holds }) => holds === 'new') && !discovery.problems.some(isGap)
    if (!isClean) process.exitCode = EXIT.differences
    return document
  }
}
