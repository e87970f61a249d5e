import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type FakeTerminal, inTerminal } from '../../harness/in-process-utilities.js'
import type { RunningFleet } from '../../harness/simulator.js'

/** CMU's prompt, in either mode, at the end of the output. */
export const CMU_PROMPT = /(?:^|\n)(aws-cloudhsm|server\d+)>$/

let configCount = 0

/**
 * Writes a CMU config with these addresses, and returns its path.
 * @param change returns the entry to write in place of a server's usual one
 */
export async function writeCmuConfig(
  dir: string,
  hostnames: readonly string[],
  change: (entry: Record<string, unknown>, index: number) => Record<string, unknown> = (entry) =>
    entry,
): Promise<string> {
  configCount += 1
  const path = join(dir, `config-${process.pid}-${configCount}.cfg`)
  const servers = hostnames.map((hostname, index) =>
    change(
      {
        CAfile: '',
        CApath: '/opt/cloudhsm/etc/certs',
        certificate: '/opt/cloudhsm/etc/client.crt',
        e2e_encryption: { enable: 'yes', owner_cert_path: '/opt/cloudhsm/etc/customerCA.crt' },
        enable: 'yes',
        hostname,
        name: hostname,
        pkey: '/opt/cloudhsm/etc/client.key',
        port: 2225,
        server_ssl: 'yes',
        ssl_ciphers: '',
      },
      index,
    ),
  )
  const scard = { certificate: 'cert-sc', enable: 'no', pkey: 'pkey-sc', port: 2225 }
  await writeFile(path, JSON.stringify({ scard, servers }))
  return path
}

/** A utility on a terminal that a test types at. It shares no code with lockstep's own driver. */
export class TerminalSession {
  readonly #pty: FakeTerminal
  readonly ended: Promise<number>
  #output = ''
  transcript = ''
  #wake: () => void = () => undefined

  constructor(
    program: string,
    args: readonly string[],
    env: Readonly<Record<string, string>> = {},
    cwd = process.cwd(),
  ) {
    // lockstep also gives its child processes a minimal environment.
    this.#pty = inTerminal(program, args, { TERM: 'dumb', ...env }, cwd)
    this.#pty.onData((chunk) => {
      this.#output += chunk
      this.transcript += chunk
      this.#wake()
    })
    this.ended = new Promise((resolve) => {
      this.#pty.onExit(({ exitCode }) => resolve(exitCode))
    })
  }

  /** Starts CMU and waits for its first prompt. */
  static async openCmu(sim: RunningFleet, hostnames: readonly string[]): Promise<TerminalSession> {
    const session = new TerminalSession(sim.ready.managementUtility, [
      await writeCmuConfig(sim.dir, hostnames),
    ])
    await session.expect(CMU_PROMPT)
    return session
  }

  /**
   * Waits until the output since the last input matches.
   * @returns that output, with LF line endings
   */
  async expect(pattern: RegExp): Promise<string> {
    for (;;) {
      const text = this.#output.replaceAll('\r\n', '\n')
      if (pattern.test(text)) return text
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
  }

  /** Types text without pressing Enter. From now on, `expect` ignores the earlier output. */
  write(text: string): void {
    this.#output = ''
    this.#pty.write(text)
  }

  /**
   * Types a line and waits for `pattern`.
   * @returns the output, including the echo
   */
  async run(line: string, pattern: RegExp = CMU_PROMPT): Promise<string> {
    this.write(`${line}\r`)
    return this.expect(pattern)
  }

  /** Logs in to CMU at its hidden prompt, and returns the output that follows. */
  async login(type: string, name: string, password: string): Promise<string> {
    await this.run(`loginHSM ${type} ${name} -hpswd`, /Enter password: $/)
    return this.run(password)
  }

  /**
   * Runs CMU's `changePswd` with hidden prompts, confirms it, and returns the output after that.
   */
  async change(
    type: string,
    name: string,
    password: string,
    pattern: RegExp = CMU_PROMPT,
  ): Promise<string> {
    await this.run(`changePswd ${type} ${name} -hpswd`, /Enter new password: $/)
    await this.run(password, /Re-enter new password: $/)
    await this.run(password, /Do you want to continue\(y\/n\)\?$/)
    return this.run('y', pattern)
  }

  /** Runs CMU's `syncUser` with these arguments, confirms it, and returns the output after that. */
  async syncUser(userId: number, serverId: number): Promise<string> {
    await this.run(`syncUser ${userId} ${serverId}`, /Do you want to continue\(y\/n\)\?$/)
    return this.run('y')
  }

  /** Types `quit`, and returns the exit code. */
  async quit(): Promise<number> {
    this.write('quit\r')
    return this.ended
  }

  /** Kills the utility, and waits until it has ended. */
  async kill(): Promise<void> {
    this.#pty.kill('SIGKILL')
    await this.ended
  }
}
