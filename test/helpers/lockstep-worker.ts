import { createRequire } from 'node:module'
import { endPlayed, playUtilities } from './in-process-utilities.js'
import { projectPath } from './lockstep.js'

/**
 * A program of its own that runs one command of the product after another, each as if it had a process to itself, with the
 * simulated utilities in it: most of what a command costs is starting and loading all these. Takes a `Task` from its parent
 * and answers with how it ended.
 */
export interface Task {
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd: string
}

/** Ends a command where it would have ended its process. */
class Left {}

playUtilities()
await import(projectPath('test/support/skip-waits.mjs'))
// As `bin/built.js` has it.
Object.assign(globalThis, { require: createRequire(import.meta.url) })
const entry = projectPath('bin/run.js')
const { start } = (await import(projectPath('dist/app/cli/start.js'))) as typeof import('../../src/cli/start.js')

const written = { stdout: '', stderr: '' }
for (const name of ['stdout', 'stderr'] as const) {
  process[name].write = (text: string | Uint8Array, ...rest: unknown[]) => {
    written[name] += text
    const done = rest.at(-1)
    if (typeof done === 'function') process.nextTick(done as () => void)
    return true
  }
}
// What a command had begun when it left ends here too, sooner or later.
process.on('uncaughtException', (error) => {
  if (!(error instanceof Left)) throw error
})

const run = async ({ args, env, cwd }: Task): Promise<number> => {
  for (const name of Object.keys(process.env)) delete process.env[name]
  Object.assign(process.env, env)
  process.chdir(cwd)
  process.argv = [process.execPath, entry, ...args]
  process.exitCode = undefined
  Object.assign(written, { stdout: '', stderr: '' })
  const exitCode = await new Promise<number>((resolve, reject) => {
    process.exit = (code = process.exitCode ?? 0) => {
      resolve(Number(code))
      throw new Left()
    }
    start(projectPath()).catch((error) => {
      if (!(error instanceof Left)) reject(error)
    })
  })
  for (const atExit of process.listeners('exit')) atExit(exitCode)
  // What was left in the middle goes with the terminal it ran in.
  endPlayed()
  return exitCode
}

const leave = process.exit.bind(process)
process.on('disconnect', () => leave(0))
process.on('message', async (task: Task) => {
  const exitCode = await run(task)
  process.send?.({ ...written, exitCode })
})
process.send?.('ready')
