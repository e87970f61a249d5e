import { once } from 'node:events'
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { expect } from '@jest/globals'
import { parse } from 'yaml'
import { runShell } from '../../../src/core/os/shell.js'
import { shellQuote } from '../../../src/core/text/format.js'
import type { HookName } from '../../../src/family/settings/settings.js'
import { readSecretValue } from '../../harness/read-secret.js'
import { secretFinder } from '../../harness/secret-search.js'
import { accessTo } from '../../harness/simulator.js'
import { PASSWORDS, ROTATE, Workspace } from '../../harness/workspace.js'
import { SignerApp } from './signer.js'

/** The Regions in which the application runs, the source's first. */
export const REGIONS = ['us-east-1', 'eu-west-1'] as const
/** One of `REGIONS`. */
export type RecipeRegion = (typeof REGIONS)[number]
/** The `USER:PASSWORD` with which the applications begin. */
export const OLD_PIN = `app_crypto:${PASSWORDS.old}`

/** The name of the secret from which the applications read their PIN by default. */
export const SECRET = 'hsm/payments/app_crypto'

/** The number of tasks or replicas that a Region is set to run. */
export interface InstanceCount {
  get(): Promise<number>
  set(count: number): Promise<unknown>
}

/**
 * A host whose lockstep.yaml has a recipe, and an application in each Region. No host of the page
 * exists, so `ssh`, `sudo`, `systemctl` and `curl` are stand-ins that reach those applications.
 */
export class RecipeFixture implements AsyncDisposable {
  readonly signers: Record<RecipeRegion, SignerApp>
  /**
   * Returns the PIN that an application would get now. It reads `SECRET`, unless a test replaces
   * this function.
   */
  readPin = async (region: RecipeRegion): Promise<string> =>
    String((await readSecretValue(this.workspace.fleet, region, SECRET))['pin'])
  readonly #servers: Server[] = []

  private constructor(
    readonly workspace: Workspace,
    private readonly hooks: Record<HookName, string>,
  ) {
    this.signers = {
      'us-east-1': new SignerApp(workspace.fleet, 'cluster-aaaaaaaaaaa'),
      'eu-west-1': new SignerApp(workspace.fleet, 'cluster-bbbbbbbbbbb'),
    }
  }

  /**
   * Starts a simulator, writes the host's files, and logs both applications in.
   * @param recipe is the page's block for lockstep.yaml
   * @param settings are further keys of the family
   */
  static async open(recipe: string, settings: object = {}): Promise<RecipeFixture> {
    const family = { secret: undefined, ...parse(recipe), ...settings }
    const fixture = new RecipeFixture(await Workspace.open('cloudhsm-cli', family), family)
    await fixture.#addStandIns()
    for (const region of REGIONS) {
      const client = new SecretsManagerClient(accessTo(fixture.workspace.fleet, region))
      const SecretString = JSON.stringify({ pin: OLD_PIN })
      await client.send(new CreateSecretCommand({ Name: SECRET, SecretString }))
    }
    await Promise.all(REGIONS.map((region) => fixture.signers[region].restart(OLD_PIN)))
    return fixture
  }

  /** Restarts a Region's application with the PIN that it would read now. */
  async restart(region: RecipeRegion): Promise<void> {
    await this.signers[region].restart(await this.readPin(region))
  }

