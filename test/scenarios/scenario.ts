import { LockstepError } from '../../src/core/errors/errors.js'
import type { HsmUserRef } from '../../src/core/model/hsm-user.js'
import { firstLine } from '../../src/core/text/format.js'
import { Secret } from '../../src/core/text/secret.js'
import type { ClusterSettings } from '../../src/family/settings/settings.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import { again } from '../assertions/screens.js'
import { isHook } from '../world/calls.js'
import { ADMIN_PASSWORD, type Layout, US } from '../world/layout.js'
import { MAX_READ_LAG_MS, World } from '../world/world.js'
import { WRONG_ADMIN_PASSWORD } from './admins.js'
import { Checker } from './checker.js'
import {
  type Claims,
  type CommandLine,
  describeCommand,
  runCommand,
  type StartedCommand,
} from './commands.js'
import { Log } from './log.js'
import { Random } from './random.js'
import { randomLayout } from './random-layout.js'

/** No scenario makes this many calls, unless a command never ends. */
const MAX_CALLS = 20_000

/** The longest that a call to AWS or an HSM takes, unless it has a fault. */
const MAX_LATENCY_MS = 1500

/** A hook can take long enough for a lease to need renewing. */
export const MAX_HOOK_MS = 8 * 60_000

/** lockstep asks AWS every two seconds, so an HSM that starts faster than a real one saves time. */
export const PROVISION_MS = 20_000

/** A random world, in which the checker and the log see every call. */
export class Scenario {
  readonly random: Random
  readonly layout: Layout
  readonly world: World
  readonly log: Log
  readonly checker: Checker
  readonly runs: StartedCommand[] = []
  /** The labels of the keys that applications have made. */
  readonly labels: string[] = []

  constructor(seed: number) {
    const random = new Random(seed)
    this.random = random
    this.layout = randomLayout(random)
    this.world = new World(this.layout)
    this.log = new Log(this.world)
    this.checker = new Checker(this.world, this.log, this.hasKeys)

    const { calls, cloud } = this.world
    const readLagMs = random.pick([0, 0, 1000, MAX_READ_LAG_MS])
    const latencyMs = random.pick([50, 300, MAX_LATENCY_MS])
    cloud.secrets.setReadLag(null, readLagMs)
    cloud.provisionMs = random.chance(0.02) ? random.pick([6, 40]) * 60_000 : PROVISION_MS
    const hookMs = random.pick([latencyMs, latencyMs, 20_000, MAX_HOOK_MS])
    calls.latencyMs = (call) => random.upTo(isHook(call) ? hookMs : latencyMs)
    calls.onArrived = (call) => {
      if (this.checker.violation !== null) return
      this.log.arrived(call)
      this.checker.arrived(call, this.runs[call.pid - 1] as StartedCommand)
      if (calls.all.length > MAX_CALLS) this.checker.fail(4, `run ${call.pid} never ends`)
    }
    this.log.say(JSON.stringify({ ...this.layout, readLagMs }))
  }

  /** Starts a command on a host whose clock is up to 5 s off. */
  start(line: CommandLine): StartedCommand {
    const { world, checker, log } = this
    const wrong = { clusterId: null, source: world.sourceOf(WRONG_ADMIN_PASSWORD) }
    const restored = (line.restored ?? []).map((clusterId) => {
      return { clusterId, source: world.sourceOf(ADMIN_PASSWORD) }
    })
    const plans: PlanSummary[] = []
    const process = world.start(
      async (family) => {
        // A job takes none of the flags with which a person decides, and no run gets a second --retry.
        family.io.rerun = (added) =>
          line.command === 'job' || (line.retry && added?.['retry']) ? null : again(added)
        const result = await runCommand(this, family, line, plans).catch((error: Error) => error)
        if (process.state === 'killed') return result
        log.say(`run ${process.pid} ends: ${formatResult(result)}`)
        checker.ended(run, result)
        return result
      },
      {
        skewMs: this.random.pick([-5000, 0, 5000]),
        adminPasswords: line.wrongAdmin ? [wrong] : restored,
      },
    )
    const run: StartedCommand = { ...line, line, process, startedAt: world.time.now(), plans }
    process.onEvent = (event) => checker.reported(event, run)
    this.runs.push(run)
    checker.keys.started(run)
    log.say(`run ${process.pid}: lockstep ${describeCommand(line, log)}`)
    return run
  }

  /** Exception "no-hook": with `alternate`, a secret or a person that names another user than applications have. */
  publishedUsers(region: string = US): readonly HsmUserRef[] {
    const { users, alternate } = this.world.settings
    return alternate ? [this.world.published(region)[0]?.user ?? users[0]] : users
  }

  /** Whether the family's utility can list, copy and share keys. */
  get hasKeys(): boolean {
    return this.layout.utility === 'cloudhsm-cli'
  }

  /** Returns a cold cluster that `--start` would give another HSM, if there is one. */
  findStartable(): ClusterSettings | undefined {
    const { settings, hsms } = this.world
    return settings.members.find(
      ({ role, clusterId }) => role === 'cold' && hsms.in(clusterId).length < 2,
    )
  }

  /** Returns the failover that has lost all other Regions. */
  failoverTo(region: string): CommandLine {
    return {
      command: 'failover',
      skip: this.world.settings.regions.filter((one) => one !== region),
    }
  }

  /** Returns a new password that a person has chosen. */
  inventPassword(): Secret {
    const password = new Secret(`chosen-by-hand-${this.checker.handMade.length}`)
    this.checker.handMade.push(password)
    return password
  }
}

function formatResult(result: Claims | Error): string {
  // A lease's holder has a random name, and a seed must always give the same lines.
  if (result instanceof LockstepError)
    return `${result.code}: ${firstLine(result.message).replace(/(in use) by .*/, '$1')}`
  if (result instanceof Error) return result.message
  return result.error ? `${result.summary}, ${formatResult(result.error)}` : result.summary
}
