import { randomBytes } from 'node:crypto'
import { CloudHSMV2 } from '@aws-sdk/client-cloudhsm-v2'
import { chooseAddresses, hostnameOf } from '../../src/client-config/addresses.js'
import { CLI_PORT, clusterElement } from '../../src/client-config/cloudhsm-cli.js'
import type { HsmEndpoint } from '../../src/clusters/cluster.js'
import { CONFIG_OPTIONS, type ConfigOption } from '../../src/hsm/cloudhsm-cli/client.js'
import { isSuccess } from '../../src/hsm/cloudhsm-cli/commands.js'
import { requireFixedConfig } from '../../src/hsm/cloudhsm-cli/fixed-config.js'
import { sessionLog } from '../../src/hsm/cloudhsm-cli/log.js'
import { rejectsConfig, USAGE_ERROR } from '../../src/hsm/cloudhsm-cli/program.js'
import { installedConfig } from '../../src/hsm/installed-config.js'
import { findProgram, runOf } from '../../src/hsm/process/program.js'
import { SessionFolder } from '../../src/hsm/process/session-folder.js'
import type { Target } from '../../src/hsm/target.js'
import type { Transcript } from '../../src/hsm/transcript/transcript.js'
import { generatePassword } from '../../src/secrets/password.js'
import { Skipped } from './belief.js'
import { Cli, dataOf, type User } from './cli.js'
import type { Surroundings } from './surroundings.js'

/** A cluster as AWS lists it. `hsms` are ACTIVE, and `ignored` are in another state. */
export interface TestCluster extends Target {
  readonly hsmType: string
  readonly zone: string
}

/** Reads a cluster from AWS. */
export const describeCluster = async (
  { aws }: Pick<Surroundings, 'aws'>,
  { region, clusterId }: { readonly region: string; readonly clusterId: string },
): Promise<TestCluster> => {
  const client = new CloudHSMV2({ ...aws('cloudhsm_v2'), region })
  const { Clusters = [] } = await client
    .describeClusters({ Filters: { clusterIds: [clusterId] } })
    .finally(() => client.destroy())
  const cluster = Clusters.find(({ ClusterId }) => ClusterId === clusterId)
  const all = cluster?.Hsms?.filter(({ State }) => State !== 'DELETED') ?? []
  const active = all.filter(({ State }) => State === 'ACTIVE')
  if (active.length === 0) throw new Error(`AWS lists no ACTIVE HSM of ${clusterId} in ${region}`)
  const listed = active.map(({ HsmId, EniIp, EniIpV6 }) => ({
    hsmId: HsmId,
    eniIp: EniIp ?? EniIpV6,
    eniIpV6: EniIp && EniIpV6,
  }))
  const routed = await chooseAddresses(listed as HsmEndpoint[], { port: CLI_PORT })
  return {
    ...({ id: clusterId, clusterId, region } as Pick<Target, 'id' | 'clusterId' | 'region'>),
    hsms: routed.map((hsm) => ({ hsmId: hsm.hsmId, eniIp: hostnameOf(hsm) })),
    ignored: all
      .filter((hsm) => !active.includes(hsm))
      .map((hsm) => hsm.HsmId as HsmEndpoint['hsmId']),
    hsmType: cluster?.HsmType ?? 'unknown',
    zone: active[0]?.AvailabilityZone ?? 'ZONE',
  }
}

/** What the operator provides. */
export interface ClusterSetup {
  readonly cluster: TestCluster
  readonly clone: TestCluster | undefined
  readonly admin: User
  /** Names the program and its client config, as it does for lockstep. */
  readonly env: NodeJS.ProcessEnv
  readonly transcript?: Transcript
}

interface StartOptions {
  /** A single command, instead of interactive mode. */
  readonly command?: string
  /** The login of a single command. It goes into the environment, so it's a throwaway user's. */
  readonly as?: User
  /** A shell script that starts the program as `"$0" "$@"`. */
  readonly script?: string
  /** Changes to the client config. `hsms` are those of the test cluster. */
  readonly config?: { readonly hsms?: readonly HsmEndpoint[]; readonly checksKeys?: boolean }
}

/** A test cluster, and the throwaway users and keys on it. Beliefs never get the admin's password. */
export class ClusterLab {
  cluster: TestCluster
  /** Where the program takes `--config`. */
  configOption: ConfigOption = 'after-interactive'
  /** From then on, the admin's password isn't typed again, not even to clean up. */
  hasAdminFailed = false
  /** What the operator has done on request, and must undo. */
  readonly reminders = new Set<string>()
  readonly #prefix = `contract_${randomBytes(4).toString('hex')}`
  /** With the labels of their keys. Each is noted before it's created. */
  readonly #users = new Map<User, string[]>()
  readonly #running: Cli[] = []
  #adminCli: Cli | undefined

