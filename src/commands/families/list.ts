import { BaseCommand } from '../../cli/base-command.js'
import { listFamily } from '../../cli/families/due.js'
import { exitCodes, paragraph } from '../../cli/help/exit-codes.js'
import { soughtBy } from '../../cli/inputs/sought-rotation.js'
import { flagsOf } from '../../cli/options/flags.js'
import { renderFamilies } from '../../cli/views/families.js'
import { EXIT } from '../../common/errors.js'
import { readRotations } from '../../rotation/history.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'

export default class FamiliesList extends BaseCommand {
  static override summary = 'List the families in lockstep.yaml, and what is due.'
  static override description = `${paragraph(
    'Reads only the journals of this host. A family is due if a password is older than its "every",',
    'if a rotation is open, or if the last one skipped HSMs.',
  )}

${exitCodes({ 0: 'nothing is due', 2: 'lockstep.yaml is missing or wrong', 6: 'something is due' })}`
  static override examples = ['<%= config.bin %> <%= command.id %>', '<%= config.bin %> <%= command.id %> --due --json']
  static override flags = flagsOf('families list')

  async run() {
    const { flags } = await this.parse(FamiliesList)
    const { readFamilies, refuseSharedClusters } = await import('../../cli/families/families.js')
    const { path, families } = await readFamilies(flags.file)
    refuseSharedClusters({ path, families })
    const rotations = await readRotations(journalDirectory(), (text) => this.note(text))
    const all = families.map(({ name, settings, everyMs }) =>
      listFamily({ name, everyMs, ...soughtBy(settings) }, rotations, new Date()),
    )
    const due = all.filter(({ next }) => next.length > 0)
    const shown = flags.due ? due : all
    this.log(renderFamilies(shown))
    if (due.length > 0) process.exitCode = EXIT.differences
    return { path, families: shown }
  }
}
