import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { generateX25519Identity } from 'age-encryption'
import type { RunEvent } from '../../src/core/io/io.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import type { Operation } from '../../src/simulator/hsm/protocol.js'
import {
  type ProgramExit,
  type ProgramOptions,
  type RunningProgram,
  startLockstep,
} from './lockstep.js'
import { readSecretValue } from './read-secret.js'
import { onHsmRequest, type RunningFleet, simulate } from './simulator.js'

/**
 * The passwords of a `Workspace`. They are made for finding leaks: no eight characters of them occur in
 * other text, and each has characters that some encodings escape.
 */
export const PASSWORDS = {
  new: 'nQ7+w/Vx3"Kd&9zR%new1',
  old: 'oT4=m?Jb8<Lc$2sY%old2',
  admin: 'fH6~p;Gw5>Ue^1aX%adm3',
}

/**
 * The settings that keep the state in files. An age identity opens them faster than a passphrase.
 */
export const FILE_STATE = { state: 'file:state', 'state-key': 'file:../state-key.input' }

/** The flags of a rotation to `PASSWORDS.new` that asks no question. */
export const TO_NEW = '--yes --new-password file:../new.input'
/** The command line of a rotation to `PASSWORDS.new`. */
export const ROTATE = `rotate start ${TO_NEW}`

const REGIONS = ['us-east-1', 'eu-west-1']
const SECRET = 'hsm/payments'

/** A host with a lockstep.yaml, and a simulator of two clones with one HSM each. */
export class Workspace implements AsyncDisposable {
  /** The program's working, home and temporary folder, which is inside the simulator's. */
  readonly folder: string
  readonly #runs: RunningProgram[] = []
  #listening: Disposable | undefined

  private constructor(readonly fleet: RunningFleet) {
    this.folder = join(fleet.dir, 'host')
  }

  /**
   * Starts the simulator, and writes the host's files. `settings` are further keys of the family.
   */
  static async open(
    utility: UtilityName,
    settings: object = {},
    switches: object = {},
  ): Promise<Workspace> {
    const workspace = new Workspace(await simulate({ ...fleetFor(utility), behaviour: switches }))
    const payments = {
      source: 'us-east-1/cluster-aaaaaaaaaaa',
      destinations: ['eu-west-1/cluster-bbbbbbbbbbb'],
      users: ['app_crypto'],
      'admin-password': 'env:ADMIN',
      state: 'secretsmanager:lockstep/payments',
      secret: SECRET,
      'response-timeout': '4m',
      ...settings,
    }
    const files = {
      'lockstep.yaml': JSON.stringify({ families: { payments } }),
      '../new.input': PASSWORDS.new,
      '../state-key.input': await generateX25519Identity(),
    }
    await mkdir(workspace.folder, { mode: 0o700 })
    for (const [name, text] of Object.entries(files))
      await writeFile(join(workspace.folder, name), text, { mode: 0o600 })
    return workspace
  }

  /** Returns the folder and the variables that a command has here, with `env` added. */
  host(env: Readonly<Record<string, string>> = {}) {
    const { fleet, folder } = this
    const usual = { ...fleet.env, HOME: folder, TMPDIR: folder, ADMIN: PASSWORDS.admin }
    return { cwd: folder, env: { ...usual, ...env } }
  }

  /** Starts the real program. `line` has its arguments, separated by spaces. */
  start(
    line: string,
    { env, detached = false }: Pick<ProgramOptions, 'env' | 'detached'> = {},
  ): RunningProgram {
    const run = startLockstep(line.split(' '), { ...this.host(env), detached })
    this.#runs.push(run)
    return run
  }

  /** Runs the real program to its end. */
  run(line: string, env: Readonly<Record<string, string>> = {}): Promise<ProgramExit> {
    return this.start(line, { env }).ended
  }

  /**
   * Calls `listener` at each request to an HSM, as `onHsmRequest` does, in place of an earlier one.
   */
  onRequest(listener: (operation: Operation) => void): void {
    this.#listening?.[Symbol.dispose]()
    this.#listening = onHsmRequest(listener)
  }

  /** Calls `listener` once, while lockstep waits for the answer to the source's password change. */
  duringFirstWrite(listener: () => void): void {
    let isFirst = true
    this.onRequest((operation) => {
      if (operation !== 'change' || !isFirst) return
      isFirst = false
      listener()
    })
  }

  /** Asks the simulator which of `PASSWORDS` the HSMs and the secrets have, the source's first. */
  async passwords(): Promise<{ hsms: string[]; secrets: string[] }> {
    const found = { hsms: ['other', 'other'], secrets: ['other', 'other'] }
    const published = await this.#readSecrets(SECRET)
    for (const name of ['old', 'new'] as const) {
      const { hsms } = await this.fleet.check('CU:app_crypto', PASSWORDS[name])
      for (const [index, { match }] of hsms.entries()) {
        if (match) found.hsms[index] = name
        if (published[index]?.['password'] === PASSWORDS[name]) found.secrets[index] = name
      }
    }
    return found
  }

  /** Reads each Region's state from Secrets Manager. */
  states(): Promise<Record<string, unknown>[]> {
    return this.#readSecrets('lockstep/payments')
  }

  /** Reads a file that the program or a hook has written. */
  read(name: string): Promise<string> {
    return readFile(join(this.folder, name), 'utf8')
  }

  /** Reads what `--events events.jsonl` has written. */
  async events(): Promise<RunEvent[]> {
    const text = await this.read('events.jsonl')
    return text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line))
  }

  /** Kills the programs that still run, and stops the simulator. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#listening?.[Symbol.dispose]()
    for (const { child } of this.#runs) child.kill('SIGKILL')
    await this.fleet.stop()
  }

  #readSecrets(name: string): Promise<Record<string, unknown>[]> {
    return Promise.all(REGIONS.map((region) => readSecretValue(this.fleet, region, name)))
  }
}

function fleetFor(utility: UtilityName): object {
  const size = { hsms: 1, hsmType: utility === 'cmu' ? 'hsm1.medium' : 'hsm2m.medium' }
  const users = [
    { type: 'CO', name: 'admin', password: PASSWORDS.admin },
    { type: 'CU', name: 'app_crypto', password: PASSWORDS.old },
  ]
  const source = 'cluster-aaaaaaaaaaa'
  const clusters = [
    { clusterId: source, region: 'us-east-1', ...size },
    { clusterId: 'cluster-bbbbbbbbbbb', region: 'eu-west-1', clonedFrom: source, ...size },
  ]
  const secrets = REGIONS.flatMap((region) => [
    { region, name: 'lockstep/payments' },
    { region, name: SECRET, value: { username: 'app_crypto', password: PASSWORDS.old } },
  ])
  return { version: 1, families: [{ name: 'payments', users, clusters }], secrets }
}
