import { ok } from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { clustersOf, formatFleet, USER, usualFleet } from './fleet.js'
import type { Bench } from './measure.js'
import { Site } from './site.js'
import { atMost, print, row, seconds, times } from './table.js'

/** The bench gives up on a recovery after this many calm rotations. It's above every bar. */
const PATIENCE = 4
const POLL_MS = 20

/** Kills a rotation in a write, and compares its recovery on another host with a calm rotation. */
export const measureRecovery = async ({ program, quick }: Bench): Promise<void> => {
  // Also a quick run needs a third Region, which still has the old password after the kill.
  const fleet = { ...usualFleet(quick), hsms: [2, 2, 2] }
  print(`After kill -9 in a write, from another host, on ${formatFleet(fleet)}`)
  await using forward = await Site.open(program, fleet)
  const calm = (await forward.rotate()).seconds
  row('a calm rotation', seconds(calm))
  await measureResume(forward, calm)

  // The first site still has a record, which stays until no late command can arrive.
  await using back = await Site.open(program, fleet)
  await measureRollback(back, calm)
}

const measureResume = async (site: Site, calm: number): Promise<void> => {
  await killInWrite(site)
  const pending = await site.readPassword(USER, 'AWSPENDING')
  ok(!(await isEverywhere(site, pending)), 'the kill came too late')

  await using resume = new Run(site, 'resume', 'host-b', PATIENCE * calm)
  const agreed = await resume.secondsUntil(() => isEverywhere(site, pending))
  printRecovery('resume: one password', agreed, calm, 2)
  const hooked = await resume.secondsUntil(async () => site.hookRanAt('after-change') !== null)
  printRecovery('resume: --after-change', hooked, calm, 2)
  if (hooked === null) return
  ok((await site.readPassword()) === pending, "resume didn't make the password current")
  await site.requireEverywhere(pending)
}

const measureRollback = async (site: Site, calm: number): Promise<void> => {
  await killInWrite(site)
  const current = await site.readPassword()

  await using rollback = new Run(site, 'rollback', 'host-b', PATIENCE * calm)
  const agreed = await rollback.secondsUntil(() => isEverywhere(site, current))
  printRecovery('rollback: one password', agreed, calm, 3)
}

/** Leaves the new password on the source and the canary, whose answer the run never gets. */
const killInWrite = async (site: Site): Promise<void> => {
  const old = await site.readPassword()
  const canary = clustersOf(site.fleet)[1]?.clusterId ?? ''
  await site.simulator.fault('die-after', '--operation=change', '--nth=1', `--cluster=${canary}`)

  await using rotation = new Run(site, 'start', 'host-a', 60)
  const reached = await rotation.secondsUntil(async () => {
    const changed = await site.findHsmsWithout(old)
    return changed.some(({ clusterId }) => clusterId === canary)
  })
  ok(reached !== null, "the rotation didn't reach the canary")
}

const isEverywhere = async (site: Site, password: string): Promise<boolean> =>
  (await site.findHsmsWithout(password)).length === 0

const printRecovery = (name: string, time: number | null, calm: number, bar: number): void => {
  if (time === null) {
    row(name, '', `more than ${PATIENCE} x ${atMost(bar, PATIENCE)}`)
    return
  }
  row(name, seconds(time), `${times(time / calm)} as long ${atMost(bar, time / calm)}`)
}

/**
 * A `rotate` command that is watched from outside, and then gets `kill -9`. A takeover would go on
 * for minutes after its work, until no command of the dead host can arrive.
 */
class Run implements AsyncDisposable {
  readonly #startedAt = performance.now()
  readonly #running: ReturnType<Site['startRotate']>
  readonly #ended: Promise<void>
  #failure: unknown = null

  constructor(
    site: Site,
    command: string,
    host: string,
    private readonly limitSeconds: number,
  ) {
    this.#running = site.startRotate(command, host)
    this.#ended = this.#running.then(
      () => undefined,
      (error) => {
        this.#failure = error
      },
    )
  }

  /**
   * Returns the seconds from the start until a condition holds, or null at the limit.
   * @throws if the command fails before that
   */
  async secondsUntil(condition: () => Promise<boolean>): Promise<number | null> {
    while (this.#seconds() < this.limitSeconds) {
      if (await condition()) return this.#seconds()
      if (this.#failure !== null) throw this.#failure
      await sleep(POLL_MS)
    }
    return null
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#running.child.kill('SIGKILL')
    await this.#ended
  }

  #seconds(): number {
    return (performance.now() - this.#startedAt) / 1000
  }
}
