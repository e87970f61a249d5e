import { createServer } from 'node:net'
import { claimBlock } from '../../src/simulator/server/address-block.js'
import { spawnProgram } from './lockstep.js'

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
  const { child, ended } = spawnProgram(program, args)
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

/** A loopback address on which no other test listens, until it's disposed of. */
export interface ClaimedAddress extends AsyncDisposable {
  readonly host: string
}

/**
 * Claims an address for servers that can't choose a free port, so that they can be given fixed
 * ones. Finding a free port for them would be a race: the system may hand it out again before they
 * listen.
 */
export async function claimAddress(): Promise<ClaimedAddress> {
  const block = await claimBlock('servers', 0, createServer)
  return {
    host: block.host,
    async [Symbol.asyncDispose]() {
      await block.release()
    },
  }
}
