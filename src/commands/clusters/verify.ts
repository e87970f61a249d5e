import { Args } from '@oclif/core'
import { formatCommand } from '../../cli/command-line.js'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { awsFlags, fileFlag } from '../../cli/flags.js'
import { renderProblems, renderVerdict } from '../../cli/views/clusters.js'
import { problemsJson, verdictJson } from '../../cli/views/clusters-json.js'
import { readClusterRef } from '../../clusters/cluster.js'
import { hasCode } from '../../common/errors.js'
import { FAMILY_NAME } from '../../family/file/schema.js'
import { clustersOf } from '../../family/members.js'
import * as parse from '../../family/values.js'

const EXIT_CODES = {
  clone: EXIT.done,
  'probably-clone': EXIT.done,
  unknown: EXIT.refused,
  'not-a-clone': EXIT.issues,
}

export default class ClustersVerify extends FamilyCommand {
  static override summary = 'Check that clusters are clones, and show why.'
  static override description =
    'Compares their cluster certificates and the backups they were created from.'
  static exitCodes = { 0: 'clones', 3: "can't verify", 6: 'not clones' }
  static override examples = [
    'lockstep clusters verify payments',
    'lockstep clusters verify cluster-aaaaaaaaaaa cluster-bbbbbbbbbbb',
  ]
  static override args = {
    cluster: Args.string({
      description: 'Two or more clusters, or a family',
      required: true,
      multiple: true,
      ignoreStdin: true,
    }),
  }
  static override flags = { ...awsFlags, ...fileFlag }

  async run() {
    const { args } = await this.parse(ClustersVerify)
    const settings = await this.#settingsFor(args.cluster)
    const found = await this.openWith(settings).verifyClones()
    const { discovery, clusters, verdict: answer, otherClones } = found
    const list = formatCommand({ ...this.line, family: null }, 'clusters list')
    process.exitCode = EXIT_CODES[answer.verdict]
    const areClones = process.exitCode === EXIT.done
    this.log(renderVerdict(clusters, answer, areClones ? otherClones : []).join('\n'))
    for (const text of renderProblems(discovery)) this.note(text)
    if (!areClones) this.log(`See which clusters are clones:\n  ${list}`)
    else if (settings.name !== undefined)
      this.log(`Check this host and every HSM:\n  ${formatCommand(this.line, 'doctor')}`)
    return {
      ...verdictJson(answer),
      clusterIds: clusters.map(({ clusterId }) => clusterId),
      problems: problemsJson(discovery.problems),
    }
  }

  /** The first word may be a family. Further clusters are added to it. */
  async #settingsFor([first = '', ...others]: readonly string[]) {
    const isName = await this.#namesFamily(first)
    const parseCluster = (text: string) => parse.cluster(text, { setting: '' })
    const settings = await this.readSettings(isName ? first : undefined).catch((error: unknown) => {
      // Without a family of that name, it's a mistyped ID.
      const isUnknown = hasCode(error, 'UNKNOWN_FAMILY', 'FAMILIES_MISSING')
      if (isUnknown && first.startsWith('cluster-')) parseCluster(first)
      throw error
    })
    const typed = (isName ? others : [first, ...others]).map(parseCluster)
    const [source, ...destinations] = [...clustersOf(settings), ...typed]
    return { ...settings, ...(source && { source }), destinations }
  }

  /**
   * A word that could be a cluster's ID is one, unless `lockstep.yaml` has a family of that name.
   */
  async #namesFamily(word: string): Promise<boolean> {
    if (readClusterRef(word) === null) return FAMILY_NAME.test(word)
    const file = await this.readFamilies().catch(() => null)
    return file?.families.some(({ name }) => name === word) ?? false
  }
}
