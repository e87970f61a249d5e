import { Args } from '@oclif/core'
import { BaseCommand, type Given } from '../../cli/base-command.js'
import { exitCodes, paragraph } from '../../cli/help/exit-codes.js'
import { discover } from '../../cli/inputs/discovery-scope.js'
import { clusterTextsOf } from '../../cli/inputs/sought-rotation.js'
import { flagsOf } from '../../cli/options/flags.js'
import type { Settings } from '../../cli/options/settings.js'
import { parseClusterRef } from '../../cli/options/values.js'
import type { CloneVerdict } from '../../clusters/lineage/family.js'
import { checkVerifyRefs, type VerifiedClones, verifyClones } from '../../clusters/lineage/verify-clones.js'
import { EXIT } from '../../common/errors.js'

const EXIT_OF: Record<CloneVerdict['verdict'], number> = {
  clone: EXIT.done,
  'probably-clone': EXIT.done,
  unknown: EXIT.refused,
  'not-a-clone': EXIT.differences,
}

export default class ClustersVerify extends BaseCommand {
  static override summary = 'Say whether clusters are clones of one another, and why.'
  static override description = `${paragraph(
    'Compares the cluster certificates and follows the backups the clusters were made from. The verdict comes with',
    'its certainty (4 proven, 3 recorded, 2 inferred, 0 unknown), the evidence, and the fact that is missing.',
  )}

A CLUSTER is cluster-id, region/cluster-id or profile:region/cluster-id.

${exitCodes({
  0: 'clones, with certainty 2 or higher',
  2: 'a flag or a cluster reference is wrong',
  3: 'unknown; or a cluster was not found, or AWS could not be asked',
  6: 'not clones',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> cluster-aaaaaaaaaaa cluster-bbbbbbbbbbb',
    '<%= config.bin %> <%= command.id %> prod:us-east-1/cluster-aaaaaaaaaaa standby:eu-west-1/cluster-bbbbbbbbbbb',
  ]
  // further clusters arrive in argv: oclif knows no argument that repeats
  static override strict = false
  static override args = {
    cluster: Args.string({
      description: 'First cluster; name one or more others after it. Or a family of the families file.',
      required: true,
    }),
  }
  static override flags = flagsOf('AWS', 'file')

  /** A word that names no cluster names a family. */
  protected override familyFor({ args: { cluster }, flags }: Given): Promise<Settings | null> {
    const isFamily = !/cluster-|\//.test(String(cluster))
    return super.familyFor({ args: isFamily ? { family: cluster } : {}, flags })
  }

  async run(): Promise<VerifiedClones> {
    const { argv, flags } = await this.parse(ClustersVerify)
    const words = argv.map(String)
    const refs = (this.family === null ? words : [...clusterTextsOf(this.family), ...words.slice(1)]).map(
      parseClusterRef,
    )
    checkVerifyRefs(refs)
    const discovery = await discover(flags, refs)
    const answer = verifyClones(discovery, refs)
    const { renderProblems, renderRemedies, renderVerdict } = await import('../../cli/views/clusters.js')
    if (!this.jsonEnabled()) this.log(renderVerdict(answer))
    for (const line of [...renderProblems(discovery), ...renderRemedies(discovery)]) this.note(line)
    process.exitCode = EXIT_OF[answer.verdict]
    return answer
  }
}
