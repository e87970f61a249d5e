import { cp, lstat, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connectToSecret } from '../../src/aws/secrets-manager.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { PendingRecord } from '../../src/rotation/record/pending-record.js'
import { findOpenRecords } from '../../src/rotation/record/record-store.js'
import { CLIENT_PORT, CMU_PORT } from '../../src/simulator/hsm/protocol.js'
import { secretsManagerStore } from '../../src/store/secrets-manager/secrets-manager-store.js'
import type { Labels, Store } from '../../src/store/store.js'
import { awsContext } from '../helpers/aws-context.js'
import { isAnyProcessUsing } from '../helpers/descendants.js'
import { until } from '../helpers/hold.js'
import type { Ended, LockstepOptions } from '../helpers/lockstep.js'
import { signingFlags } from '../helpers/signers.js'
import { BATCH_USER, endOf, openSite, type Site } from '../helpers/site.js'
import { type HostName, type Hosts, openHosts } from './hosts.js'
import { type LockTable, openLockTable } from './lock-table.js'
import type { Command, Story, Variant } from './variants.js'

const SECRET_ID = 'hsm/{user}'
const WRITING = ['--admin=admin', '--admin-password=env:ADMIN', '--yes']
/** So long that `skip-waits.mjs` skips the wait for it, however long ago the kill was. */
const LONG_TIMEOUT = '--response-timeout=3600'
/**
 * A sleep outlasts this timeout and its lease, but not the 5 minutes for which AWS accepts a
 * signature.
 */
const SLEEP = { flag: '--response-timeout=110', ms: 240_000 }
const HUNG_AFTER_MS = 90_000

/** A command that has got SIGSTOP. */
export interface Sleeper {
  /** Whether it has already decided how the rotation ends. */
  readonly hasFinished: boolean
  /** @returns how it ended, and what it has sent to the store since it woke, and AWS has written */
  wake(): Promise<{ readonly ended: Ended; readonly writes: readonly string[] }>
}

/** Two hosts at a site that runs one variant. All of it can be restored to a snapshot. */
export class Stage implements AsyncDisposable {
  #files = 0

  private constructor(
    readonly variant: Variant,
    readonly site: Site,
    readonly table: LockTable | null,
    private readonly hosts: Hosts,
  ) {}

