import { existsSync } from 'node:fs'
import type { Summary } from '../../rotation/history/summary.js'
import { journalPath } from '../../rotation/journal/journal-directory.js'
import { documentOf, type RotationDocument } from '../advice/advise.js'
import type { StoreSettings } from '../advice/applications.js'
import { exitCodeOfRotation } from '../advice/exit-code.js'
import type { Output } from '../base-command.js'
import { renderRotation } from '../views/rotation.js'

/** Prints a rotation for people, sets the exit code, and returns the JSON. */
export const showRotation = (
  output: Output,
  summary: Summary,
  settings: StoreSettings,
): RotationDocument => {
  const { line, verbose } = output
  process.exitCode = exitCodeOfRotation(summary)
  if (!output.json && summary.outcome !== 'planned') {
    const path = journalPath(summary.rotationId)
    const show = summary.outcome === 'refused' ? output.note : output.log
    show(
      renderRotation(summary, {
        ...settings,
        line,
        verbose,
        journal: existsSync(path) ? path : undefined,
      }),
    )
  }
  return documentOf(summary, line)
}
