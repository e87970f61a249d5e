import { Flags } from '@oclif/core'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { fileFlag } from '../../cli/flags.js'
import { listedFamily, renderFamilies } from '../../cli/views/families.js'
import { cutShort } from '../../common/text.js'
import { findScheduleProblem } from '../../family/actions/due.js'
import { type FamilyEntry, withFurtherCheck } from '../../family/file/read-families.js'

export default class FamiliesList extends FamilyCommand {
  static override summary = 'List the families in lockstep.yaml, and its mistakes.'
  static override description = 'It reads only the file. For their state, see "lockstep check".'
  static exitCodes = { 0: 'no mistake', 2: 'file missing or wrong' }
  static override examples = ['lockstep families list', 'lockstep families list --json']
  static override flags = {
    scheduled: Flags.boolean({ summary: 'Also require what a job needs, which has no prompt' }),
    ...fileFlag,
  }

  async run() {
    const { flags } = await this.parse(FamiliesList)
    const file = await this.readFamilies()
    const entries = flags.scheduled ? withFurtherCheck(file, findScheduleProblem) : file.families
    const families = entries.map((family) => listedFamily(family, this.line))
    this.log(renderFamilies(families))
    if (flags.scheduled) this.#warnWithoutLock(entries)
    if (families.some(({ error }) => error !== null)) process.exitCode = EXIT.usage
    return { path: file.path, families }
  }

  /** It's no mistake, since the file doesn't show whether the job keeps its state folder. */
  #warnWithoutLock(entries: readonly FamilyEntry[]): void {
    const names = entries
      .filter(({ settings }) => settings && !settings.lock)
      .map(({ name }) => name)
    if (names.length === 0) return
    this.note(
      [
        `Warning: no lock table is set for ${cutShort(names)}`,
        'Without one, a job needs a lasting state folder that doctor has prepared.',
        'For a container without a volume, set "lock" to dynamodb:REGION/TABLE.',
      ].join('\n  '),
    )
  }
}
