import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CloudHSMV2 } from '@aws-sdk/client-cloudhsm-v2'
import type { UtilityName } from '../../../src/core/model/utility.js'
import type { Switches } from '../../../src/simulator/core/switches.js'
import { parseFaultUser } from '../../../src/simulator/faults/options.js'
import { CLIENT_PORT } from '../../../src/simulator/hsm/protocol.js'
import { HsmConnection } from '../../../src/simulator/utility/hsm-connection.js'
import type { UtilityProcess } from '../../../src/simulator/utility/process.js'
import { runOnFleet } from '../../harness/in-process-command.js'
import { readSecretValue } from '../../harness/read-secret.js'
import { accessTo, type RunningFleet, simulate } from '../../harness/simulator.js'

/** The source cluster. Faults hit `hsmId`, which is the second of its two HSMs. */
export const SOURCE = {
  region: 'us-east-1',
  clusterId: 'cluster-aaaaaaaaaaa',
  hsmId: 'hsm-aaaaaaaaaa3',
}

/** The source's clone. */
export const STANDBY = {
  region: 'eu-west-1',
  clusterId: 'cluster-bbbbbbbbbbb',
  hsmId: 'hsm-bbbbbbbbbb3',
}

/** The passwords, which commands can read as `env:NAME`. Every crypto user begins with `OLD`. */
export const PASSWORDS = {
  ADMIN: 'TEST-officer-1',
  OLD: 'TEST-old-1',
  NEW: 'TEST-new-1',
  OTHER: 'TEST-other-1',
}

/** A utility, and how it, the HSMs and AWS behave. */
export interface Platform {
  readonly utility: UtilityName
  readonly switches: Partial<Switches>
}

/** What a scene adds to the fleet file's two clusters and users, and to the family's settings. */
export interface Additions {
  readonly source?: object
  readonly standby?: object
  readonly users?: readonly object[]
  readonly settings?: object
}

/**
 * Two simulated clones, and a host whose lockstep.yaml rotates the user `app`. The assertions ask
 * the simulator, and not lockstep.
 */
export class Deployment {
  readonly #env: Record<string, string>
  #deadHsmId: string | null = null

  private constructor(readonly sim: RunningFleet) {
    this.#env = { ...sim.env, ...PASSWORDS }
  }

  /** Starts the simulator, and sets the host up. End it with `await using`. */
  static async start(platform: Platform, additions: Additions = {}): Promise<Deployment> {
    const deployment = new Deployment(await simulate(fleetOf(platform, additions)))
    const pay = {
      source: `${SOURCE.region}/${SOURCE.clusterId}`,
      destinations: [`${STANDBY.region}/${STANDBY.clusterId}`],
      users: ['app'],
      'admin-password': 'secretsmanager:admin',
      state: 'secretsmanager:state',
      secret: 'app',
      utility: platform.utility,
      'search-regions': [SOURCE.region],
      ...additions.settings,
    }
    await writeFile(
      join(deployment.sim.dir, 'lockstep.yaml'),
      JSON.stringify({ families: { pay } }),
    )
    const { cliConfigOption, ownerCertificateChecked } = platform.switches
    if (cliConfigOption === false || ownerCertificateChecked)
      await deployment.#configureClient(platform.utility)
    return deployment
  }

