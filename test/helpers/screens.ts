import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { CommandName, FlagValues } from '../../src/advice/command.js'
import { formatCommand, isCommand, LockstepCommand } from '../../src/advice/command.js'
import type { Step } from '../../src/advice/step.js'
import { stepLines } from '../../src/advice/step.js'
import { NO_REPEATED_FLAGS } from '../../src/common/repeated-flags.js'
import { drawLines, type Line } from '../../src/ui/lines.js'
import { projectPath } from './project.js'

/** Returns a screen as a pipe gets it. */
export function textOf(lines: readonly Line[]): string {
  return drawLines(lines, NO_REPEATED_FLAGS).join('\n')
}

/**
 * Compares a screen with its file in `fixtures/screens`, such as `plan.txt`. With
 * `UPDATE_SCREENS=1`, it writes the file instead. Jest's own snapshots would end up in `dist`.
 */
export function expectScreen(file: string, screen: string | readonly Line[]): void {
  const path = projectPath('fixtures/screens', file)
  const text = `${(typeof screen === 'string' ? screen : textOf(screen)).trimEnd()}\n`
  if (process.env['UPDATE_SCREENS']) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  // The random scenarios use this file outside jest, where its `expect` can't be loaded.
  assert.equal(text, readFileSync(path, 'utf8'))
}

/** Returns the commands of a step, or those among a screen's lines. */
export function commandsIn(shown: readonly Line[] | Step | null): string[] {
  const lines = shown === null || 'instruction' in shown ? stepLines(shown) : shown
  return lines.filter(isCommand).map((command) => formatCommand(command, NO_REPEATED_FLAGS))
}

/** Returns a step as a pipe gets it. */
export function stepText(step: Step | null | undefined): string {
  return textOf(stepLines(step ?? null))
}

/** Stands for `Operator.rerun` outside the real program. It prints as `lockstep again`. */
export function again(added: FlagValues = {}): LockstepCommand {
  return new LockstepCommand('again' as CommandName, added)
}
