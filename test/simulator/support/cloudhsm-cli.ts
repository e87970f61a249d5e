import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { simulateWithPipes } from '../../harness/in-process-utilities.js'
import type { RunningFleet } from '../../harness/simulator.js'
import { TerminalSession } from './terminal-session.js'

/** The prompt of CloudHSM CLI at the end of the output. */
export const CLI_PROMPT = /(?:^|\n)(aws-cloudhsm|(?:\w+@cluster-\w+(?:, )?)+) > $/

/** The environment variables that log the admin in to the source and the destination. */
export const ADMIN = {
  CLOUDHSM_ROLE: 'admin',
  CLOUDHSM_PIN: 'admin:TEST-officer-1',
  DESTINATION_CLOUDHSM_ROLE: 'admin',
  DESTINATION_CLOUDHSM_PIN: 'admin:TEST-officer-1',
}

/** The ID of the source cluster. */
export const A = 'cluster-aaaaaaaaaaa'
/** The ID of its clone. */
export const B = 'cluster-bbbbbbbbbbb'
/**
 * Returns a fleet file with three HSMs in cluster A and two in its clone B.
 * @param hsmTypes the types of A and B
 */
export function cliFleet(
  behaviour: object = {},
  extraUsers: readonly object[] = [],
  hsmTypes = ['hsm2m.medium', 'hsm2m.medium'],
) {
  return {
    version: 1,
    families: [
      {
        name: 'payments',
        users: [
          { type: 'CO', name: 'admin', password: 'TEST-officer-1' },
          { type: 'CU', name: 'app_crypto', password: 'TEST-old-1' },
          { type: 'CU', name: 'app_batch', password: 'TEST-old-2' },
          ...extraUsers,
        ],
        clusters: [
          { clusterId: A, region: 'us-east-1', hsms: 3, hsmType: hsmTypes[0] },
          { clusterId: B, region: 'eu-west-1', hsms: 2, hsmType: hsmTypes[1], clonedFrom: A },
        ],
      },
    ],
    behaviour,
  }
}

let configCount = 0

/**
 * Writes a config for CloudHSM CLI with these clusters, and returns its path.
 * @param hsmsPerCluster how many HSMs of each cluster the config names
 */
export async function writeCliConfig(
  sim: RunningFleet,
  clusterIds: readonly string[],
  hsmsPerCluster = Number.POSITIVE_INFINITY,
): Promise<string> {
  configCount += 1
  const { hsms } = await sim.state()
  const clusters = clusterIds.map((clusterId) => ({
    type: 'hsm1',
    cluster: {
      cluster_id: clusterId,
      hsm_ca_file: '/opt/cloudhsm/etc/customerCA.crt',
      servers: hsms
        .filter((hsm) => hsm.clusterId === clusterId)
        .slice(0, hsmsPerCluster)
        .map(({ eniIp }) => ({ hostname: eniIp, port: 2223, enable: true })),
    },
  }))
  const path = join(sim.dir, `cli-${process.pid}-${configCount}.cfg`)
  await writeFile(path, JSON.stringify({ clusters, logging: { log_type: 'file' } }))
  return path
}

interface ProgramResult {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
  /** The JSON on standard output, if there is any. */
  readonly answer: { readonly error_code: number; readonly data: unknown } | null
}

/** Runs a simulated utility in this process, without a terminal. */
export function runProgram(
  program: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  input = '',
): Promise<ProgramResult> {
  return new Promise((resolve, reject) => {
    const child = simulateWithPipes(program, args, env)
    if (child === null) return reject(new Error(`${program} is no program of the simulator`))
    let [stdout, stderr] = ['', '']
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      stdout += text
    })
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr += text
    })
    child.events.on('close', (code) => {
      const json = stdout.startsWith('{') ? (JSON.parse(stdout) as ProgramResult['answer']) : null
      resolve({ code, stdout, stderr, answer: json })
    })
    child.stdin.end(input)
  })
}

/** Runs CloudHSM CLI against one simulator. */
export class CliRunner {
  readonly #sessions: TerminalSession[] = []

  constructor(
    readonly sim: RunningFleet,
    readonly config: string,
  ) {}

  /** Runs a line in single command mode, by default as the admin. */
  run(line: string, env: Readonly<Record<string, string>> = ADMIN): Promise<ProgramResult> {
    return runProgram(
      this.sim.ready.cloudhsmCli,
      [...line.split(' '), '--config', this.config],
      env,
    )
  }

  /** Starts interactive mode and waits for its first prompt. */
  async open(...args: readonly string[]): Promise<TerminalSession> {
    const session = this.startOnTerminal('interactive', '--config', this.config, ...args)
    await session.expect(CLI_PROMPT)
    return session
  }

  /** Starts the program on a terminal. */
  startOnTerminal(...args: readonly string[]): TerminalSession {
    const session = new TerminalSession(this.sim.ready.cloudhsmCli, args, ADMIN)
    this.#sessions.push(session)
    return session
  }

  /** Tells whether each HSM has the password, cluster A first. */
  async matches(user: string, password: string): Promise<(boolean | null)[]> {
    return (await this.sim.check(user, password)).hsms.map(({ match }) => match)
  }

  /** Kills the open sessions, and stops the simulator. */
  async stop(): Promise<void> {
    await Promise.all(this.#sessions.splice(0).map((session) => session.kill()))
    await this.sim.stop()
  }
}

/** Returns the command line that changes a user's password in cluster A. */
export function changePasswordCommand(
  password: string,
  user = 'app_crypto',
  role = 'crypto-user',
): string {
  return `user change-password --username ${user} --role ${role} --password ${password} --cluster-id ${A}`
}

/** Returns the command line that replicates a user, by default from cluster A to B. */
export function replicateCommand(
  user = 'app_crypto',
  role = 'crypto-user',
  from = A,
  to = B,
): string {
  return `user replicate --username ${user} --role ${role} --source-cluster-id ${from} --destination-cluster-id ${to}`
}
