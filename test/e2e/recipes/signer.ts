import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { shellQuote } from '../../../src/core/text/format.js'
import { spawnProgram } from '../../harness/lockstep.js'
import type { RunningFleet } from '../../harness/simulator.js'

/**
 * The recipes' application in one Region: a process that logs in to the simulated HSMs, and stays
 * logged in.
 */
export class SignerApp {
  /** Whether the HSMs have accepted the login of the running process. */
  isLoggedIn = false
  /** Whether it fails its health check although it's running. */
  isBroken = false
  starts = 0
  /** The user of the latest start. */
  user = ''
  #process: ChildProcessWithoutNullStreams | undefined

  constructor(
    private readonly fleet: RunningFleet,
    private readonly clusterId: string,
  ) {}

  /** Tells whether it would pass its health check. */
  get isHealthy(): boolean {
    return this.isLoggedIn && !this.isBroken
  }

  /**
   * Returns another instance of this application, which isn't running yet, and goes on counting the
   * starts.
   */
  sibling(): SignerApp {
    return Object.assign(new SignerApp(this.fleet, this.clusterId), { starts: this.starts })
  }

  /** Starts a new process with `USER:PASSWORD`, and waits for the answer to its login. */
  async restart(pin: string): Promise<void> {
    await this.stop()
    const program = this.fleet.env['LOCKSTEP_CLOUDHSM_CLI'] ?? ''
    const child = spawn(program, ['interactive', '--cluster-id', this.clusterId])
    this.#process = child
    this.starts += 1
    const [user = '', password = ''] = pin.split(':').map(shellQuote)
    this.user = user
    child.stdin.write(`login --username ${user} --role crypto-user --password ${password}\n`)
    let output = ''
    this.isLoggedIn = await new Promise((resolve) => {
      child.on('exit', () => resolve(false))
      child.stdout.on('data', (text) => {
        output += text
        const code = /"error_code": (\d+),/.exec(output)?.[1]
        if (code !== undefined) resolve(code === '0')
      })
    })
  }

  /** Generates a key that belongs to the user of `USER:PASSWORD`. */
  async generateKey(pin: string): Promise<void> {
    const program = this.fleet.env['LOCKSTEP_CLOUDHSM_CLI'] ?? ''
    const line = `key generate-symmetric aes --label data --key-length-bytes 32 --cluster-id ${this.clusterId}`
    const env = { ...this.fleet.env, CLOUDHSM_ROLE: 'crypto-user', CLOUDHSM_PIN: pin }
    const { exitCode, stdout } = await spawnProgram(program, line.split(' '), { env }).ended
    if (exitCode !== 0) throw new Error(`can't generate a key: ${stdout}`)
  }

  /** Ends the process, if one is running, and waits for its exit. */
  async stop(): Promise<void> {
    const child = this.#process
    this.#process = undefined
    this.isLoggedIn = false
    if (child?.exitCode !== null) return
    child.stdin.end()
    await once(child, 'exit')
  }
}
