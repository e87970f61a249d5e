import { Args } from '@oclif/core'
import { formatCommand } from '../../cli/advice/command-line.js'
import { BaseCommand, type Given } from '../../cli/base-command.js'
import { discover, parseClusterRefs } from '../../cli/inputs/clusters.js'
import { clusterTextsOf } from '../../cli/inputs/rotation-filter.js'
import { flagsOf } from '../../cli/options/flags.js'
import type { Settings } from '../../cli/options/settings.js'
import { renderProblems, renderVerdict } from '../../cli/views/clusters.js'
import { problemsJson, verdictJson } from '../../cli/views/clusters-json.js'
import { judgeClones, otherClones } from '../../clusters/clone-verdict.js'
import { findCluster } from '../../clusters/discovery/discovery.js'
import { EXIT, usageError } from '../../common/errors.js'
import { isClusterId } from '../../common/ids.js'

const EXIT_CODES = {
  clone: EXIT.done,
  'probably-clone': EXIT.done,
  unknown: EXIT.refused,
  'not-a-clone': EXIT.issues,
}

export default class ClustersVerify extends BaseCommand {
  static override summary = 'Check that clusters are clones, and show why.'
  static override description =
    'Compares their cluster certificates and the backups they were created from.'
  static exitCodes = { 0: 'clones', 3: "can't verify", 6: 'not clones' }
  static override examples = [
    'lockstep clusters verify payments',
    'lockstep clusters verify cluster-aaaaaaaaaaa cluster-bbbbbbbbbbb',
  ]
  // oclif has no repeatable argument, so further clusters arrive in `argv`.
  static override strict = false
  static override args = {
    cluster: Args.string({
      description: 'Two or more clusters, or a family',
      required: true,
      ignoreStdin: true,
    }),
  }
  static override flags = flagsOf('clusters verify')

  protected override familyFor({ args: { cluster }, flags }: Given): Promise<Settings | null> {
    const isFamily = !isClusterId(String(cluster)) && !String(cluster).includes('/')
    return super.familyFor({ args: isFamily ? { family: cluster } : {}, flags })
  }

  async run() {
    const { argv, flags } = await this.parse(ClustersVerify)
    const words = argv.map(String)
    const refs = parseClusterRefs(
      this.family === null ? words : [...clusterTextsOf(this.family), ...words.slice(1)],
    )
    const list = formatCommand({ ...this.line, family: null }, 'clusters list')
    if (refs.length < 2) {
      const next = [{ text: 'Name a second cluster. To find its clones', command: list }]
      throw usageError('TOO_FEW_CLUSTERS', `no cluster to compare ${refs[0]?.clusterId} with`, next)
    }
    const discovery = await discover(flags, refs)
    const clusters = refs.map((ref) => findCluster(discovery, ref))
    const answer = judgeClones(discovery, clusters)
    process.exitCode = EXIT_CODES[answer.verdict]
    const areClones = process.exitCode === EXIT.done
    this.log(
      renderVerdict(clusters, answer, areClones ? otherClones(discovery, clusters) : []).join('\n'),
    )
    for (const text of renderProblems(discovery)) this.note(text)
    if (!areClones) this.log(`See which clusters are clones:\n  ${list}`)
    else if (this.family !== null)
      this.log(`Check this host and every HSM:\n  ${formatCommand(this.line, 'doctor')}`)
    return {
      ...verdictJson(answer),
      clusterIds: clusters.map(({ clusterId }) => clusterId),
      problems: problemsJson(discovery.problems),
    }
  }
}
