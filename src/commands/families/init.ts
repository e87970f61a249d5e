import { Args, Flags } from '@oclif/core'
import { formatJsonSchema } from '../../cli/families/json-schema.js'
import { checkNewFile, familiesIn, firstSteps, writeNewFile } from '../../cli/families/new-file.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { noteWorkDone } from '../../cli/terminal/output.js'
import { renderOrigins, renderProblems, renderSearched } from '../../cli/views/clusters.js'
import { problemsJson } from '../../cli/views/clusters-json.js'
import { renderNewFile } from '../../cli/views/families.js'
import { isDeleted, isEmpty, showCluster } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import { FAMILIES_FILE } from '../../family/file/read-families.js'

const RENAME = "Check the families' names first: a store's name may contain its family's."

export default class FamiliesInit extends FamilyCommand {
  static override summary = 'Write lockstep.yaml from the clusters that AWS lists.'
  static override description =
    'Each group of clones becomes a family. An existing file is never replaced.'
  static exitCodes = { 0: 'written', 2: "can't write it", 3: 'no clusters found' }
  static override examples = [
    'lockstep families init',
    'lockstep families init payments --user CU:app_crypto',
  ]
  static override args = {
    name: Args.string({
      description: "Name for the family (default: its source's Name tag, or main)",
      ignoreStdin: true,
    }),
  }
  static override flags = {
    ...shared.userFlag,
    ...shared.alternateFlag,
    admin: Flags.string({ summary: 'HSM admin who makes the change', helpValue: 'NAME' }),
    store: shared.storeFlags.store,
    ...shared.awsFlags,
    ...shared.fileFlag,
  }

  async run() {
    const { args, flags } = await this.parse(FamiliesInit)
    const [path, name] = [flags.file ?? FAMILIES_FILE, args.name]
    const everything = await this.open()
    await checkNewFile(path, name)
    const discovery = await everything.discover()
    const families = familiesIn(discovery, name)
    const [first] = families
    const searched = renderSearched(discovery)
    for (const text of renderProblems(discovery)) this.note(text)
    if (first === undefined) throw new LockstepError({ code: 'NO_CLUSTERS', searched })
    const schema = await writeNewFile(path, {
      families,
      given: this.givenText,
      schema: formatJsonSchema(this.config.findCommand('rotate:start')?.flags),
    })
    noteWorkDone()
    const included = families.flatMap(({ clusters }) => clusters)
    const empty = discovery.clusters.filter(
      (cluster) => !included.includes(cluster) && !isDeleted(cluster),
    )
    const notes = [
      ...included
        .filter(isEmpty)
        .map((cluster) => `${showCluster(cluster)} has no HSMs, and is listed as cold.`),
      ...empty.map((cluster) => `${showCluster(cluster)} has no HSMs, and isn't included.`),
      ...renderOrigins(discovery),
      searched,
      ...(families.length > 1 ? [RENAME] : []),
    ]
    const next = firstSteps(path, first.name, flags.user !== undefined)
    this.log(renderNewFile(path, families, notes, next))
    const written = families.map(({ name, clusters }) => ({
      name,
      clusters: clusters.map(showCluster),
    }))
    return {
      path,
      schema,
      families: written,
      problems: problemsJson(discovery.problems),
      regions: discovery.asked,
      unseenOrigins: discovery.unseenOrigins,
      next,
    }
  }
}
