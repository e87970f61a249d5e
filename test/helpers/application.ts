import { EventEmitter, once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { CLI_PROMPT } from '../simulator/support/cloudhsm-cli.js'
import { TypedSession } from '../simulator/support/typed-session.js'
import type { RunningFleet } from './simulator.js'

const SIGN =
  'crypto sign ecdsa --key-filter attr.label=signing --hash-function sha256 --data aGVsbG8='
/** Its pace, which leaves the CPU to lockstep. No test depends on it. */
const BETWEEN_SIGNATURES_MS = 10
const SIGNATURES_BETWEEN_READS = 5

/** The options of an SDK client for one Region of the simulator. */
export const accessTo = ({ ready, env }: RunningFleet, region: string) => ({
  region,
  endpoint: ready.endpoint,
  credentials: { accessKeyId: env['AWS_ACCESS_KEY_ID'] ?? '', secretAccessKey: 'simulated' },
})

export const secretsClient = (fleet: RunningFleet, region = 'us-east-1'): SecretsManagerClient =>
  new SecretsManagerClient(accessTo(fleet, region))

interface Login {
  readonly username: string
  readonly password: string
}

/**
 * An application on one cluster that knows nothing about lockstep. It stays logged in and signs all
 * the time. Now and then it reads AWSCURRENT and opens a new connection with it, as a pool does. It
 * closes the old one only if that works.
 */
export class Application implements AsyncDisposable {
  /** Each failed read, login or signature. A session that is ended fails its next signature. */
  readonly errors: string[] = []
  /** Its signatures, by the user that made them in a row. */
  readonly phases: { readonly username: string; signatures: number }[] = []
  readonly #events = new EventEmitter()
  readonly #secrets: SecretsManagerClient
  readonly #running: Promise<void>
  #connection: { readonly username: string; readonly session: TypedSession } | null = null
  #isStopping = false

  constructor(
    private readonly fleet: RunningFleet,
    private readonly clusterId: string,
    private readonly secretId: string,
    region?: string,
  ) {
    this.#secrets = secretsClient(fleet, region)
    this.#running = this.#run()
  }

  /** Resolves at its next signature as this user, or as soon as it has an error. */
  async signsAs(username: string): Promise<void> {
    while (this.errors.length === 0) {
      const [signer] = await once(this.#events, 'attempt')
      if (signer === username) return
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true
    await this.#running
    await this.#connection?.session.quit()
    this.#secrets.destroy()
  }

  async #run(): Promise<void> {
    for (let round = 0; !this.#isStopping; round += 1) {
      try {
        if (this.#connection === null || round % SIGNATURES_BETWEEN_READS === 0)
          await this.#connect(await this.#read())
        await this.#sign()
      } catch (error) {
        this.errors.push((error as Error).message)
        this.#events.emit('attempt', null)
      }
      await pause(BETWEEN_SIGNATURES_MS)
    }
  }

  async #read(): Promise<Login> {
    const command = new GetSecretValueCommand({
      SecretId: this.secretId,
      VersionStage: 'AWSCURRENT',
    })
    return JSON.parse((await this.#secrets.send(command)).SecretString ?? '')
  }

  async #connect({ username, password }: Login): Promise<void> {
    const session = new TypedSession(this.fleet.ready.cloudhsmCli, [
      'interactive',
      '--cluster-id',
      this.clusterId,
    ])
    await session.expect(CLI_PROMPT)
    await session.run(`login --username ${username} --role crypto-user`, /Enter password:$/)
    if (!(await session.run(password, CLI_PROMPT)).includes('"error_code": 0')) {
      await session.quit()
      throw new Error(`${username} can't log in`)
    }
    await this.#connection?.session.quit()
    this.#connection = { username, session }
  }

  async #sign(): Promise<void> {
    const { username = '', session } = this.#connection ?? {}
    if (!(await session?.run(SIGN, CLI_PROMPT))?.includes('"signature"'))
      throw new Error(`${username} can't sign`)
    const phase = this.phases.at(-1)
    if (phase?.username === username) phase.signatures += 1
    else this.phases.push({ username, signatures: 1 })
    this.#events.emit('attempt', username)
  }
}
