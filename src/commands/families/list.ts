import { hostname } from 'node:os'
import { BaseCommand } from '../../cli/base-command.js'
import { exitCodes } from '../../cli/exit-codes.js'
import { flagsOf } from '../../cli/options/flags.js'
import { soughtBy } from '../../cli/which-rotation.js'
import { EXIT } from '../../domain/errors.js'
import { type ListedFamily, listFamilies } from '../../use-cases/families/list-families.js'
import { listRotations } from '../../use-cases/rotation/find-rotation.js'

interface FamiliesDocument {
  readonly path: string
  readonly families: readonly ListedFamily[]
}

export default class FamiliesList extends BaseCommand {
  static override summary = 'List the families of the families file, and what is due.'
  static override description =
    `How old credentials are is told by the journals of this machine; no HSM and nobody at AWS is asked. A family is due where one
of its credentials is older than its "every", where a rotation is not finished, or where something is owed.

${exitCodes({ 0: 'nothing is due', 2: 'the families file is missing or wrong', 6: 'something is due' })}`
  static override examples = ['<%= config.bin %> <%= command.id %>', '<%= config.bin %> <%= command.id %> --due --json']
  static override flags = flagsOf('file', 'due')

  async run(): Promise<FamiliesDocument> {
    const { flags } = await this.parse(FamiliesList)
    const { readFamilies, refuseSharedClusters } = await import('../../cli/families/families.js')
    const { path, families } = await readFamilies(flags.file)
    refuseSharedClusters({ path, families })
    const described = families.map(({ name, settings, everyMs }) => ({
      name,
      ...soughtBy(settings),
      everyMs,
    }))
    const rotations = await listRotations(await this.wiring.journals(), await this.wiring.lockFinder(), hostname())
    const now = new Date()
    const all = listFamilies(described, rotations, now)
    const due = all.filter(({ isDue }) => isDue)
    const shown = flags.due ? due : all
    if (due.length > 0) process.exitCode = EXIT.differences
    if (!this.jsonEnabled()) {
      const { renderDue, renderFamilies } = await import('../../cli/views/families.js')
      this.log(shown.length === 0 ? 'Nothing is due.' : renderFamilies(shown, now))
      if (due.length > 0) this.note(renderDue(due))
    }
    return { path, families: shown }
  }
}
