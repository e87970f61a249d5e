import { BaseCommand } from '../../cli/base-command.js'
import { reportOf } from '../../cli/error-report.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { rotationLocks } from '../../cli/inputs/locks.js'
import { flagsOf } from '../../cli/options/flags.js'
import { EXIT, OperatorError } from '../../common/errors.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import { readState } from '../../rotation/status.js'
import { type Summary, summarize } from '../../rotation/summary.js'

export default class RotateList extends BaseCommand {
  static override summary = 'List the rotations that ran on this machine.'
  static override description = `Reads this machine's journals and locks. It asks neither the store nor an HSM.

${exitCodes({ 0: 'listed, or there are none', 6: "a journal can't be read; the other rotations are listed" })}`
  static override examples = ['<%= config.bin %> <%= command.id %>', '<%= config.bin %> <%= command.id %> --json']
  static override flags = flagsOf('rotate list')

  async run() {
    await this.parse(RotateList)
    const journals = journalDirectory()
    // The locks first: a run writes its last entry before it releases them.
    const locks = await (await rotationLocks()).find()
    const running = locks.filter(({ process }) => process === 'runs').map(({ holder }) => holder.rotationId)
    const rotations = []
    const unreadable = []
    for (const rotationId of await journals.list()) {
      try {
        const state = await readState(journals, rotationId)
        if (state !== null) rotations.push(briefOf(summarize(state, running.includes(rotationId))))
      } catch (error) {
        if (!(error instanceof OperatorError)) throw error
        unreadable.push({ rotationId, error: reportOf(error) })
      }
    }
    if (rotations.length + unreadable.length === 0) this.log('No rotations yet.')
    if (rotations.length > 0 && !this.jsonEnabled()) {
      const { renderTable } = await import('../../host/terminal/table.js')
      this.log(renderTable(['ROTATION', 'FAMILY', 'USERS', 'OUTCOME', 'VERIFIED FROM HERE'], rotations.map(rowOf)))
    }
    for (const { error } of unreadable) this.note(`Warning: ${error.message}`)
    if (unreadable.length > 0) process.exitCode = EXIT.differences
    return { rotations, unreadable }
  }
}

const briefOf = ({ hsmUsers: _hsmUsers, problems, ...brief }: Summary) => ({
  ...brief,
  code: problems[0]?.code ?? null,
})

const rowOf = ({ rotationId, family, users, outcome, code, clusters }: ReturnType<typeof briefOf>): string[] => {
  const sum = (key: 'new' | 'hsms') => clusters.reduce((total, cluster) => total + cluster[key], 0)
  return [
    rotationId,
    family ?? '-',
    users.length === 1 ? `${users[0]}` : `${users.length} users`,
    code === null ? outcome : `${outcome} (${code})`,
    `${sum('new')} of ${sum('hsms')}`,
  ]
}
