// Runs a page's commands with the real programs, and answers their questions as a reader would.

import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll } from '@jest/globals'
import { type IPty, spawn } from '@lydell/node-pty'
import { baseEnvironment } from '../harness/base-environment.js'
import { projectPath } from '../harness/project.js'

/** What a reader has besides the page. */
export interface ReaderOptions {
  readonly env?: Readonly<Record<string, string>>
  /** The passwords to type, each with the pattern of the question that asks for it. */
  readonly passwords?: readonly (readonly [RegExp, string])[]
}

// After a timeout, a script that still waits would keep Jest alive.
const running = new Set<IPty>()
afterAll(() => {
  for (const shell of running) shell.kill()
})

/** Links `lockstep` and `lockstep-sim` into a folder, where `runAsReader` finds them. */
export function installPrograms(home: string): void {
  symlinkSync(projectPath('bin/run.js'), join(home, 'lockstep'))
  symlinkSync(projectPath('bin/lockstep-sim.js'), join(home, 'lockstep-sim'))
}

/** Turns each comment `# exits with N` into code that fails unless its command does so. */
export function expectExitCodes(script: string): string {
  return script.replaceAll(/# exits with (\d)$/gm, '&& exit 1 || test $? = $1')
}

/**
 * Runs a script in `home`, and confirms every plan. Its terminal is dumb, so that each question
 * shows only once. The script stops at a command that fails, unless that ends in `# exits with N`.
 */
export async function runAsReader(
  script: string,
  home: string,
  { env, passwords = [] }: ReaderOptions,
): Promise<{ exitCode: number; output: string }> {
  const answers = [[/\(y\/N\)/, 'y'] as const, ...passwords]
  const shell = spawn('bash', ['-ec', expectExitCodes(script)], {
    name: 'dumb',
    cwd: home,
    env: {
      ...baseEnvironment(),
      ...env,
      HOME: home,
      LANG: 'C.UTF-8',
      PATH: `${home}:${process.env['PATH']}`,
    },
  })
  running.add(shell)
  let output = ''
  shell.onData((piece) => {
    output += piece
    const question = /(^|\n)\? .* $/.exec(output)?.[0]
    if (question === undefined) return
    const answer = answers.find(([pattern]) => pattern.test(question))
    // Ctrl-C at an unknown question fails the test.
    shell.write(answer ? `${answer[1]}\r` : '\x03')
  })
  const { exitCode } = await new Promise<{ exitCode: number }>((done) => shell.onExit(done))
  running.delete(shell)
  return { exitCode, output: output.replaceAll('\r', '') }
}
