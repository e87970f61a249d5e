// Follows a page's commands with the real programs, as a reader at a terminal does.

import { readFileSync } from 'node:fs'
import { expect } from '@jest/globals'
import { FENCED_BLOCK } from '../docs/code-blocks.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'
import { installPrograms, runAsReader } from './reader.js'

const newFolder = tempFolders()

/**
 * Runs a page's blocks on a new host, checks that they print what it shows, and returns the output.
 */
export async function followPage(page: string): Promise<string> {
  const blocks = [...readFileSync(projectPath(page), 'utf8').matchAll(FENCED_BLOCK)]
  const script = blocks.map(([, language = '', text = '']) => toScript(language, text)).join('\n')
  const { exitCode, output } = await runOnNewHost(script)

  if (exitCode !== 0) throw new Error(`exit code ${exitCode} after:\n${output}`)
  for (const [, language, text = ''] of blocks)
    if (language === 'text') expect(output).toContain(text.trimEnd())
  expect(output).not.toContain('TEST-')
  return output
}

/**
 * Returns the shell code that carries out a block. npm's commands are left out, since `.ci/run`
 * covers them.
 */
function toScript(language: string, text: string): string {
  if (language === 'yaml') return `cat > lockstep.yaml <<'END'\n${text}END`
  if (language !== 'sh' || text.startsWith('npm')) return ''
  return text
}

/** Runs a script in an empty folder, and ends the programs that it leaves in the background. */
async function runOnNewHost(script: string): Promise<{ exitCode: number; output: string }> {
  const home = await newFolder()
  installPrograms(home)
  return runAsReader(`trap 'kill $(jobs -p); wait' EXIT\n${script}`, home, {
    passwords: [[/admin/, 'TEST-officer-1']],
  })
}
