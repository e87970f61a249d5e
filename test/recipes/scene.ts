import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { expect } from '@jest/globals'
import { parse } from 'yaml'
import { shellWord } from '../../src/common/text.js'
import { secretFinder } from '../e2e/secret-search.js'
import { PASSWORDS, ROTATE, Site } from '../e2e/site.js'
import { readSecret } from '../helpers/read-secret.js'
import { accessTo } from '../helpers/simulator.js'
import { Signer } from './signer.js'

export const REGIONS = ['us-east-1', 'eu-west-1'] as const
export type Region = (typeof REGIONS)[number]
export const OLD_PIN = `app_crypto:${PASSWORDS.old}`

const SECRET = 'hsm/payments/app_crypto'

/**
 * A host whose lockstep.yaml has a recipe, and an application in each Region. No host of the page exists, so
 * `ssh`, `sudo`, `systemctl` and `curl` are stand-ins that reach those applications.
 */
export class Scene implements AsyncDisposable {
  readonly signers: Record<Region, Signer>
  /** Further variables of lockstep and its hooks. */
  readonly env: Record<string, string> = {}
  /** How an application gets its PIN. By default it's from the secret that lockstep publishes to. */
  readPin = async (region: Region): Promise<string> =>
    String((await readSecret(this.site.fleet, region, SECRET))['pin'])
  readonly #servers: Server[] = []

  private constructor(readonly site: Site) {
    this.signers = {
      'us-east-1': new Signer(site.fleet, 'cluster-aaaaaaaaaaa'),
      'eu-west-1': new Signer(site.fleet, 'cluster-bbbbbbbbbbb'),
    }
  }

  /** @param recipe is the page's block for lockstep.yaml */
  static async open(recipe: string): Promise<Scene> {
    const scene = new Scene(
      await Site.open('cloudhsm-cli', { secret: undefined, ...parse(recipe) }),
    )
    await scene.#addStandIns()
    for (const region of REGIONS) {
      const client = new SecretsManagerClient(accessTo(scene.site.fleet, region))
      const SecretString = JSON.stringify({ pin: OLD_PIN })
      await client.send(new CreateSecretCommand({ Name: SECRET, SecretString }))
    }
    await Promise.all(REGIONS.map((region) => scene.signers[region].restart(OLD_PIN)))
    return scene
  }

  /** Restarts a Region's application with the PIN that it would read now. */
  async restart(region: Region): Promise<void> {
    await this.signers[region].restart(await this.readPin(region))
  }

  /** Puts a shell script on the hooks' PATH. In it, `real` runs the program that it hides. */
  async addProgram(name: string, script: string): Promise<void> {
    const real = `real() { PATH=${shellWord(process.env['PATH'] ?? '')}; exec ${name} "$@"; }`
    await writeFile(join(this.#bin, name), `#!/bin/sh\n${real}\n${script}\n`, { mode: 0o755 })
  }

  /** Starts an HTTP server that ends with the scene, and returns its URL. */
  async serve(listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, '127.0.0.1')
    this.#servers.push(server)
    await once(server, 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  /**
   * Expects a rotation to restart each application once, with the new password. Then it expects a rehearsal
   * to stop at the first unhealthy application, and to leave the other Region alone.
   * @returns all that lockstep and the hooks have printed
   */
  async expectToWork(): Promise<string> {
    const signers = Object.values(this.signers)
    expect(signers.map(({ isLoggedIn }) => isLoggedIn)).toEqual([true, true])
    const rotation = await this.#run(`${ROTATE} --current-password env:OLD`, 0)
    expect((await this.site.passwords()).hsms).toEqual(['new', 'new'])
    expect(signers).toMatchObject(Array(2).fill({ isLoggedIn: true, starts: 2 }))

    for (const signer of signers) signer.isBroken = true
    const rehearsal = await this.#run('repair --restart --yes', 4)
    expect(rehearsal).toMatch(/Paused: the hook after-change.*lockstep repair.* --restart/s)
    expect(signers.map(({ starts }) => starts).sort()).toEqual([2, 3])
    expect(signers.map(({ isLoggedIn }) => isLoggedIn)).toEqual([true, true])
    return rotation + rehearsal
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.#servers) server.close().closeAllConnections()
    await Promise.all(Object.values(this.signers).map((signer) => signer.stop()))
    await this.site[Symbol.asyncDispose]()
  }

  get #bin(): string {
    return join(this.site.folder, 'bin')
  }

  async #run(line: string, expected: number): Promise<string> {
    const env = { ...this.env, OLD: PASSWORDS.old, PATH: `${this.#bin}:${process.env['PATH']}` }
    const { exitCode, stdout, stderr } = await this.site.run(line, env)
    const output = stderr + stdout
    expect(secretFinder(Object.values(PASSWORDS))(output).length).toBe(0)
    if (exitCode !== expected) throw new Error(`${line} exited with ${exitCode}:\n${output}`)
    return output
  }

  async #addStandIns(): Promise<void> {
    const url = await this.serve(async ({ url = '' }, response) => {
      const region = REGIONS.find((name) => url.includes(name)) as Region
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
