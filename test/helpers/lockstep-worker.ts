import { PassThrough } from 'node:stream'
import { Errors, run as runOclif } from '@oclif/core'
import { killSimulatedUtilities, runUtilitiesInProcess } from './in-process-utilities.js'
import { projectPath, type Task } from './lockstep.js'

// This worker runs one lockstep command after another, with the simulated utilities in its own
// process. That saves the startup time, which is most of a command's cost. The parent sends a
// `Task` and gets the exit code and the output.

/** Thrown instead of exiting the process. oclif and the hooks let an `ExitError` pass. */
class ProcessExit extends Errors.ExitError {}

runUtilitiesInProcess()
await import(projectPath('test/support/skip-waits.mjs'))
const entry = projectPath('bin/run.js')
const { prepareOclif } = (await import(
  projectPath('dist/app/cli/prepare-oclif.js')
)) as typeof import('../../src/cli/prepare-oclif.js')

/** Gives a command its own input. Returns a function that answers a text, if it's a question. */
const openInput = (answers: Task['answers']) => {
  const isTTY = answers !== undefined
  const input: PassThrough = Object.assign(new PassThrough(), { isTTY, setRawMode: () => input })
  Object.defineProperty(process, 'stdin', { value: input, configurable: true })
  process.stderr.isTTY = isTTY
  if (isTTY) process.env['TERM'] = 'dumb'
  else input.end()
  return (text: string): void => {
    if (!text.startsWith('? ')) return
    const [, answer] = answers?.find(([question]) => question.test(text)) ?? []
    written.stderr += '\n'
    setImmediate(() => (answer === undefined ? input.end() : input.write(`${answer}\n`)))
  }
}

let answer = openInput(undefined)
const written = { stdout: '', stderr: '' }
for (const name of ['stdout', 'stderr'] as const) {
  process[name].write = (text: string | Uint8Array, ...rest: unknown[]) => {
    written[name] += text
    answer(String(text))
    const done = rest.at(-1)
    if (typeof done === 'function') process.nextTick(done as () => void)
    return true
  }
}
// Work that a command left running also throws `ProcessExit` eventually.
process.on('uncaughtException', (error) => {
  if (!(error instanceof ProcessExit)) throw error
})

const run = async ({ args, env, cwd, answers }: Task): Promise<number> => {
  for (const name of Object.keys(process.env)) delete process.env[name]
  Object.assign(process.env, env)
  answer = openInput(answers)
  process.chdir(cwd)
  process.argv = [process.execPath, entry, ...args]
  process.exitCode = undefined
  Object.assign(written, { stdout: '', stderr: '' })
  const loadOptions = await prepareOclif(projectPath())
  const exitCode = await new Promise<number>((resolve, reject) => {
    process.exit = (code = process.exitCode ?? 0) => {
      resolve(Number(code))
      throw new ProcessExit()
    }
    // Unlike `execute`, this doesn't take `ProcessExit` for an error to print.
    runOclif([...args], loadOptions).catch((error) => {
      if (!(error instanceof ProcessExit)) reject(error)
    })
  })
  for (const atExit of process.listeners('exit')) atExit(exitCode)
  // A real process would close its terminals at exit.
  killSimulatedUtilities()
  // It couldn't start another utility either. Here, that folder mustn't count as left behind.
  delete process.env['TMPDIR']
  return exitCode
}

const exit = process.exit.bind(process)
process.on('disconnect', () => exit(0))
process.on('message', async (task: Task) => {
  const exitCode = await run(task)
  process.send?.({ ...written, exitCode })
})
process.send?.('ready')
