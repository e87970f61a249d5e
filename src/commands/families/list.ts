import { BaseCommand } from '../../cli/base-command.js'
import { FAMILIES_FILE } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { renderFamilies } from '../../cli/views/families.js'
import { EXIT } from '../../common/errors.js'

export default class FamiliesList extends BaseCommand {
  static override summary = 'List the families in lockstep.yaml, and what is due.'
  static override description =
    `Checks the file, and compares "every" with the age of the passwords in each store.`
  static exitCodes = {
    0: 'nothing due',
    2: 'file missing or wrong',
    3: 'not known',
    6: 'something due',
  }
  static override examples = ['lockstep families list', 'lockstep families list --due --json']
  static override flags = flagsOf('families list')

  async run() {
    const { flags } = await this.parse(FamiliesList)
    const path = flags.file ?? FAMILIES_FILE
    const { readFamilies, refuseOverlaps } = await import('../../cli/families/families.js')
    const families = await readFamilies(flags.file)
    refuseOverlaps(path, families)
    const { listFamilies } = await import('../../cli/families/list-families.js')
    const all = await listFamilies(path, families)
    const shown = all.filter(({ due }) => !flags.due || due !== false)
    this.log(renderFamilies(shown))
    if (all.some(({ due }) => due === null)) process.exitCode = EXIT.refused
    if (all.some(({ due }) => due)) process.exitCode = EXIT.issues
    return { path, families: shown }
  }
}