  /** Runs a command, such as `rotate:start -y`. */
  run(line: string) {
    return runOnFleet({ cwd: this.sim.dir, env: this.#env }, line)
  }

  /** Runs a command. If it advises `config generate`, runs that, and then repeats or resumes it. */
  async runAsAdvised(line: string) {
    const result = await this.run(line)
    const screen = result.stderr + result.stdout
    if (result.exitCode === 0 || !(await this.followConfigAdvice(screen))) return result
    const isPaused = screen.includes('lockstep rotate resume')
    return this.run(isPaused ? line.replace('rotate:start', 'rotate:resume') : line)
  }

  /** Runs a command as `runAsAdvised` does, and asserts that it exits with 0. */
  async succeed(line: string): Promise<void> {
    const { exitCode, stdout, stderr } = await this.runAsAdvised(line)
    assert.ok(exitCode === 0, `${line} exited with ${exitCode}:\n${(stderr + stdout).slice(-400)}`)
  }

  /** Runs the `config generate` that a screen shows, and returns whether there is one. */
  async followConfigAdvice(screen: string): Promise<boolean> {
    const [, args] = /^ +lockstep config generate (.*)/m.exec(screen.replaceAll('\\\n', '')) ?? []
    if (args !== undefined) await this.run(`config:generate ${args}`)
    return args !== undefined
  }

  /** Injects a fault, from the arguments of `lockstep-sim fault`. */
  async fault(line: string): Promise<void> {
    await this.sim.fault(...line.split(' '))
  }

  /** Makes one HSM of the standby unreachable. The assertions leave it out from now on. */
  async killHsm(): Promise<void> {
    await this.fault(`unreachable --hsm ${STANDBY.hsmId}`)
    this.#deadHsmId = STANDBY.hsmId
  }

  /** Gives a user, such as `CU:app`, another password on one HSM of the standby. */
  async setOtherPassword(user: string): Promise<void> {
    const file = join(this.sim.dir, 'other-password')
    await writeFile(file, PASSWORDS.OTHER)
    await this.fault(`set-password --user ${user} --password file:${file} --hsm ${STANDBY.hsmId}`)
  }

  /** Lets someone mistype a user's password four times on each HSM, and then log in. */
  async logInAfterTypos(user: string): Promise<void> {
    await this.fault(`failures --user ${user} --count 4`)
    const { type, name } = parseFaultUser(user)
    const password = type === 'CO' ? PASSWORDS.ADMIN : PASSWORDS.OLD
    for (const { eniIp } of (await this.sim.state()).hsms) {
      const address = { hostname: eniIp, port: CLIENT_PORT }
      const hsm = await HsmConnection.open({} as UtilityProcess, address, 60_000, null)
      if (typeof hsm === 'string') throw new Error(hsm)
      await hsm.request({ op: 'login', type, name, password })
      await hsm.request({ op: 'logout' })
      hsm.close()
    }
  }

  /** Reads the secret of a Region's applications. */
  async readPublished({ region } = SOURCE) {
    const { username, password } = await readSecretValue(this.sim, region, 'app')
    return { name: String(username), password: String(password) }
  }

  /** Asserts that each HSM of these clusters accepts what its Region's secret has. */
  async assertApplicationsWork(clusters = [SOURCE, STANDBY]): Promise<void> {
    for (const cluster of clusters) {
      const { name, password } = await this.readPublished(cluster)
      await this.assertAccepted(name, password, [cluster])
    }
  }

  /** Asserts that a crypto user could log in to each HSM of these clusters. */
  async assertAccepted(
    name: string,
    password: string,
    clusters = [SOURCE, STANDBY],
  ): Promise<void> {
    const { hsms } = await this.sim.check(`CU:${name}`, password)
    for (const { clusterId } of clusters) {
      const asked = hsms.filter(
        (hsm) => hsm.clusterId === clusterId && hsm.hsmId !== this.#deadHsmId,
      )
      assert.ok(asked.length > 0, `${clusterId} has no HSM`)
      for (const { hsmId, match } of asked) assert.ok(match, `${hsmId} refuses ${name}`)
    }
    await this.assertNobodyLocked()
  }

  /** Asserts that no HSM has a locked user. */
  async assertNobodyLocked(): Promise<void> {
    for (const { hsmId, users } of (await this.sim.state()).hsms)
      for (const { name, locked } of users) assert.ok(!locked, `${name} is locked on ${hsmId}`)
  }

  /** Asserts that each HSM has exactly one key with this label, which `app2` can use. */
  async assertSharedKey(label: string): Promise<void> {
    const { hsms } = await this.sim.state()
    for (const [index, keys] of this.sim.keys().entries()) {
      if (hsms[index]?.hsmId === this.#deadHsmId) continue
      const copies = keys.filter(({ attributes }) => attributes['label'] === label)
      assert.ok(copies.length === 1, `an HSM has the key ${label} ${copies.length} times`)
      assert.ok(copies[0]?.sharedWith.includes('app2'), `an HSM doesn't share the key ${label}`)
    }
  }

  /** Stops the simulator. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.sim.stop()
  }

  /** Gives the host a client config for the source, and then adds the standby with `config generate`. */
  async #configureClient(utility: UtilityName): Promise<void> {
    const { Clusters: [cluster] = [] } = await new CloudHSMV2(
      accessTo(this.sim, SOURCE.region),
    ).describeClusters()
    const certificate = join(this.sim.dir, 'customerCA.crt')
    await writeFile(certificate, cluster?.Certificates?.ClusterCertificate ?? '')
    const hostname = cluster?.Hsms?.[0]?.EniIp
    const path = this.#env['LOCKSTEP_SIM_CLOUDHSM_CLI_CONFIG'] ?? ''
    this.#env[utility === 'cmu' ? 'LOCKSTEP_CMU_CONFIG' : 'LOCKSTEP_CLOUDHSM_CLI_CONFIG'] = path
    const configs = {
      'cloudhsm-cli': {
        clusters: [
          {
            type: 'hsm1',
            cluster: {
              hsm_ca_file: certificate,
              servers: [{ hostname, port: 2223, enable: true }],
            },
          },
        ],
      },
      cmu: {
        servers: [
          {
            name: 'first',
            hostname,
            port: 2225,
            enable: 'yes',
            e2e_encryption: { owner_cert_path: certificate },
          },
        ],
      },
    }
    await writeFile(path, JSON.stringify(configs[utility]))
    await this.succeed(`config:generate --utility ${utility} --out ${path}`)
  }
}

function fleetOf(
  { utility, switches }: Platform,
  { source, standby, users = [] }: Additions,
): object {
  function clusterOf({ region, clusterId, hsmId }: typeof SOURCE): object {
    const hsmType = utility === 'cmu' ? 'hsm1.medium' : 'hsm2m.medium'
    return { region, clusterId, hsmType, hsms: [{ hsmId: hsmId.replace(/3$/, '2') }, { hsmId }] }
  }
  const family = {
    name: 'pay',
    users: [
      { type: 'CO', name: 'admin', password: PASSWORDS.ADMIN },
      ...['app', 'app2', 'batch'].map((name) => ({ type: 'CU', name, password: PASSWORDS.OLD })),
      ...users,
    ],
    keys: [{ label: 'data', type: 'aes', owner: 'app' }],
    clusters: [
      { ...clusterOf(SOURCE), ...source },
      { ...clusterOf(STANDBY), clonedFrom: SOURCE.clusterId, ...standby },
    ],
  }
  const secrets = [SOURCE, STANDBY].flatMap(({ region }) => [
    { region, name: 'app', value: { username: 'app', password: PASSWORDS.OLD } },
    { region, name: 'admin', value: PASSWORDS.ADMIN },
    { region, name: 'state' },
    { region, name: 'admin-state' },
  ])
  return { version: 1, families: [family], secrets, behaviour: switches }
}
