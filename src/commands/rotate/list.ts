import { explainError } from '../../cli/advice/advise.js'
import { BaseCommand } from '../../cli/base-command.js'
import { renderWarning } from '../../cli/error-report.js'
import { rotationLocks } from '../../cli/inputs/locks.js'
import { flagsOf } from '../../cli/options/flags.js'
import { EXIT, LockstepError } from '../../common/errors.js'
import { paint } from '../../host/terminal/style.js'
import { readJournalState } from '../../rotation/history/status.js'
import { type Summary, summarize } from '../../rotation/history/summary.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'

export default class RotateList extends BaseCommand {
  static override summary = 'List the rotations that ran on this host.'
  static override description =
    "Reads this host's journals, so it doesn't show what other hosts did."
  static exitCodes = { 0: 'listed', 6: 'a journal is unreadable' }
  static override examples = ['lockstep rotate list']
  static override flags = flagsOf('rotate list')

  async run() {
    await this.parse(RotateList)
    const journals = journalDirectory()
    // The locks first: a run writes its last entry before it releases them.
    const locks = await (await rotationLocks()).find()
    const running = locks
      .filter(({ process }) => process === 'runs')
      .map(({ holder }) => holder?.rotationId)
    const rotations = []
    const unreadable = []
    for (const rotationId of await journals.list()) {
      try {
        const state = await readJournalState(journals, rotationId)
        if (state !== null) rotations.push(briefOf(summarize(state, running.includes(rotationId))))
      } catch (error) {
        if (!(error instanceof LockstepError)) throw error
        unreadable.push({ rotationId, error: explainError(error, this.line).report })
      }
    }
    if (rotations.length + unreadable.length === 0) this.log('No rotation has run on this host.')
    if (rotations.length > 0 && !this.jsonEnabled()) {
      const { renderTable } = await import('../../host/terminal/table.js')
      this.log(renderTable(['ROTATION', 'FAMILY', 'USERS', 'OUTCOME'], rotations.map(rowOf)))
    }
    const paused = rotations.findLast(({ outcome }) => outcome === 'paused')
    if (paused !== undefined) {
      const command = `lockstep rotate status --rotation ${paused.rotationId}`
      this.log(
        `This is what this host knows. Another host may have finished since. To check:\n  ${command}`,
      )
    }
    for (const { error } of unreadable) this.note(renderWarning(error))
    if (unreadable.length > 0) process.exitCode = EXIT.issues
    return { rotations, unreadable }
  }
}

const briefOf = ({ hsmUsers: _hsmUsers, problems, ...brief }: Summary) => ({
  ...brief,
  code: problems[0]?.code ?? null,
})

const rowOf = ({
  rotationId,
  family,
  users,
  outcome,
  code,
}: ReturnType<typeof briefOf>): string[] => [
  rotationId,
  family ?? '-',
  users.length === 1 ? `${users[0]}` : `${users.length} users`,
  code === null ? outcome : paint('warning', `${outcome} (${code})`),
]
