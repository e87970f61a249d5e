import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { expect } from '@jest/globals'
import { projectPath } from './project.js'

/**
 * Compares a screen with its file in `fixtures/screens`, such as `plan.txt`. With
 * `UPDATE_SCREENS=1`, it writes the file instead. Jest's own snapshots would end up in `dist`.
 */
export function expectScreen(file: string, screen: string): void {
  const path = projectPath('fixtures/screens', file)
  const text = `${screen.trimEnd()}\n`
  if (process.env['UPDATE_SCREENS']) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  expect(text).toBe(readFileSync(path, 'utf8'))
}
