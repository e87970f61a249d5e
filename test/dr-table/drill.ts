import type { RegionName } from '../../src/common/ids.js'
import type { RecoveryPlan, RecoveryResult } from '../../src/dr/result.js'
import { resume, rollback } from '../../src/family/actions/resume.js'
import { rotate } from '../../src/family/actions/rotate.js'
import { rotateAdmin } from '../../src/family/admins/rotate-admin.js'
import { failback } from '../../src/family/recovery/failback.js'
import { failover } from '../../src/family/recovery/failover.js'
import type { Context, RotationServices } from '../../src/family/services/services.js'
import { parseSettings, type Settings } from '../../src/family/settings.js'
import type { SecretDelay } from '../../src/simulator/aws/secrets.js'
import type { Switches } from '../../src/simulator/switches.js'
import { secretsManagerStore } from '../../src/store/secrets-manager/secrets-manager-store.js'
import { awsContext } from '../helpers/aws-context.js'
import { FAMILY, familyOf } from '../world/command.js'
import { Machine } from '../world/machine.js'
import { secretOf } from '../world/passwords.js'
import { HSM_WRITES, Process } from '../world/process.js'
import { contextOf } from '../world/services.js'
import { World } from '../world/world.js'
import { Aws } from './aws.js'
import { HOME, Judge, keyIn, REGIONS } from './judge.js'

/** How AWS behaves. */
export interface Variant {
  readonly switches?: Partial<Switches>
  readonly delay?: readonly [kind: SecretDelay, ms: number]
}

/** A write to AWS or to HSMs, or a hook. `at` is in milliseconds since 1970. */
export interface Change {
  readonly what: string
  readonly at: number
}

/** Says after each change in how many milliseconds the command is killed. Null lets it run. */
export type Killer = (changes: readonly Change[]) => number | null

const STORE = 'hsm/{user}'
const ADMIN_STORE = 'admins/{user}'
const CHANGES: readonly string[] = [...HSM_WRITES, 'before-change', 'after-change']
const YES = { confirmed: true }

/**
 * The library with the real store for Secrets Manager, on HSMs in memory in three Regions. Every
 * command runs on a new host, and returns null if it was killed.
 */
export class Drill {
  readonly world: World
  readonly judge: Judge
  /** The plans that were shown, also by commands that were killed. */
  readonly plans: RecoveryPlan[] = []
  readonly #aws: Aws
  #settings: Settings
  #onChange = (_what: string) => {}