  /** Puts a shell script on the hooks' PATH. In it, `real` runs the program that it hides. */
  async addProgram(name: string, script: string): Promise<void> {
    const real = `real() { exec "$(PATH=${shellQuote(process.env['PATH'] ?? '')}; command -v ${name})" "$@"; }`
    await writeFile(join(this.#bin, name), `#!/bin/sh\n${real}\n${script}\n`, { mode: 0o755 })
  }

  /** Starts an HTTP server that ends with the fixture, and returns its URL. */
  async serve(listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, '127.0.0.1')
    this.#servers.push(server)
    await once(server, 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  /**
   * Expects a rotation to restart each application once, with the new password. Then it expects a
   * rehearsal to give up on the first unhealthy application after three starts, and to leave the
   * other Region alone.
   * @returns all that lockstep and the hooks have printed
   */
  async expectToWork(): Promise<string> {
    const signers = Object.values(this.signers)
    expect(signers.map(({ isLoggedIn }) => isLoggedIn)).toEqual([true, true])
    const rotation = await this.run(`${ROTATE} --current-password env:OLD`, 0)
    expect((await this.workspace.passwords()).hsms).toEqual(['new', 'new'])
    expect(signers).toMatchObject(Array(2).fill({ isLoggedIn: true, starts: 2 }))

    for (const signer of signers) signer.isBroken = true
    const rehearsal = await this.run('repair --restart --yes', 4)
    expect(rehearsal).toMatch(/Paused.*the hook after-change.*lockstep repair.* --restart/s)
    // A rolling restart replaces a Region's instance.
    const running = Object.values(this.signers)
    expect(running.map(({ starts }) => starts).sort()).toEqual([2, 5])
    expect(running.map(({ isLoggedIn }) => isLoggedIn)).toEqual([true, true])
    return rotation + rehearsal
  }

  /**
   * Expects the hooks to keep the count of us-east-1, in each order in which lockstep may run them.
   */
  async expectToKeepCount(count: InstanceCount): Promise<void> {
    const countAfter = async (...hooks: HookName[]) => {
      for (const hook of hooks) expect(await this.runHook(hook)).toBeNull()
      return count.get()
    }
    await count.set(5)
    expect(await countAfter('before-change', 'before-change')).toBe(0)
    expect(await countAfter('after-change', 'after-change')).toBe(5)
    await count.set(7)
    expect(await countAfter('after-change')).toBe(7)

    // A person has started the application while the rotation was paused.
    await countAfter('before-change')
    await count.set(3)
    expect(await countAfter('after-change')).toBe(3)

    // The Region has become a pilot light, where no application passes a health check.
    await count.set(0)
    this.signers['us-east-1'].isBroken = true
    expect(await countAfter('before-change', 'after-change', 'after-change')).toBe(0)
  }

  /**
   * Runs a hook for us-east-1 without lockstep, as in a new container: no file of an earlier run is
   * there.
   * @returns null after success, and otherwise the exit code and the output
   */
  async runHook(name: HookName): Promise<string | null> {
    const cwd = await mkdtemp(join(this.workspace.folder, 'container-'))
    const region = 'us-east-1'
    const regions = { LOCKSTEP_REGION: region, AWS_REGION: region, AWS_DEFAULT_REGION: region }
    const variables = {
      ...this.workspace.fleet.env,
      ...this.#env,
      ...regions,
      HOME: cwd,
      TMPDIR: cwd,
    }
    const { error, output } = await runShell(this.hooks[name], { variables, cwd, output: 'both' })
    return error && `${error}: ${output}`
  }

  /** Runs lockstep, expects an exit code and no password in the output, and returns the output. */
  async run(line: string, expected: number): Promise<string> {
    const { exitCode, stdout, stderr } = await this.workspace.run(line, this.#env)
    const output = stderr + stdout
    expect(secretFinder(Object.values(PASSWORDS))(output).length).toBe(0)
    if (exitCode !== expected) throw new Error(`${line} exited with ${exitCode}:\n${output}`)
    return output
  }

  /** Stops the servers, the applications and the simulator. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.#servers) server.close().closeAllConnections()
    await Promise.all(Object.values(this.signers).map((signer) => signer.stop()))
    await this.workspace[Symbol.asyncDispose]()
  }

  get #bin(): string {
    return join(this.workspace.folder, 'bin')
  }

  get #env(): Record<string, string> {
    return { OLD: PASSWORDS.old, PATH: `${this.#bin}:${process.env['PATH']}` }
  }

  async #addStandIns(): Promise<void> {
    const url = await this.serve(async ({ url = '' }, response) => {
      const region = REGIONS.find((name) => url.includes(name)) as RecipeRegion
      if (url.endsWith('/stop')) await this.signers[region].stop()
      if (url.endsWith('/restart')) await this.restart(region)
      const isFailure = url.endsWith('/health') && !this.signers[region].isHealthy
      response.writeHead(isFailure ? 503 : 200).end()
    })
    await mkdir(this.#bin)
    // Each host's /etc/signer is a folder with that host's name.
    await this.addProgram(
      'ssh',
      'export HOST=$1; shift; exec sh -c "$(echo "$*" | sed "s#/etc/signer#$HOST#")"',
    )
    await this.addProgram('sudo', 'exec "$@"')
    await this.addProgram('systemctl', 'exec curl --fail --silent "https://$HOST/$1"')
    // The application has answered by the time that it has started, so there is no need to retry.
    const redirect = `for word; do shift; set -- "$@" "$(echo "$word" | sed "s#^https://#${url}/#")"; done`
    await this.addProgram('curl', `${redirect}; real "$@" --retry 0`)
  }
}
