import { ok } from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { GetSecretValueCommand } from '@aws-sdk/client-secrets-manager'
import { secretsClient } from '../helpers/application.js'
import { clustersOf, FAMILY, formatFleet, secretOf, USER, usualFleet } from './fleet.js'
import type { Bench } from './measure.js'
import { Site } from './site.js'
import { atMost, print, row, seconds, times } from './table.js'

/** The bench gives up on a recovery after this many calm rotations. It's above every bar. */
const PATIENCE = 4
const POLL_MS = 20
const FAILOVER_BAR_SECONDS = 60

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

/** Kills a rotation in a write, silences the source's Region, and fails over on another host. */
export const measureFailover = async ({ program, quick }: Bench): Promise<void> => {
  const fleet = { ...usualFleet(quick), hsms: [2, 2, 2], hasReplicas: true }
  print(`After kill -9 in a write, with the source's Region silent, on ${formatFleet(fleet)}`)
  await using site = await Site.open(program, fleet)
  await killInWrite(site)
  const [lost, ...left] = clustersOf(fleet)
  await site.simulator.fault('region-lost', `--region=${lost?.region}`)

  const command = `dr failover --lost=${lost?.region}`
  await using failover = new Run(site, command, 'host-b', 5 * FAILOVER_BAR_SECONDS)
  const ready = `${left.map(({ region }) => region).join(' and ')} are ready`
  const time = await failover.secondsUntil(async () => failover.output.includes(ready))
  ok(time !== null, `the Regions didn't get ready:\n${failover.output}`)
  for (const { region, clusterId } of left) {
    const client = secretsClient(site.simulator, region)
    const read = new GetSecretValueCommand({ SecretId: secretOf(FAMILY, USER) })
    const { SecretString = '' } = await client.send(read).finally(() => client.destroy())
    const others = await site.findHsmsWithout(JSON.parse(SecretString).password)
    ok(!others.some((hsm) => hsm.clusterId === clusterId), `the secret in ${region} is wrong`)
  }
  row('failover: a login everywhere', seconds(time), atMost(FAILOVER_BAR_SECONDS, time))
}

const measureResume = async (site: Site, calm: number): Promise<void> => {
  await killInWrite(site)
  const pending = await site.readPassword(USER, 'AWSPENDING')
  ok(!(await isEverywhere(site, pending)), 'the kill came too late')

  await using resume = new Run(site, 'rotate resume', 'host-b', PATIENCE * calm)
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

  await using rollback = new Run(site, 'rotate rollback', 'host-b', PATIENCE * calm)
  const agreed = await rollback.secondsUntil(() => isEverywhere(site, current))
  printRecovery('rollback: one password', agreed, calm, 3)
}

/** Leaves the new password on the source and the canary, whose answer the run never gets. */
const killInWrite = async (site: Site): Promise<void> => {
  const old = await site.readPassword()
  const canary = clustersOf(site.fleet)[1]?.clusterId ?? ''
  await site.simulator.fault('die-after', '--operation=change', '--nth=1', `--cluster=${canary}`)

  await using rotation = new Run(site, 'rotate start', 'host-a', 60)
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
 * A command that is watched from outside, and then gets `kill -9`. A takeover would go on
 * for minutes after its work, until no command of the dead host can arrive.
 */
class Run implements AsyncDisposable {
  readonly #startedAt = performance.now()
  readonly #running: ReturnType<Site['launch']>
  readonly #ended: Promise<void>
  #failure: unknown = null
  /** What it has printed so far. */
  output = ''

  constructor(
    site: Site,
    command: string,
    host: string,
    private readonly limitSeconds: number,
  ) {
    this.#running = site.launch(command, host)
    const { stdout, stderr } = this.#running.child
    for (const stream of [stdout, stderr]) {
      stream?.on('data', (text) => {
        this.output += text
      })
    }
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
