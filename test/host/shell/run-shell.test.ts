import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { runShell, type ShellOptions } from '../../../src/host/shell/run-shell.js'
import { projectPath } from '../../helpers/lockstep.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const maxBytes = 1024 * 1024

test("a command gets its input, its variables, and this process's environment", async () => {
  process.env['DOCKER_HOST'] = 'docker'
  const options = { input: 'input ', variables: { OWN: 'own' }, maxBytes }
  const { error, stdout } = await runShell('cat; echo $OWN $DOCKER_HOST', options)
  expect([error, stdout.toString()]).toEqual([null, 'input own docker\n'])
})

test.each([
  ['exit 7', 'exited with code 7'],
  ['no-such-program', 'exited with code 127 (not found)'],
  ['kill -TERM $$', 'was killed by SIGTERM'],
  ['yes', 'printed more than 1024 KiB'],
])('the command "%s" fails with "%s"', async (command, error) => {
  expect(await runShell(command, { maxBytes })).toMatchObject({ error })
})

test('a command that takes too long is killed with everything it started', async () => {
  const { error, stdout } = await runShell('sleep 600 & echo $!; wait', {
    maxBytes,
    timeoutMs: 300,
  })
  expect(error).toBe("didn't end within 0.3 s")
  const state = execFileSync('/bin/sh', ['-c', `ps -o stat= -p ${Number(stdout)} || echo gone`], {
    encoding: 'utf8',
  })
  expect(state).toMatch(/^(gone|Z)/)
})

test('all output of a command arrives, even if an application keeps its pipe open', async () => {
  const { stdout } = await runShell('sleep 600 & echo $!; head -c 900000 /dev/zero', { maxBytes })
  const pid = Number.parseInt(stdout.toString(), 10)
  process.kill(pid)
  expect(stdout.length).toBe(`${pid}\n`.length + 900_000)
})

test.each<[string, ShellOptions]>([
  ['discarded', {}],
  ['returned', { maxBytes }],
  ['shown', { showOutput: true, mayPrompt: true }],
])("if output is %s, a background application outlives lockstep and doesn't hold its pipes", async (_, options) => {
  const cwd = await newFolder()
  execFileSync('mkfifo', ['in', 'out'], { cwd })
  const application = '(exec 3> out; read word < in; echo log; echo log >&2; echo $word >&3) &'
  const script = `const { runShell } = await import('${projectPath('dist/src/host/shell/run-shell.js')}')
    await runShell(${JSON.stringify(application)}, ${JSON.stringify(options)})`
  // Returns only when every process has closed the pipes of Node.
  execFileSync(process.execPath, ['--input-type=module', '--eval', script], {
    cwd,
    stdio: 'pipe',
    timeout: 20_000,
  })
  const [answer] = await Promise.all([
    readFile(join(cwd, 'out'), 'utf8'),
    writeFile(join(cwd, 'in'), 'alive\n'),
  ])
  expect(answer).toBe('alive\n')
})

test("output that can't be shown doesn't end a program that uses the library", async () => {
  const script = `const { runShell } = await import('${projectPath('dist/src/host/shell/run-shell.js')}')
    new (await import('node:stream')).PassThrough().pipe(process.stderr)
    await runShell('head -c 900000 /dev/zero', { showOutput: true })`
  const program = spawn(process.execPath, ['--input-type=module', '--eval', script])
  program.stderr.destroy()
  expect(await once(program, 'exit')).toEqual([0, null])
})

test('a command that is still fetching something ends with lockstep', async () => {
  const cwd = await newFolder()
  const script = `const { runShell } = await import('${projectPath('dist/src/host/shell/run-shell.js')}')
    process.on('SIGTERM', () => process.exit())
    await runShell('echo $$ > pid; kill $PPID; sleep 30', { maxBytes: 1 })`
  execFileSync(process.execPath, ['--input-type=module', '--eval', script], {
    cwd,
    timeout: 20_000,
  })
  const state = execFileSync('/bin/sh', ['-c', 'ps -o stat= -p $(cat pid) || echo gone'], {
    cwd,
    encoding: 'utf8',
  })
  expect(state).toMatch(/^(gone|Z)/)
})
