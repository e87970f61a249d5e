import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { startProgram } from './lockstep.js'

/** Another project's server, which `await using` ends. */
export interface RunningServer extends AsyncDisposable {
  /** The match in the output with which it said that it's ready. */
  readonly ready: RegExpExecArray
}

/** Starts a server, and waits until its output matches `ready`. */
export function startServer(
  program: string,
  args: readonly string[],
  ready: RegExp,
): Promise<RunningServer> {
  const { child, ended } = startProgram(program, args)
  async function stop(): Promise<void> {
    child.kill('SIGKILL')
    await ended
  }
  return new Promise((resolve, reject) => {
    function listen(text: string): void {
      const match = ready.exec(text)
      if (match) resolve({ ready: match, [Symbol.asyncDispose]: stop })
    }
    child.stdout.on('data', listen)
    child.stderr.on('data', listen)
    ended.then(({ stderr }) => reject(new Error(`${program} has ended:\n${stderr}`)), reject)
  })
}

/** Returns a port that is free now, for a server that can't choose its own. */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}
