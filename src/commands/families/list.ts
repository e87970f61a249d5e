import { Flags } from '@oclif/core'
import pLimit from 'p-limit'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { fileFlag } from '../../cli/flags.js'
import { terminalHost } from '../../cli/terminal-host.js'
import { listedFamily, renderFamilies } from '../../cli/views/families.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import { openFamilies } from '../../family/family.js'
import { refuseOverlaps } from '../../family/file/read-families.js'

const FAMILIES_AT_ONCE = 20

export default class FamiliesList extends FamilyCommand {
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
  static override flags = {
    due: Flags.boolean({ summary: 'List only the families that are due' }),
    ...fileFlag,
  }

  async run() {
    const { flags } = await this.parse(FamiliesList)
    const file = await this.readFamilies()
    refuseOverlaps(file)
    const everySettings = file.families.map(({ settings }) => settings)
    const families = openFamilies(everySettings, terminalHost(this.output))
    const all = await pLimit(FAMILIES_AT_ONCE).map(families, async (family) => {
      const status = await family.readDueStatus().catch((error: unknown) => {
        if (error instanceof LockstepError && !hasCode(error, 'INTERRUPTED')) return error
        throw error
      })
      return listedFamily(family.settings, status, file.path, this.line)
    })
    const shown = all.filter(({ due }) => !flags.due || due !== false)
    this.log(renderFamilies(shown))
    if (all.some(({ due }) => due === null)) process.exitCode = EXIT.refused
    if (all.some(({ due }) => due)) process.exitCode = EXIT.issues
    return { path: file.path, families: shown }
  }
}
