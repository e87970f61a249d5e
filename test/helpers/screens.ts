import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { expect } from '@jest/globals'
import { CommandLine } from '../../src/common/errors.js'
import { drawLines, type Line } from '../../src/ui/lines.js'
import { projectPath } from './project.js'

/** Returns a screen as a pipe gets it. */
export function textOf(lines: readonly Line[]): string {
  return drawLines(lines).join('\n')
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
  expect(text).toBe(readFileSync(path, 'utf8'))
}

/** Returns the commands among a step's or a screen's lines. */
export function commandsIn(lines: readonly Line[]): string[] {
  return lines.filter((line) => line instanceof CommandLine).map(String)
}
