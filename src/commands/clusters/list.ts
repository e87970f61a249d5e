import { existsSync } from 'node:fs'
import { defaultFile, formatCommand } from '../../cli/command-line.js'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { awsFlags, verboseFlag } from '../../cli/flags.js'
import { renderClusters, renderProblems, renderSearched } from '../../cli/views/clusters.js'
import { groupsJson, problemsJson } from '../../cli/views/clusters-json.js'
import { isGap } from '../../clusters/discovery/region-problems.js'
import { familyOf } from '../../clusters/lineage/group.js'
import { FAMILIES_FILE } from '../../family/file/read-families.js'

export default class ClustersList extends FamilyCommand {
  static override summary = 'Find your clusters and their clones.'
  static override description = "Searches all Regions, and names those that don't answer."
  static exitCodes = { 0: 'complete', 3: 'no Region answered', 6: 'incomplete or conflicting' }
  static override examples = [
    'lockstep clusters list',
    'lockstep clusters list --profile prod --profile standby',
  ]
  static override flags = { ...awsFlags, ...verboseFlag }

  async run() {
    const { flags } = await this.parse(ClustersList)
    const discovery = await (await this.open()).discover()
    const { clusters, backups, problems, conflicts, asked } = discovery
    this.log([...renderClusters(discovery, flags.verbose), renderSearched(discovery)].join('\n'))
    for (const text of renderProblems(discovery)) this.note(text)
    this.log(this.#nextStep(clusters.length))
    if (problems.some(isGap) || conflicts.length > 0) process.exitCode = EXIT.issues
    const listed = clusters.map(({ certificate: _, ...cluster }) => ({
      ...cluster,
      family: familyOf(discovery, cluster.clusterId)?.family,
    }))
    return {
      clusters: listed,
      ...groupsJson(discovery),
      backups,
      problems: problemsJson(problems),
      regions: asked,
      unseenOrigins: discovery.unseenOrigins,
    }
  }

  #nextStep(clusterCount: number): string {
    if (clusterCount === 0) {
      return 'For another account, add --profile NAME. See your default account:\n  aws sts get-caller-identity'
    }
    return existsSync(defaultFile())
      ? 'See the families that you have set up:\n  lockstep families list'
      : `Write them to ${FAMILIES_FILE}:\n  ${formatCommand(this.line, 'families init')}`
  }
}