  constructor(
    readonly around: Surroundings,
    private readonly setup: ClusterSetup,
  ) {
    this.cluster = setup.cluster
  }

  get clusters(): TestCluster[] {
    return [this.cluster, this.setup.clone].filter((cluster) => cluster !== undefined)
  }

  get clone(): TestCluster {
    if (this.setup.clone === undefined) throw new Skipped('it needs --clone')
    return this.setup.clone
  }

  get secondHsm(): HsmEndpoint {
    const [, second] = this.cluster.hsms
    if (second === undefined) throw new Skipped('it needs a cluster with two HSMs')
    return second
  }

  /** The options for lockstep's own client. */
  get clientOptions() {
    const { env, transcript } = this.setup
    return { utility: 'cloudhsm-cli', env, transcript } as const
  }

  /** Finds out how the program starts, and returns the first process that does. */
  async connect(): Promise<Cli> {
    for (const option of CONFIG_OPTIONS) {
      this.configOption = option
      const cli = await this.start()
      if (await cli.reaches('command')) return cli
      const run = runOf({ path: 'cloudhsm-cli', env: {} }, [], cli.driver)
      if (!rejectsConfig(run) && run.exitCode !== USAGE_ERROR)
        throw new Error(`CloudHSM CLI ended: ${run.output}`)
    }
    throw new Error("CloudHSM CLI didn't start a session, with --config or without")
  }

  /** Returns whether the program obeys `--config`. One that ignored it would reach an HSM. */
  async readsConfig(): Promise<boolean> {
    if (this.configOption === 'none') return false
    return !(await (await this.start({ config: { hsms: [] } })).reachesHsm())
  }

  /** Throws unless the program's config leads to the confirmed clusters, and to no others. */
  async requireConfirmedClusters(): Promise<void> {
    if (await this.readsConfig()) return
    this.configOption = 'none'
    await requireFixedConfig(this.setup.env, this.clusters)
  }

  async start({ command = 'interactive', as, script, config }: StartOptions = {}): Promise<Cli> {
    if (config && this.configOption === 'none') throw new Skipped('it needs the option --config')
    const found = await findProgram('cloudhsm-cli', this.setup.env)
    const folder = new SessionFolder()
    const option = ['--config', await this.#writeConfig(folder, config)]
    const { clusterId } = this.cluster
    const args = [
      ...(script ? ['-c', script, found.path] : []),
      ...(this.configOption === 'before-interactive' ? option : []),
      ...[...command.split(' '), '--cluster-id', clusterId],
      ...(this.configOption === 'after-interactive' ? option : []),
    ]
    const env = as && { CLOUDHSM_ROLE: as.role, CLOUDHSM_PIN: `${as.name}:${as.password.reveal()}` }
    if (as) this.setup.transcript?.hide('password', [as.password.reveal()])
    const path = script ? '/bin/sh' : found.path
    const program = { path, env: { ...found.env, ...env }, transcript: this.setup.transcript }
    const cli = new Cli(program, args, folder, clusterId)
    this.#running.push(cli)
    return cli
  }

  async #writeConfig(folder: SessionFolder, changes: StartOptions['config'] = {}): Promise<string> {
    const installed = (await installedConfig('cloudhsm-cli', this.setup.env))?.document
    const family = { family: this.clusters.map(({ clusterId }) => clusterId), listed: [] }
    const clusters = this.clusters.map(({ clusterId, hsms }, index) => {
      const element = clusterElement(
        clusterId,
        (index === 0 && changes.hsms) || hsms,
        installed,
        family,
      )
      const options = { disable_key_availability_check: !changes.checksKeys }
      return { ...element, cluster: { ...element.cluster, options } }
    })
    const log_file = sessionLog(folder.path)
    const logging = { log_type: 'file', log_file, log_level: 'error', log_interval: 'never' }
    return folder.write('session.cfg', JSON.stringify({ ...installed, clusters, logging }))
  }

  /** Starts interactive mode, and waits for its prompt. */
  async open(options?: StartOptions): Promise<Cli> {
    const cli = await this.start(options)
    if (await cli.reaches('command')) return cli
    throw new Error(`CloudHSM CLI ended: ${cli.driver.lastOutput()}`)
  }

  async openAs(user: User, clusterId?: string, options?: StartOptions): Promise<Cli> {
    const cli = await this.open(options)
    dataOf(await cli.runFor('login', user, clusterId))
    return cli
  }

  /** Returns the process in which the operator's admin is logged in to the test cluster. */
  async admin(): Promise<Cli> {
    this.#adminCli ??= await this.openAsAdmin(this.cluster)
    return this.#adminCli
  }

