import { BaseCommand } from '../../cli/base-command.js'
import { describeFound, type FoundFamily } from '../../cli/families/describe-found.js'
import { FAMILIES_FILE } from '../../cli/families/family-arg.js'
import { exitCodes, paragraph } from '../../cli/help/exit-codes.js'
import { discover } from '../../cli/inputs/discovery-scope.js'
import { flagsOf } from '../../cli/options/flags.js'
import { isGap } from '../../clusters/discovery/region-problems.js'
import { refusal } from '../../common/errors.js'
import { noteWorkDone } from '../../host/terminal/output.js'

interface InitDocument {
  readonly path: string
  /** What editors complete the file by, beside it. */
  readonly schema: string
  readonly families: readonly FoundFamily[]
}

export default class FamiliesInit extends BaseCommand {
  static override summary = 'Write a families file from the clusters that AWS reports.'
  static override description = `${paragraph(
    'Writes a family for each set of clones that AWS lists, and beside the file a schema for your editor.',
    'Rename the families as you like, and keep the file in version control. An existing file is never replaced.',
  )}

${exitCodes({
  0: 'written',
  2: 'a flag is wrong, or the file is there already or cannot be written',
  3: 'AWS could not be asked, or there is no cluster',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %>',
    '<%= config.bin %> <%= command.id %> --user CU:app_crypto --admin admin --store file:credentials.age',
  ]
  static override flags = flagsOf('families init')

  async run(): Promise<InitDocument> {
    const { flags } = await this.parse(FamiliesInit)
    const path = flags.file ?? FAMILIES_FILE
    const { requireNewFamilies, writeFamilies } = await import('../../cli/families/new-file.js')
    await requireNewFamilies(path)
    const discovery = await discover(flags)
    const { renderProblems } = await import('../../cli/views/clusters.js')
    for (const line of renderProblems(discovery)) this.note(line)
    if (discovery.problems.some(isGap)) this.note('Not every Region answered: clusters may be missing in the file.')
    const families = describeFound(discovery)
    if (families.length === 0) {
      throw refusal('NO_CLUSTERS', 'AWS reports no cluster that has an HSM', ['lockstep clusters list'])
    }
    const schema = await writeFamilies(path, families, flags)
    noteWorkDone()
    this.log(
      [
        `${path} has ${families.length === 1 ? 'one family' : `${families.length} families`}: ${families.map(({ name }) => name).join(', ')}`,
        `complete it, then: lockstep doctor ${families[0]?.name}`,
      ].join('\n'),
    )
    return { path, schema, families }
  }
}
