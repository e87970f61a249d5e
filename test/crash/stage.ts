import { cp, lstat, readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { connectToSecret } from '../../src/aws/secrets-manager.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { RotationEvent } from '../../src/rotation/events.js'
import { secretsManagerStore } from '../../src/store/secrets-manager/secrets-manager-store.js'
import type { Labels } from '../../src/store/store.js'
import { isAnyProcessUsing } from '../helpers/descendants.js'
import { until } from '../helpers/hold.js'
import type { Ended, LockstepOptions } from '../helpers/lockstep.js'
import { signingFlags } from '../helpers/signers.js'
import { BATCH_USER, endOf, openSite, type Site } from '../helpers/site.js'
import type { Command, Variant } from './variants.js'

/** Machine A has the journal. B shares only the store. */
export type Machine = 'A' | 'B'

const SECRET_ID = 'hsm/{user}'
/** The timeout is so long that `skip-waits.mjs` skips the wait for it, however long ago the kill was. */
const WRITING = ['--admin=admin', '--admin-password=env:ADMIN', '--yes', '--response-timeout=3600']
const HUNG_AFTER_MS = 90_000

/** A site that runs one variant, and can be restored to a snapshot. */
export class Stage {
  #snapshots = 0

  private constructor(
    readonly variant: Variant,
    readonly site: Site,
  ) {}

  static async open(variant: Variant): Promise<Stage> {
    const site = await openSite(variant.site)
    const [source, destination] = site.clusterFlags.map((flag) => flag.split('=')[1])
    const payments = { source, destination, user: variant.users, 'new-password': 'env:NEW' }
    await site.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))
    return new Stage(variant, site)
  }

  run(command: Command | 'status', machine: Machine, more: readonly string[] = [], options: LockstepOptions = {}) {
    const { site, variant } = this
    const store = variant.store === 'file' ? site.storeFlags : [`--store=secretsmanager:${SECRET_ID}`]
    const signing = variant.site.sourceFields === undefined ? [] : signingFlags(site.fleet.dir)
    const writing = command === 'status' ? [] : [...WRITING, ...signing]
    const batch = variant.users.includes(BATCH_USER) ? [`--current-password=${BATCH_USER}=env:OLD_BATCH`] : []
    const old = command === 'start' ? ['--current-password=env:OLD', ...batch] : []
    const args = ['rotate', command, 'payments', '--json', ...store, ...writing, ...old, ...more]
    const env = { LOCKSTEP_REGIONS: 'us-east-1,eu-west-1', ...(machine === 'B' && site.machineB.env), ...options.env }
    return site.run(args, { env, hungAfterMs: HUNG_AFTER_MS })
  }

  /** Kills a command, and waits for its utilities to exit, so that no request can still reach an HSM. */
  async kill(command: Command, point: string): Promise<void> {
    const ended = await this.run(command, 'A', [], this.site.crashAt(point))
    if (ended.exitCode !== null)
      throw new Error(`the command exited before the kill: ${ended.exitCode} ${ended.stdout}`)
    await until(async () => !isAnyProcessUsing(this.site.fleet.dir))
  }

  /** Prepares the state in which `command` has the most work. */
  async prepare(command: Command): Promise<void> {
    if (command === 'resume') await this.kill('start', 'before answer')
    if (command === 'rollback') requireEnd(await this.run('start', 'A', ['--pause-before=finalize']), '4 paused')
  }

  /** The events in machine A's journals, without an incomplete last line. */
  async events(): Promise<readonly RotationEvent[]> {
    const folder = join(this.site.stateDir, 'rotations')
    const names = await readdir(folder).catch(() => [])
    const texts = await Promise.all(names.map((name) => readFile(join(folder, name), 'utf8')))
    return texts.flatMap((text) => text.split('\n').slice(0, -1)).map((line) => JSON.parse(line).event)
  }

  async stored(user: string): Promise<Labels> {
    const { site, variant } = this
    if (variant.store === 'secretsmanager') {
      Object.assign(process.env, site.fleet.env)
      const secret = await connectToSecret(`arn:aws:secretsmanager:us-east-1:111122223333:secret:${SECRET_ID}`)
      return secretsManagerStore(SECRET_ID, { ...secret, family: null, users: [] }).read(user as UserKey)
    }
    return (await site.store()).read(user as UserKey)
  }

  /** @returns a function that restores the HSMs, the store and both machines to their current state */
  async snapshot(): Promise<() => Promise<void>> {
    const { folder, fleet } = this.site
    const copy = join(fleet.dir, `snapshot-${this.#snapshots++}`)
    // A killed run leaves its lock's socket file, which can't be copied and holds no lock.
    await cp(folder, copy, { recursive: true, filter: async (path) => !(await lstat(path)).isSocket() })
    const restoreFleet = fleet.snapshot()
    return async () => {
      restoreFleet()
      for (const name of await readdir(folder)) await rm(join(folder, name), { recursive: true })
      await cp(copy, folder, { recursive: true })
    }
  }
}

export const requireEnd = (ended: Ended, expected: string): void => {
  if (!endOf(ended).startsWith(expected)) throw new Error(`expected ${expected}, got ${endOf(ended)}`)
}
