import { BaseCommand } from '../../cli/base-command.js'
import { noting } from '../../cli/catalog/catalog.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { currentAws } from '../../cli/inputs/aws.js'
import { discoveryScope } from '../../cli/inputs/clusters.js'
import { rotationFilterOf, scopeOf } from '../../cli/inputs/rotation-filter.js'
import { flagsOf } from '../../cli/options/flags.js'
import { renderBackups, renderProblems } from '../../cli/views/clusters.js'
import { backupJson, problemsJson } from '../../cli/views/clusters-json.js'
import { clusterSource } from '../../clusters/cluster-source.js'
import { isGap } from '../../clusters/discovery/region-problems.js'
import { scopeForClusters } from '../../clusters/discovery/scope.js'
import { listBackups } from '../../clusters/old-backups.js'
import { EXIT, refusal } from '../../common/errors.js'
import {
  madeNewPassword,
  matchesFilter,
  passwordChangeOf,
  readRotations,
} from '../../rotation/history/history.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'

export default class ClustersBackups extends BaseCommand {
  static override summary = 'List the backups that still have an old password.'
  static override description =
    'Compares them with the last completed rotation on this host, or with --rotation.'
  static exitCodes = { 0: 'none found', 3: "can't check", 6: 'some found, or incomplete' }
  static override examples = ['lockstep clusters backups payments']
  static override args = familyArg
  static override flags = flagsOf('clusters backups')

  async run() {
    const { flags } = await this.parse(ClustersBackups)
    const filter = rotationFilterOf({ ...this.family, ...flags })
    const all = await readRotations(
      journalDirectory(),
      noting((text) => this.note(text)),
    )
    const rotation = all.findLast(
      (state) => madeNewPassword(state) && matchesFilter(filter, state.record),
    )
    if (rotation === undefined) {
      const message = `this host has no completed rotation ${filter.rotationId ?? 'to a new password'}`
      const next = [{ text: 'See its rotations', command: 'lockstep rotate list' }]
      throw refusal('NO_COMPLETED_ROTATION', message, next)
    }
    // A journal is no source of settings: it chooses no profile, and with a family no cluster.
    const named = scopeOf({ ...this.family, ...flags }, null).clusters
    const recorded = rotation.record.clusters.map(({ clusterId, region }) => ({
      clusterId,
      region,
    }))
    const refs = named.length > 0 ? named : recorded
    const clusters = rotation.record.clusters.filter(({ clusterId }) =>
      refs.some((ref) => ref.clusterId === clusterId),
    )
    const changed = { ...rotation, record: { ...rotation.record, clusters } }
    const { rotationId, users } = rotation.record

    const scope = scopeForClusters(await discoveryScope(flags), refs)
    const discovery = await clusterSource.discover(
      { ...scope, withEveryBackup: true },
      currentAws().signIn,
    )
    const backups = listBackups(
      discovery,
      passwordChangeOf(changed, all.slice(all.indexOf(rotation) + 1)),
    )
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