  async openAsAdmin({ clusterId }: TestCluster): Promise<Cli> {
    if (this.hasAdminFailed) throw new Error("the admin's login has failed before")
    const cli = await this.open()
    // A login without an answer may have been refused too.
    this.hasAdminFailed = true
    dataOf(await cli.runFor('login', this.setup.admin, clusterId))
    this.hasAdminFailed = false
    return cli
  }

  /** Returns a user that doesn't exist yet. */
  inventUser(role: User['role'] = 'crypto-user'): User {
    const user = { name: `${this.#prefix}_${this.#users.size}`, role, password: generatePassword() }
    this.setup.transcript?.hide('user', [user.name])
    this.#users.set(user, [])
    return user
  }

  async createUser(role?: User['role'], cluster = this.cluster): Promise<User> {
    this.around.signal.throwIfAborted()
    const admin = await (cluster === this.cluster ? this.admin() : this.openAsAdmin(cluster))
    const user = this.inventUser(role)
    dataOf(await admin.runFor('user create', user, cluster.clusterId))
    return user
  }

  /** Returns the user with its new password. */
  async changePassword(user: User): Promise<User> {
    const changed = withOtherPassword(user)
    dataOf(await (await this.admin()).runFor('user change-password', changed))
    return changed
  }

  /** Creates a user with AES keys. Its password must stay, because only it can delete them. */
  async createOwner(keys: number, cluster = this.cluster) {
    const owner = await this.createUser('crypto-user', cluster)
    const cli = await this.openAs(owner, cluster.clusterId)
    const labels = Array.from({ length: keys }, (_, index) => `${owner.name}_${index}`)
    this.#users.set(owner, labels)
    for (const label of labels) {
      const options = `--label ${label} --key-length-bytes 32 --cluster-id ${cluster.clusterId}`
      dataOf(await cli.run(`key generate-symmetric aes ${options}`))
    }
    return { owner, cli, labels }
  }

  /** Ends every process, and so every login. */
  async closeAll(): Promise<void> {
    this.#adminCli = undefined
    await Promise.all(this.#running.splice(0).map((cli) => cli.close()))
  }

  /** Deletes the throwaway keys and users. It never throws: `leftovers` has what may remain. */
  async cleanUp(): Promise<void> {
    const left = new Set<User>()
    for (const cluster of this.#users.size > 0 ? this.clusters : []) {
      await this.closeAll()
      for (const user of await this.#clean(cluster).catch(() => this.#users.keys())) left.add(user)
    }
    await this.closeAll()
    for (const user of this.#users.keys()) if (!left.has(user)) this.#users.delete(user)
  }

  /** Returns the users that this cluster may still have. */
  async #clean(cluster: TestCluster): Promise<User[]> {
    const { clusterId } = cluster
    const admin = await this.openAsAdmin(cluster)
    const before = await admin.listUsers(clusterId)
    for (const [user, labels] of this.#users) {
      if (!before.has(user.name)) continue
      const hasKeys = labels.length > 0 && !(await this.#deleteKeys(user, labels, clusterId))
      if (!hasKeys) await admin.runFor('user delete', user, clusterId)
    }
    const after = await admin.listUsers(clusterId)
    // An HSM that is joining or cut off keeps its users, and no listing shows them.
    const { hsms, ignored } = await describeCluster(this.around, cluster)
    const reached = await admin.serialNumbers(clusterId)
    const isPartial = reached.length < hsms.length + ignored.length
    return [...this.#users.keys()].filter(({ name }) => isPartial || after.has(name))
  }

  async #deleteKeys(owner: User, labels: readonly string[], clusterId: string): Promise<boolean> {
    const cli = await this.open()
    let isClean = isSuccess(await cli.runFor('login', owner, clusterId))
    for (const label of labels) {
      const key = `--filter attr.label=${label} --cluster-id ${clusterId}`
      if (isSuccess(await cli.run(`key delete ${key}`))) continue
      const listed = await cli.run(`key list ${key}`)
      isClean &&= isSuccess(listed) && !JSON.stringify(listed.data).includes(label)
    }
    await cli.run(`logout --cluster-id ${clusterId}`)
    return isClean
  }

  /** What this run has made, and hasn't seen to be gone. */
  get leftovers(): string[] {
    return [...this.#users].flatMap(([{ role, name }, labels]) => [
      ...labels.map((label) => `key ${label}`),
      `${role} ${name}`,
    ])
  }
}

/** Returns the user with a password that no HSM has. */
export const withOtherPassword = (user: User): User => ({ ...user, password: generatePassword() })
