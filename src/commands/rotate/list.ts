import { hostname } from 'node:os'
import { BaseCommand } from '../../cli/base-command.js'
import { exitCodes } from '../../cli/exit-codes.js'
import { EXIT } from '../../domain/errors.js'
import { type ListedRotation, listRotations } from '../../use-cases/rotation/find-rotation.js'
import { preparing } from '../../use-cases/rotation/rotation-holder.js'

/** `repair paused going back at restore`, `completed-with-debt (2)`. */
const outcomeInWords = ({ procedure, direction, outcome, stage, debts, process }: ListedRotation): string =>
  [
    ...(procedure === 'repair' ? ['repair'] : []),
    // Who stands still does not work.
    process === 'runs' ? 'under way' : outcome,
    ...(direction === 'back' && outcome === 'paused' ? ['going back'] : []),
    ...(stage === null ? [] : [`at ${stage}`]),
    ...(debts ? [`(${debts} owed)`] : []),
    ...(process === null || process === 'runs' ? [] : [PROCESS[process]]),
  ].join(' ')

const PROCESS = { unknown: '(taken up elsewhere)', gone: '(its process is gone)' } as const

const cellsInWords = ({ procedure, direction, total, old, new: done }: ListedRotation): string => {
  if (total === null) return 'unknown'
  if (direction === 'back') return `old ${old}/${total}`
  return `${procedure === 'repair' ? 'given' : 'new'} ${done}/${total}`
}

export default class RotateList extends BaseCommand {
  static override summary = 'List the rotations known on this machine.'
  static override description =
    `Reads the journals and the locks of this machine; no HSM is asked. Of a rotation that is finished it reads the end of its
journal alone: rotate status reads all of it, and tells whether it is damaged further up.

${exitCodes({ 0: 'listed, also when there is none', 6: 'a journal is damaged; the other rotations are listed' })}`
  static override examples = ['<%= config.bin %> <%= command.id %>', '<%= config.bin %> <%= command.id %> --json']

  async run(): Promise<{ readonly rotations: readonly ListedRotation[] }> {
    await this.parse(RotateList)
    const locks = await this.wiring.lockFinder()
    const shelf = await this.wiring.journals()
    const rotations = await listRotations(shelf, locks, hostname())
    if (!this.jsonEnabled()) {
      if (rotations.length === 0) this.log('No rotations yet.')
      else {
        const { renderTable } = await import('../../adapters/terminal/table.js')
        const rows = rotations.map((rotation) => [
          rotation.rotationId,
          rotation.startedAt?.replace(/:\d\d\.\d+Z$/, 'Z') ?? 'unknown',
          outcomeInWords(rotation),
          cellsInWords(rotation),
          rotation.clusterIds.join(', '),
        ])
        this.log(renderTable(['ROTATION', 'STARTED', 'OUTCOME', 'CELLS', 'CLUSTERS'], rows))
      }
    }
    const prepared = await preparing(locks)
    if (prepared.length > 0) this.note((await import('../../cli/views/rotation.js')).renderPrepared(prepared))
    const broken = rotations.flatMap(({ error }) => error ?? [])
    if (broken.length > 0) process.exitCode = EXIT.differences
    for (const { message, suggestions } of broken) {
      this.note([message, ...suggestions.map((suggestion) => `  * ${suggestion}`)].join('\n'))
    }
    return { rotations }
  }
}
