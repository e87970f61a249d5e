import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { simulateWithPipes } from '../../harness/in-process-utilities.js'
import type { RunningFleet } from '../../harness/simulator.js'
import { TypedSession } from './typed-session.js'

/** The prompt of CloudHSM CLI at the end of the output. */
export const CLI_PROMPT = /(?:^|\n)(aws-cloudhsm|(?:\w+@cluster-\w+(?:, )?)+) > $/

/** The admin's login for both clusters. */
export const ADMIN = {
  CLOUDHSM_ROLE: 'admin',
  CLOUDHSM_PIN: 'admin:TEST-officer-1',
  DESTINATION_CLOUDHSM_ROLE: 'admin',
  DESTINATION_CLOUDHSM_PIN: 'admin:TEST-officer-1',
}

/** B is a clone of A. */
export const A = 'cluster-aaaaaaaaaaa'
export const B = 'cluster-bbbbbbbbbbb'
export function cliFleet(
  behaviour: object = {},
  more: readonly object[] = [],
  types = ['hsm2m.medium', 'hsm2m.medium'],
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
          ...more,
        ],
        clusters: [
          { clusterId: A, region: 'us-east-1', hsms: 3, hsmType: types[0] },
          { clusterId: B, region: 'eu-west-1', hsms: 2, hsmType: types[1], clonedFrom: A },
        ],
      },
    ],
    behaviour,
  }
}

let files = 0

/** @param listed how many HSMs of each cluster the config names */
export async function writeCliConfig(
  sim: RunningFleet,
  clusterIds: readonly string[],
  listed = Number.POSITIVE_INFINITY,
): Promise<string> {
  files += 1
  const { hsms } = await sim.state()
  const clusters = clusterIds.map((clusterId) => ({
    type: 'hsm1',
    cluster: {
      cluster_id: clusterId,
      hsm_ca_file: '/opt/cloudhsm/etc/customerCA.crt',
      servers: hsms
        .filter((hsm) => hsm.clusterId === clusterId)
        .slice(0, listed)
        .map(({ eniIp }) => ({ hostname: eniIp, port: 2223, enable: true })),
    },
  }))
  const path = join(sim.dir, `cli-${process.pid}-${files}.cfg`)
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
  readonly #sessions: TypedSession[] = []

  constructor(
    readonly sim: RunningFleet,
    readonly config: string,
  ) {}

  /** Uses single command mode. */
  run(line: string, env: Readonly<Record<string, string>> = ADMIN): Promise<ProgramResult> {
    return runProgram(
      this.sim.ready.cloudhsmCli,
      [...line.split(' '), '--config', this.config],
      env,
    )
  }

  /** Starts interactive mode and waits for its first prompt. */
  async open(...args: readonly string[]): Promise<TypedSession> {
    const session = this.type('interactive', '--config', this.config, ...args)
    await session.expect(CLI_PROMPT)
    return session
  }

  /** Starts the program on a terminal. */
  type(...args: readonly string[]): TypedSession {
    const session = new TypedSession(this.sim.ready.cloudhsmCli, args, ADMIN)
    this.#sessions.push(session)
    return session
  }

  /** Whether each HSM has the password, cluster A first. */
  async matches(user: string, password: string): Promise<(boolean | null)[]> {
    return (await this.sim.check(user, password)).hsms.map(({ match }) => match)
  }

  async stop(): Promise<void> {
    await Promise.all(this.#sessions.splice(0).map((session) => session.kill()))
    await this.sim.stop()
  }
}

export function changeTo(password: string, user = 'app_crypto', role = 'crypto-user'): string {
  return `user change-password --username ${user} --role ${role} --password ${password} --cluster-id ${A}`
}

export function replicateCommand(
  user = 'app_crypto',
  role = 'crypto-user',
  from = A,
  to = B,
): string {
  return `user replicate --username ${user} --role ${role} --source-cluster-id ${from} --destination-cluster-id ${to}`
}
