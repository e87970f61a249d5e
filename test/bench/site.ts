import { notStrictEqual, ok } from 'node:assert/strict'
import { mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  CreateSecretCommand,
  GetSecretValueCommand,
  type SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { secretsClient } from '../helpers/application.js'
import { type RunningFleet, startSimulator } from '../helpers/simulator.js'
import {
  ADMIN_PASSWORD,
  clustersOf,
  FAMILY,
  FIRST_PASSWORD,
  type Fleet,
  familiesOf,
  fleetFileOf,
  secretOf,
  settingsFileOf,
  USER,
  usersOf,
} from './fleet.js'
import { type Env, start, timed } from './measure.js'
import type { Usage } from './print-usage.js'

const PRINT_USAGE = new URL('print-usage.js', import.meta.url).href

type Hook = 'before-change' | 'after-change'

/** A simulated fleet with its secrets and its `lockstep.yaml`, and the means to judge a job. */
export class Site implements AsyncDisposable {
  readonly #secrets: SecretsManagerClient

  private constructor(
    readonly program: string,
    readonly fleet: Fleet,
    readonly simulator: RunningFleet,
  ) {
    this.#secrets = secretsClient(simulator)
  }

  /** Starts the simulator of this checkout, whichever `program` is measured. */
  static async open(program: string, fleet: Fleet): Promise<Site> {
    const site = new Site(program, fleet, await startSimulator(fleetFileOf(fleet)))
    writeFileSync(site.path('lockstep.yaml'), JSON.stringify(settingsFileOf(fleet)))
    if (fleet.hasStore) await site.#createSecrets()
    // Only now, so that creating the secrets takes no time.
    if (fleet.awsMs > 0) await site.simulator.fault('aws-delay', '--ms', String(fleet.awsMs))
    return site
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#secrets.destroy()
    await this.simulator.stop()
  }

  /** Returns a path in the site's temporary folder. */
  path(name: string): string {
    return join(this.simulator.dir, name)
  }

  /** Returns the environment of a host. Hosts share only the HSMs and the store. */
  env(host = 'host-a'): Env {
    mkdirSync(this.path(host), { recursive: true, mode: 0o700 })
    return {
      ...this.simulator.env,
      ADMIN: ADMIN_PASSWORD,
      LOCKSTEP_FILE: this.path('lockstep.yaml'),
      LOCKSTEP_STATE_DIR: this.path(`${host}/state`),
      TMPDIR: this.path(host),
    }
  }

  /** Runs lockstep to its end, and throws unless it succeeds. */
  async lockstep(...args: string[]) {
    const words = ['--import', PRINT_USAGE, this.program, ...args]
    const { seconds, stdout, stderr } = await timed(process.execPath, words, this.env())
    const usage: Usage = JSON.parse(stderr.slice(stderr.lastIndexOf('\n')))
    return { ...usage, seconds, stdout }
  }

  /** Starts a command such as `rotate resume` with the hooks, and doesn't wait for it. */
  launch(command: string, host: string) {
    this.#forgetHooks()
    return start(process.execPath, [this.program, ...this.#argsOf(command)], this.env(host))
  }

  /** Rotates the first family with lockstep, and throws unless the job is done. */
  rotate() {
    return this.judge(() => this.lockstep(...this.#argsOf('rotate start')))
  }

  /**
   * Runs a rotation, and adds the seconds between its hooks to the result.
   * @throws unless both hooks ran, and each user has a new password in its secret and on all HSMs
   */
  async judge<Result>(rotate: () => Promise<Result>): Promise<Result & { downtime: number }> {
    const users = usersOf(this.fleet)
    const readPasswords = () => Promise.all(users.map((user) => this.readPassword(user)))
    const before = await readPasswords()
    this.#forgetHooks()
    const result = await rotate()

    const after = await readPasswords()
    for (const [index, user] of users.entries()) {
      notStrictEqual(after[index], before[index], `the secret of ${user} hasn't changed`)
      await this.requireEverywhere(after[index] ?? '', user)
    }
    const stoppedAt = this.hookRanAt('before-change')
    const startedAt = this.hookRanAt('after-change')
    ok(stoppedAt !== null && startedAt !== null, "a hook didn't run")
    return { ...result, downtime: (startedAt - stoppedAt) / 1000 }
  }

  /** Returns a shell command that notes when it runs, as the time of a file. */
  hook(name: Hook): string {
    return `: > '${this.path(name)}'`
  }

  /** Returns when the last run ran a hook, in milliseconds since 1970, or null if it hasn't. */
  hookRanAt(name: Hook): number | null {
    return statSync(this.path(name), { throwIfNoEntry: false })?.mtimeMs ?? null
  }

  /** Reads a version of a user's secret. */
  readSecret(user = USER, label = 'AWSCURRENT') {
    const input = { SecretId: secretOf(FAMILY, user), VersionStage: label }
    return this.#secrets.send(new GetSecretValueCommand(input))
  }

  /** Reads the password in a version of a user's secret. */
  async readPassword(user = USER, label = 'AWSCURRENT'): Promise<string> {
    const { SecretString = '' } = await this.readSecret(user, label)
    return JSON.parse(SecretString).password
  }

  /** Lists the HSMs of the first family that lack a password. It doesn't log in, or take time. */
  async findHsmsWithout(password: string, user = USER) {
    const { hsms } = await this.simulator.check(`CU:${user}`, password)
    return hsms.filter(({ clusterId, match }) => clusterId.includes(FAMILY) && !match)
  }

  /** Throws unless every HSM of the first family has a password. */
  async requireEverywhere(password: string, user = USER): Promise<void> {
    const others = await this.findHsmsWithout(password, user)
    ok(others.length === 0, `${user} has another password on ${others.length} HSMs`)
  }

  #argsOf(command: string): string[] {
    const before = `--before-change=${this.hook('before-change')}`
    const after = `--after-change=${this.hook('after-change')}`
    return [...command.split(' '), FAMILY, '--yes', before, after]
  }

  #forgetHooks(): void {
    rmSync(this.path('before-change'), { force: true })
    rmSync(this.path('after-change'), { force: true })
  }

  async #createSecrets(): Promise<void> {
    const [, ...clones] = clustersOf(this.fleet).map(({ region }) => ({ Region: region }))
    const AddReplicaRegions = this.fleet.hasReplicas ? clones : undefined
    for (const family of familiesOf(this.fleet)) {
      for (const username of usersOf(this.fleet)) {
        const Name = secretOf(family, username)
        const SecretString = JSON.stringify({ username, password: FIRST_PASSWORD })
        await this.#secrets.send(new CreateSecretCommand({ Name, SecretString, AddReplicaRegions }))
      }
    }
  }
}
