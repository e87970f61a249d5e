import { Args } from '@oclif/core'
import { formatCommand } from '../../cli/advice/command-line.js'
import { BaseCommand } from '../../cli/base-command.js'
import { FAMILIES_FILE } from '../../cli/families/family-arg.js'
import { discover } from '../../cli/inputs/clusters.js'
import { flagsOf } from '../../cli/options/flags.js'
import type { Settings } from '../../cli/options/settings.js'
import { renderProblems, renderSearched } from '../../cli/views/clusters.js'
import { problemsJson } from '../../cli/views/clusters-json.js'
import { renderNewFile } from '../../cli/views/families.js'
import { isDeleted, showCluster } from '../../clusters/cluster.js'
import { refusal } from '../../common/errors.js'
import { noteWorkDone } from '../../host/terminal/output.js'

export default class FamiliesInit extends BaseCommand {
  static override summary = 'Write lockstep.yaml from the clusters that AWS lists.'
  static override description =
    'Each group of clones becomes a family. An existing file is never replaced.'
  static exitCodes = { 0: 'written', 2: "can't write it", 3: 'no clusters found' }
  static override examples = [
    'lockstep families init',
    'lockstep families init payments --user CU:app_crypto',
  ]
  static override args = {
    name: Args.string({ description: 'Name for the family, instead of main', ignoreStdin: true }),
  }
  static override flags = flagsOf('families init')

  async run() {
    const { args, flags } = await this.parse(FamiliesInit)
    const [path, name, settings] = [
      flags.file ?? FAMILIES_FILE,
      args.name ?? 'main',
      this.typed as Settings,
    ]
    const { checkNewFile, familiesIn, firstSteps, hasHsms, writeNewFile } = await import(
      '../../cli/families/new-file.js'
    )
    await checkNewFile(path, name, settings)
    const discovery = await discover(flags)
    const families = familiesIn(discovery, name)
    const [first] = families
    const searched = renderSearched(discovery)
    for (const text of renderProblems(discovery)) this.note(text)
    if (first === undefined) {
      const list = {
        text: 'See what AWS lists',
        command: formatCommand(this.line, 'clusters list'),
      }
      throw refusal('NO_CLUSTERS', 'found no cluster that has an HSM', [searched, list])
    }
    const schema = await writeNewFile(path, families, settings)
    noteWorkDone()
    const empty = discovery.clusters.filter((cluster) => !hasHsms(cluster) && !isDeleted(cluster))
    const notes = [
      ...empty.map((cluster) => `${showCluster(cluster)} has no HSMs, and isn't included.`),
      searched,
    ]
    const next = firstSteps(path, first.name, flags.user !== undefined)
    this.log(renderNewFile(path, families, notes, next))
    const written = families.map(({ name, clusters }) => ({
      name,
      clusters: clusters.map(showCluster),
    }))
    return { path, schema, families: written, problems: problemsJson(discovery.problems), next }
  }
}
