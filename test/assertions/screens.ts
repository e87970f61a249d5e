import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Block } from '../../src/cli/render/blocks.js'
import { drawLines } from '../../src/cli/render/lines.js'
import type { RerunResult } from '../../src/core/io/io.js'
import type { CommandName, FlagValues } from '../../src/core/steps/command.js'
import { formatCommand, isCommand, LockstepCommand } from '../../src/core/steps/command.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import type { Step } from '../../src/core/steps/step.js'
import { stepLines } from '../../src/core/steps/step.js'
import { projectPath } from '../harness/project.js'

/** Returns a screen as plain text, as it's printed to a pipe. */
export function textOf(lines: readonly Block[]): string {
  return drawLines(lines, NO_GLOBAL_FLAGS).join('\n')
}

/**
 * Compares a screen with its file in `fixtures/screens`, such as `plan.txt`. With
 * `UPDATE_SCREENS=1`, it writes the file instead. Jest's own snapshots would end up in `dist`.
 */
export function expectScreen(file: string, screen: string | readonly Block[]): void {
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
export function commandsIn(shown: readonly Block[] | Step | null): string[] {
  const lines = shown === null || 'instruction' in shown ? stepLines(shown) : shown
  return lines.filter(isCommand).map((command) => formatCommand(command, NO_GLOBAL_FLAGS))
}

/** Returns a step as plain text, as it's printed to a pipe. */
export function stepText(step: Step | null | undefined): string {
  return textOf(stepLines(step ?? null))
}

/**
 * Returns a stand-in for the result of `Io.rerun`. Its command prints as `lockstep again`, with the
 * added flags.
 */
export function again(added: FlagValues = {}): Extract<RerunResult, { type: 'command' }> {
  return { type: 'command', command: new LockstepCommand('again' as CommandName, added) }
}

/**
 * Checks that what a terminal of 80 columns shows from `verdict` on fits its 24 rows, with the
 * shell's prompt, and has at most `maxWords` words outside its table.
 */
export function expectAtAGlance(shown: string, verdict: RegExp, maxWords = 70): void {
  assert.match(shown, verdict)
  const screen = shown.slice(shown.search(verdict))
  const words = screen.replace(/^(FAMILY|REGION) .*(\n.+)*/m, '').match(/\S*\w\S*/g) ?? []
  assert.ok(screen.split('\n').length < 24, screen)
  assert.ok(words.length <= maxWords, `${words.length} words in:\n${screen}`)
}

/** Returns the text of an HTML page, with a line for each heading, paragraph and row. */
export function pageText(html: string): string {
  return html
    .replaceAll('</td>', ' ')
    .replace(/<[^>]*>/g, '')
    .replace(/&#(\d+);/g, (_, code) => String.fromCharCode(code))
}
