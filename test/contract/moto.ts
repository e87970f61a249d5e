import { startProgram } from '../helpers/lockstep.js'

/** A running `moto_server`, which is another project's imitation of AWS. */
export interface Moto {
  readonly endpoint: string
  stop(): Promise<unknown>
}

/** Starts moto on a free port. */
export function startMoto(): Promise<Moto> {
  const { child, ended } = startProgram('moto_server', ['-H', '127.0.0.1', '-p', '0'])
  function stop(): Promise<unknown> {
    child.kill('SIGKILL')
    return ended
  }
  return new Promise((resolve, reject) => {
    child.stderr.on('data', (text: string) => {
      const endpoint = /Running on (http:\S+)/.exec(text)?.[1]
      if (endpoint) resolve({ endpoint, stop })
    })
    ended.then(({ stderr }) => reject(new Error(`moto_server has ended:\n${stderr}`)), reject)
  })
}
