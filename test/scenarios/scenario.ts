import { LockstepError } from '../../src/core/errors/errors.js'
import type { HsmUserRef } from '../../src/core/model/hsm-user.js'
import { firstLine } from '../../src/core/text/format.js'
import { Secret } from '../../src/core/text/secret.js'
import type { ClusterSettings } from '../../src/family/settings/settings.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import { again } from '../assertions/screens.js'
import { isHook, JOURNAL } from '../world/calls.js'
import { ADMIN_PASSWORD, type Layout, US } from '../world/layout.js'
import { MAX_READ_LAG_MS, World } from '../world/world.js'
import { WRONG_ADMIN_PASSWORD } from './admin-checker.js'
import { Checker } from './checker.js'
import {
  type Claims,
  type CommandLine,
  describeCommand,
  runCommand,
  type StartedCommand,
} from './commands.js'
import { planEdits, SettingsEditor } from './edits.js'
import { HistoryChecker } from './history-checker.js'
import { Log } from './log.js'
import { PasswordWatcher } from './password-watcher.js'
import { Random } from './random.js'
import { randomLayout } from './random-layout.js'

/** The number of calls in a scenario beyond which a command counts as never ending. */
const MAX_CALLS = 20_000

/** The longest that a call to AWS or an HSM takes, unless it has a fault. */
const MAX_LATENCY_MS = 1500

/** The longest that a hook takes, which is long enough for a lease to need renewing. */
export const MAX_HOOK_MS = 8 * 60_000

/**
 * How long a new HSM usually takes to start. It's faster than a real one to save time, since
 * lockstep asks AWS every two seconds.
 */
export const PROVISION_MS = 20_000

/** What a scenario needs to delete keys. */
interface DeletionPlan {
  readonly isPlanned: boolean
  /** The source of all choices about deletions, so that these don't affect a scenario without any. */
  readonly random: Random
  /** The references of the keys that a person has deleted on purpose. */
  readonly retired: Set<string>
}

/** A random world, in which the checker and the log see every call. */
export class Scenario {
  readonly random: Random
  readonly layout: Layout
  readonly world: World
  readonly log: Log
  readonly checker: Checker
  readonly history: HistoryChecker
  readonly passwords: PasswordWatcher
  readonly editor: SettingsEditor
  readonly deletions: DeletionPlan
  readonly runs: StartedCommand[] = []
  /** The labels of the keys that applications have made. */
  readonly keyLabels: string[] = []

  constructor(seed: number) {
    const random = new Random(seed)
    this.random = random
    const editPlan = planEdits(seed, randomLayout(random))
    this.layout = editPlan.layout
    this.world = new World(this.layout)
    this.log = new Log(this.world)
    this.checker = new Checker(this.world, this.log, this.hasKeys)
    this.editor = new SettingsEditor(this.world, this.log, editPlan)
    this.deletions = planDeletions(seed, this.layout)

    const { calls, cloud } = this.world
    const readLagMs = random.pick([0, 0, 1000, MAX_READ_LAG_MS])
    const latencyMs = random.pick([50, 300, MAX_LATENCY_MS])
    cloud.secrets.setReadLag(null, readLagMs)
    cloud.provisionMs = random.chance(0.02) ? random.pick([6, 40]) * 60_000 : PROVISION_MS
    const hookMs = random.pick([latencyMs, latencyMs, 20_000, MAX_HOOK_MS])
    this.history = new HistoryChecker(this.world, seed, (reason) =>
      this.checker.fail('of the history', reason),
    )
    calls.latencyMs = (call) =>
      call.label === JOURNAL
        ? this.history.random.upTo(latencyMs)
        : random.upTo(isHook(call) ? hookMs : latencyMs)
    this.passwords = new PasswordWatcher(this.world, this.checker.manualPasswords)
    calls.onArrived = (call) => {
      this.passwords.observe()
      if (this.checker.violation !== null) return
      this.log.addCall(call)
      this.checker.onCall(call, this.runs[call.pid - 1] as StartedCommand)
      if (calls.all.length > MAX_CALLS) this.checker.fail(4, `run ${call.pid} never ends`)
    }
    this.log.add(JSON.stringify({ ...this.layout, readLagMs }))
  }

