// Follows a page's commands with the real programs, as a reader at a terminal does.

import { readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect } from '@jest/globals'
import { type IPty, spawn } from '@lydell/node-pty'
import { FENCED_BLOCK } from '../docs/code-blocks.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'

const newFolder = tempFolders()

/** The answers to the program's questions. The first one whose pattern matches is typed. */
const ANSWERS = [
  [/\(y\/N\)/, 'y'],
  [/admin/, 'TEST-officer-1'],
] as const

// After a timeout, a script that still waits would keep Jest alive.
const running = new Set<IPty>()
afterAll(() => {
  for (const shell of running) shell.kill()
})

/**
 * Runs a page's blocks on a new host, checks that they print what it shows, and returns the output.
 */
export async function followPage(page: string): Promise<string> {
  const blocks = [...readFileSync(projectPath(page), 'utf8').matchAll(FENCED_BLOCK)]
  const script = blocks.map(([, language = '', text = '']) => toScript(language, text)).join('\n')
  const { exitCode, output } = await runAsReader(script)

  if (exitCode !== 0) throw new Error(`exit code ${exitCode} after:\n${output}`)
  for (const [, language, text = ''] of blocks)
    if (language === 'text') expect(output).toContain(text.trimEnd())
  expect(output).not.toContain('TEST-')
  return output
}

/**
 * Returns the shell code that carries out a block. A command must succeed unless it ends in
 * `# exits with N`. npm's commands are left out, since `.ci/run` covers them.
 */
function toScript(language: string, text: string): string {
  if (language === 'yaml') return `cat > lockstep.yaml <<'END'\n${text}END`
  if (language !== 'sh' || text.startsWith('npm')) return ''
  return text.replaceAll(/# exits with (\d)$/gm, '&& exit 1 || test $? = $1')
}

/** Runs a script in an empty folder, on a dumb terminal, which shows each question only once. */
async function runAsReader(script: string): Promise<{ exitCode: number; output: string }> {
  const home = await newFolder()
  symlinkSync(projectPath('bin/run.js'), join(home, 'lockstep'))
  symlinkSync(projectPath('bin/lockstep-sim.js'), join(home, 'lockstep-sim'))
  const shell = spawn('bash', ['-ec', `trap 'kill $(jobs -p); wait' EXIT\n${script}`], {
    name: 'dumb',
    cwd: home,
    env: { HOME: home, LANG: 'C.UTF-8', PATH: `${home}:${process.env['PATH']}` },
  })
  running.add(shell)
  let output = ''
  shell.onData((piece) => {
    output += piece
    const question = /\n\? .* $/.exec(output)?.[0]
    if (question === undefined) return
    const answer = ANSWERS.find(([pattern]) => pattern.test(question))
    // Ctrl-C at an unknown question fails the test.
    shell.write(answer ? `${answer[1]}\r` : '\x03')
  })
  const { exitCode } = await new Promise<{ exitCode: number }>((done) => shell.onExit(done))
  running.delete(shell)
  return { exitCode, output: output.replaceAll('\r', '') }
}