  static async open(variant: Variant): Promise<Stage> {
    const site = await openSite(variant.site)
    const [source, destination] = site.clusterFlags.map((flag) => flag.split('=')[1])
    const payments = {
      source,
      destination,
      user: variant.users,
      alternate: variant.alternate,
      'new-password': 'env:NEW',
    }
    await site.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))

    const table = variant.lock ? await openLockTable() : null
    const hsms = (await site.hsmStates()).flatMap(({ eniIp }) => [
      `${eniIp}:${CLIENT_PORT}`,
      `${eniIp}:${CMU_PORT}`,
    ])
    const addresses = [
      new URL(site.fleet.ready.endpoint).host,
      ...hsms,
      ...(table ? [table.address] : []),
    ]
    return new Stage(variant, site, table, await openHosts(site.folder, addresses))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.hosts[Symbol.asyncDispose]()
    await this.table?.stop()
    await this.site[Symbol.asyncDispose]()
  }

  run(
    command: Command | 'status' | 'report',
    on: HostName,
    more: string[] = [],
    options: LockstepOptions = {},
  ) {
    const { site, variant, table } = this
    const store =
      variant.store === 'file' ? site.storeFlags : [`--store=secretsmanager:${SECRET_ID}`]
    const signing = variant.site.sourceFields === undefined ? [] : signingFlags(site.fleet.dir)
    const timeout = more.includes(SLEEP.flag) ? [] : [LONG_TIMEOUT]
    const writing =
      command === 'status' || command === 'report' ? [] : [...WRITING, ...timeout, ...signing]
    const batch = variant.users.includes(BATCH_USER)
      ? [`--current-password=${BATCH_USER}=env:OLD_BATCH`]
      : []
    const old = command === 'start' ? ['--current-password=env:OLD', ...batch] : []
    const words = command === 'report' ? [command] : ['rotate', command]
    const args = [
      ...words,
      'payments',
      '--json',
      ...store,
      ...(table ? [table.flag] : []),
      ...writing,
      ...old,
      ...more,
    ]
    const host = this.hosts[on]
    const env = {
      LOCKSTEP_REGIONS: 'us-east-1,eu-west-1',
      ...table?.env,
      ...options.env,
      ...host.env,
    }
    return site.run(args, { env, host, hungAfterMs: HUNG_AFTER_MS })
  }

  /** Runs a command on host A. @returns the points that it passed, as `crash-at.mjs` logs them */
  async trace(command: Command): Promise<string[]> {
    const log = await this.#newLog()
    requireEnd(await this.run(command, 'A', [], { env: { CRASH_LOG: log.path } }), '0')
    return log.read()
  }

  /**
   * Kills a command on host A, and waits for its utilities to exit, so that no request can still
   * reach an HSM.
   */
  async kill(command: Command, point: string): Promise<void> {
    const ended = await this.run(command, 'A', [], this.site.crashAt(point))
    if (ended.exitCode !== null)
      throw new Error(`the command exited before the kill: ${endOf(ended)}`)
    await until(async () => !isAnyProcessUsing(this.site.fleet.dir))
  }

  /** @param ms how much time has passed for it when it wakes */
  async sleep(
    command: Command,
    point: string,
    on: HostName = 'A',
    ms = SLEEP.ms,
    env = {},
  ): Promise<Sleeper> {
    const log = await this.#newLog()
    const crash = { CRASH_AT: point, CRASH_SLEEP_MS: String(ms), CRASH_LOG: log.path }
    const running = this.run(command, on, [SLEEP.flag], { env: { ...env, ...crash } })
    let early: Ended | undefined
    running.then((ended) => (early = ended)).catch(() => undefined)
    const pid = await until(async () => {
      if (early) throw new Error(`the command exited before it slept: ${endOf(early)}`)
      return Number((await log.read()).at(-1)?.match(/^asleep (\d+)$/)?.[1])
    })
    await until(async () => (await readFile(`/proc/${pid}/stat`, 'utf8')).includes(') T '))
    const before = await log.read()
    const wake = async () => {
      process.kill(pid, 'SIGCONT')
      const ended = await running
      return {
        ended,
        writes: (await log.read()).filter((line) => /^store .* 200 awake$/.test(line)),
      }
    }
    return { wake, hasFinished: before.some((line) => line.endsWith(' finished')) }
  }

  /** Prepares the state in which a story's command has the most work. */
  async prepare(story: Story): Promise<void> {
    if (story.endsWith('after the end')) requireEnd(await this.run('start', 'A'), '0 completed')
    if (story.endsWith('resume')) await this.kill('start', 'before answer')
    if (story.endsWith('rollback'))
      requireEnd(await this.run('start', 'A', ['--pause-before=finalize']), '4 paused')
  }

  async stored(user: string): Promise<Labels> {
    return (await this.#store()).read(user as UserKey)
  }

  /** The record of the open rotation. One that only awaits its removal isn't open. */
  async openRecord(): Promise<PendingRecord | undefined> {
    return (
      await findOpenRecords(await this.#store(), this.variant.users.slice(0, 1) as UserKey[])
    )[0]
  }

  async #store(): Promise<Store> {
    const { site, variant } = this
    if (variant.store === 'file') return site.store()
    Object.assign(process.env, site.fleet.env)
    const arn = `arn:aws:secretsmanager:us-east-1:111122223333:secret:${SECRET_ID}`
    const secret = await connectToSecret(awsContext(), arn, site.fleet.env)
    return secretsManagerStore(SECRET_ID, { ...secret, aws: awsContext(), family: null, users: [] })
  }

  /**
   * @returns a function that restores the HSMs, the store, the lock table and both hosts to their
   *   current state
   */
  async snapshot(): Promise<() => Promise<void>> {
    const { folder, fleet } = this.site
    const copy = join(fleet.dir, `snapshot-${this.#files++}`)
    // A killed run leaves its lock's socket file, which can't be copied and holds no lock.
    await cp(folder, copy, {
      recursive: true,
      filter: async (path) => !(await lstat(path)).isSocket(),
    })
    const [restoreFleet, restoreTable] = [fleet.snapshot(), await this.table?.snapshot()]
    return async () => {
      restoreFleet()
      await restoreTable?.()
      for (const name of await readdir(folder)) await rm(join(folder, name), { recursive: true })
      await cp(copy, folder, { recursive: true })
    }
  }

  async #newLog() {
    const path = join(this.site.fleet.dir, `points-${this.#files++}`)
    await writeFile(path, '')
    return { path, read: async () => (await readFile(path, 'utf8')).split('\n').slice(0, -1) }
  }
}

export const requireEnd = (ended: Ended, expected: string): void => {
  if (!endOf(ended).startsWith(expected))
    throw new Error(`expected ${expected}, got ${endOf(ended)}`)
}