  /** Starts a command on a host whose clock is up to 5 s off. */
  start(line: CommandLine): StartedCommand {
    const { world, checker, editor, log } = this
    const wrong = { clusterId: null, source: world.sourceOf(WRONG_ADMIN_PASSWORD) }
    const restored = (line.restored ?? []).map((clusterId) => {
      return { clusterId, source: world.sourceOf(ADMIN_PASSWORD) }
    })
    const plans: PlanSummary[] = []
    function onPlan(plan: PlanSummary): void {
      plans.push(plan)
      editor.onPlan(line, plan)
    }

    const process = world.start(
      async (family) => {
        // A job takes none of the flags with which a person decides, and no run gets a second
        // --retry.
        family.io.rerun = (added) =>
          line.command === 'job' || (line.retry && added?.['retry'])
            ? { type: 'flag-not-allowed' }
            : again(added)
        const journal = this.history.openJournal(family, line)
        const result = await runCommand(
          this,
          family,
          line,
          (plan) => {
            journal.notePlan(plan)
            onPlan(plan)
          },
          journal.keep,
        ).catch((error: Error) => error)
        if (process.state === 'killed') return result
        log.add(`run ${process.pid} ends: ${formatResult(result)}`)
        checker.onRunEnd(run, result)
        await journal.close(result)
        return result
      },
      {
        skewMs: this.random.pick([-5000, 0, 5000]),
        adminPasswords: line.wrongAdmin ? [wrong] : restored,
      },
    )
    const run: StartedCommand = { ...line, line, process, startedAt: world.time.now(), plans }
    process.onEvent = (event) => checker.onEvent(event, run)
    this.runs.push(run)
    checker.deletions.observe()
    checker.keys.onRunStart(run)
    log.add(`run ${process.pid}: lockstep ${describeCommand(line, log)}`)
    return run
  }

  /**
   * Returns the users as which a Region's applications log in. With `alternate`, that is only the
   * active one.
   * Exception "no-hook": a secret or a person never names another user than applications have.
   */
  publishedUsers(region: string = US): readonly HsmUserRef[] {
    const { world, editor } = this
    const { users, alternate } = world.settings
    if (!alternate) return users
    const credentials = world.published(region)
    // A renamed secret may still be empty.
    if (editor.made.includes('rename-secret'))
      credentials.push(...world.credentialsOf(region, world.state(region)?.lastPublished))
    return [credentials[0]?.user ?? users[0]]
  }

  /** Whether the family's utility can list, copy and share keys. */
  get hasKeys(): boolean {
    return this.layout.utility === 'cloudhsm-cli'
  }

  /** Returns a cold cluster that `--start` would give another HSM, if there is one. */
  findStartableCluster(): ClusterSettings | undefined {
    const { settings, hsms } = this.world
    return settings.members.find(
      ({ role, clusterId }) => role === 'cold' && hsms.in(clusterId).length < 2,
    )
  }

  /** Returns the command line of a failover that names all other Regions as lost. */
  failoverTo(region: string): CommandLine {
    return {
      command: 'failover',
      skip: this.world.settings.regions.filter((name) => name !== region),
    }
  }

  /** Returns a new password that a person has chosen. */
  inventPassword(): Secret {
    const password = new Secret(`chosen-by-hand-${this.checker.manualPasswords.length}`)
    this.checker.manualPasswords.push(password)
    return password
  }
}

/** Chooses whether a seed deletes keys, as half of those with CloudHSM CLI do. */
function planDeletions(seed: number, { utility }: Layout): DeletionPlan {
  const random = new Random(`deletions of ${seed}`)
  return { isPlanned: utility !== 'cmu' && random.chance(0.5), random, retired: new Set() }
}

function formatResult(result: Claims | Error): string {
  // A lease's holder has a random name, and a seed must always give the same lines.
  if (result instanceof LockstepError)
    return `${result.code}: ${firstLine(result.message).replace(/(in use) by .*/, '$1')}`
  if (result instanceof Error) return result.message
  return result.error ? `${result.summary}, ${formatResult(result.error)}` : result.summary
}
