import { errorOf } from '../../cli/advice/advise.js'
import { renderWarning } from '../../cli/error-report.js'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import { paint } from '../../cli/terminal/style.js'
import { renderTable } from '../../cli/terminal/table.js'
import { codeOf } from '../../common/problems/problem.js'
import type { Summary } from '../../rotation/history/summary.js'

const NONE_HERE = `This host's state folder has no journal of a rotation.
For one that ran elsewhere, give its family to "lockstep rotate status".`

export default class RotateList extends FamilyCommand {
  static override summary = 'List the rotations that ran on this host.'
  static override description =
    "Reads this host's journals, so it doesn't show what other hosts did."
  static exitCodes = { 0: 'listed', 6: 'a journal is unreadable' }
  static override examples = ['lockstep rotate list']

  async run() {
    await this.parse(RotateList)
    const list = await (await this.open()).listRotations()
    const rotations = list.rotations.map(briefOf)
    const unreadable = list.unreadable.map(({ rotationId, problem }) => ({
      rotationId,
      error: errorOf(problem, this.line),
    }))
    if (rotations.length + unreadable.length === 0) this.log(NONE_HERE)
    if (rotations.length > 0) {
      this.log(renderTable(['ROTATION', 'FAMILY', 'USERS', 'OUTCOME'], rotations.map(rowOf)))
    }
    const paused = rotations.findLast(({ outcome }) => outcome === 'paused')
    if (paused !== undefined) {
      this.log('This is what this host knows. Another host may have finished since. To check:')
      this.log(`  lockstep rotate status --rotation ${paused.rotationId}`)
    }
    for (const { error } of unreadable) this.note(renderWarning(error))
    if (unreadable.length > 0) process.exitCode = EXIT.issues
    return { rotations, unreadable }
  }
}

const briefOf = ({ hsmUsers: _hsmUsers, problems: [first], ...brief }: Summary) => ({
  ...brief,
  code: first === undefined ? null : codeOf(first),
})

const rowOf = ({
  rotationId,
  family,
  users,
  outcome,
  code,
  repair,
}: ReturnType<typeof briefOf>): string[] => [
  rotationId,
  family ?? '-',
  users.length === 1 ? `${users[0]}` : `${users.length} users`,
  formatOutcome(repair ? `repair ${outcome.replace('rolled-back', 'canceled')}` : outcome, code),
]

const formatOutcome = (outcome: string, code: string | null): string =>
  code === null ? outcome : paint('warning', `${outcome} (${code})`)
