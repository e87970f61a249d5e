// Follows a page's commands with the real programs, as a reader at a terminal does.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { blocksIn, FENCED_BLOCK } from '../docs/code-blocks.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'
import { expectExitCodes, runAsReader } from './reader.js'

const newFolder = tempFolders()

/** The commands that `.ci/run` runs instead, since they replace the files that the tests use. */
const RUN_BY_CI = /^(npm (start|test|pack|install)\b.*\n)+$/

/**
 * Opens the sandbox that a page begins with, and runs its other blocks there. Checks that they
 * print what the page shows, in that order, and returns the output.
 */
export async function followPage(page: string): Promise<string> {
  const markdown = readFileSync(projectPath(page), 'utf8')
  for (const [, language] of markdown.matchAll(FENCED_BLOCK))
    expect(language).toMatch(/^(sh|text)$/)
  const [opening = '', ...commands] = blocksIn(markdown, 'sh').filter((sh) => !RUN_BY_CI.test(sh))
  expect(opening).toMatch(/^npm run sandbox( \S+)?\n$/)
  const output = await runInSandbox(opening.replace('npm run sandbox', '').trim(), commands)

  let rest = output
  for (const text of blocksIn(markdown, 'text').map((block) => block.trimEnd())) {
    expect(rest).toContain(text)
    rest = rest.slice(rest.indexOf(text) + text.length)
  }
  expect(output).not.toContain('TEST-')
  return output
}

/**
 * Returns what the commands print in a sandbox, without its greeting. This starts the script of
 * `npm run sandbox` itself, because npm would build again if you edit a file during the tests.
 */
async function runInSandbox(fleet: string, commands: readonly string[]): Promise<string> {
  const home = await newFolder()
  const script = join(home, 'page.sh')
  writeFileSync(script, expectExitCodes(commands.join('\n')))
  const { exitCode, output } = await runAsReader(
    `"$SANDBOX" ${fleet} > /dev/null <<< "set -e; source '$SCRIPT' < /dev/tty >&2"`,
    home,
    {
      env: { SANDBOX: projectPath('scripts/sandbox.sh'), SCRIPT: script },
      passwords: [[/admin/, 'TEST-officer-1']],
    },
  )
  if (exitCode !== 0) throw new Error(`exit code ${exitCode} after:\n${output}`)
  return output
}