  /** @param isLarge adds a second user, and a store for the admins */
  constructor(
    readonly variant: Variant,
    isLarge: boolean,
  ) {
    const world = new World({ clusters: [1, 1, 1], users: isLarge ? ['app', 'batch'] : ['app'] })
    const admins = { 'second-admin': 'admin2', 'admin-store': `secretsmanager:${ADMIN_STORE}` }
    this.world = world
    this.#settings = {
      ...familyOf(world),
      ...parseSettings({ store: `secretsmanager:${STORE}`, ...(isLarge && admins) }),
    }
    this.#aws = new Aws(world.time, variant.switches ?? {}, (what) => {
      world.note(`     ${what}`)
      this.#onChange(what)
    })
    world.observer = {
      sent: () => {},
      waits: () => {},
      tookEffect: ({ name, target }) => {
        if (CHANGES.includes(name)) this.#onChange(`${name} ${target?.clusterId ?? ''}`)
      },
    }
    const secrets = [
      ...world.users.map((user) => this.#create(STORE, user, 'old')),
      ...(isLarge ? ['admin', 'admin2'] : []).map((user) => this.#create(ADMIN_STORE, user, null)),
    ]
    this.judge = new Judge(world, this.#aws, secrets)
  }

  /** Whether AWS lets a promoted copy become a replica again. */
  get canLink(): boolean {
    return this.variant.switches?.overwritesPromoted !== false
  }

  /** Turns the variant's delay on, once the new secrets are past it. */
  async begin(): Promise<void> {
    await this.world.time.pass(60_000)
    const { delay } = this.variant
    if (delay) this.#aws.secrets.setDelay(delay[0], null, delay[1])
  }

  /** The next commands are those of a family with the same clusters and admins, and one user. */
  useFamilyOf(user: string): void {
    this.#settings = { ...this.#settings, ...parseSettings({ user: `CU:${user}` }) }
  }

  /** The next commands can't reach these Regions, and reach all others. */
  cutOff(...regions: RegionName[]): void {
    this.world.note(`out of reach: ${regions.join(', ') || 'nothing'}`)
    this.#aws.unreachable.clear()
    for (const region of regions) this.#aws.unreachable.add(region)
    for (const cluster of this.world.clusters) {
      if (regions.includes(cluster.region)) cluster.loseRegion()
      else cluster.recover()
    }
  }

  /** Like `cutOff`, and replication stops too. */
  lose(...regions: RegionName[]): void {
    this.cutOff(...regions)
    for (const region of regions) this.#aws.secrets.setLost(region, true)
    for (const region of REGIONS) this.#aws.secrets.setLost(region, regions.includes(region))
  }

  /** Every Region answers again. */
  recover(): void {
    this.lose()
  }

  /** A person deletes a copy without a recovery window. */
  deleteCopy(region: string, name: string): void {
    this.world.note(`a person deletes ${name} in ${region}`)
    if (this.#aws.copyIn(region, name) === undefined) return
    this.#aws.call(region, 'DeleteSecret', { SecretId: name, ForceDeleteWithoutRecovery: true })
    this.judge.afterChange()
  }

  rotate(killer?: Killer, skip: readonly string[] = []) {
    return this.#run('start', (context) => rotate(context, { ...YES, skip, reason: '-' }), killer)
  }

  resume() {
    return this.#run('resume', (context) => resume(context, YES))
  }

  rollback() {
    return this.#run('rollback', (context) => rollback(context, YES))
  }

  rotateAdmin(killer?: Killer) {
    return this.#run('admin', (context) => rotateAdmin(context, YES), killer)
  }

  failover(
    lost: RegionName | readonly RegionName[],
    killer?: Killer,
  ): Promise<RecoveryResult | null> {
    return this.#run(
      'failover',
      (context) => failover(context, { ...YES, lost: [lost].flat() }),
      killer,
    )
  }

  failback(killer?: Killer, lost: readonly RegionName[] = []): Promise<RecoveryResult | null> {
    return this.#run('failback', (context) => failback(context, { ...YES, lost }), killer)
  }

  async #run<T>(name: string, action: (context: Context) => Promise<T>, killer?: Killer) {
    const { world } = this
    const process = new Process(world, new Machine(world, `host${world.processes.length}-`), name)
    world.note(`$ ${name}`)
    const changes: Change[] = []
    this.#onChange = (what) => {
      this.judge.afterChange()
      changes.push({ what, at: world.time.ms })
      const ms = killer?.(changes) ?? null
      if (ms === 0) process.kill()
      else if (ms !== null) world.time.after(ms, () => process.kill())
    }
    const work = action(this.#contextOf(process))
    const end = () => {
      if (process.state === 'running') process.state = 'ended'
    }
    work.then(end, end)
    await process.stopped()
    this.#onChange = () => this.judge.afterChange()
    // The next command takes a moment to start.
    await world.time.pass(1_000)
    return process.state === 'killed' ? null : work
  }

  #contextOf(process: Process): Context {
    const context = contextOf(process, this.#settings)
    const aws = awsContext()
    const { clock, lost } = context.services
    Object.assign(aws, { lost })
    const clientIn = (region: string) => this.#aws.clientOf(process, region)
    const services: RotationServices = {
      ...context.services,
      generatePassword: () => secretOf(this.world.generatePassword()),
      openStore: async ({ of, users, readsIn, runsEngine, reportsClaims = false, readsLater }) => {
        const store = secretsManagerStore(of === 'admins' ? ADMIN_STORE : STORE, {
          ...{ aws, clock, profile: null, region: HOME, client: clientIn(HOME), clientIn },
          ...{ family: FAMILY, users, clusterRegions: REGIONS },
          ...{ readsIn, reportsClaims, reusesReads: runsEngine },
        })
        if (!readsLater && users[0]) await store.read(users[0])
        return store
      },
      hooks: (...what) => {
        const hooks = context.services.hooks(...what)
        return {
          ...hooks,
          'after-change': async (record, on, outcome) => {
            // When a failover finishes a rotation, a copy that can't be updated holds no hook back.
            const isWarned =
              !this.canLink &&
              outcome === 'completed-with-issues' &&
              process.commandLine === 'failover'
            for (const { region } of isWarned ? [] : on) this.judge.atStartOfApplications(region)
            return hooks['after-change']?.(record, on, outcome) ?? null
          },
        }
      },
    }
    const emit: Context['host']['emit'] = (event) => {
      if (event.type === 'recovery-plan') this.plans.push(event.plan)
      context.host.emit?.(event)
    }
    return { ...context, services, host: { ...context.host, emit } }
  }

  #create(store: string, user: string, password: string | null) {
    const name = store.replace('{user}', user)
    this.#aws.call(HOME, 'CreateSecret', {
      Name: name,
      KmsKeyId: keyIn(HOME),
      ClientRequestToken: this.world.uuid(),
      SecretString:
        password && JSON.stringify({ username: user, password: secretOf(password).reveal() }),
      AddReplicaRegions: REGIONS.slice(1).map((Region) => ({ Region, KmsKeyId: keyIn(Region) })),
    })
    return { name, user }
  }
}
