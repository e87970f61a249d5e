import { advise, errorOf } from '../../src/cli/advice/advise.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import { isRecovery } from '../world/command.js'
import { ADMINS, type Cluster, type Hsm, LOCKS_AT } from '../world/fleet.js'
import { nameOf } from '../world/passwords.js'
import type { Call, Process } from '../world/process.js'
import type { Observer, World } from '../world/world.js'
import { judgeEndWhileLost, judgeWhileLost } from './lost-regions.js'
import { errorOfRecovery } from './operator.js'

/** The passwords that the admins' store has for a cluster, the current one first. */
export const storedFor = ({ adminStore }: World, admin: string, clusterId?: string): string[] => {
  const { current, pending, state } = adminStore?.document.get(`CO:${admin}` as UserKey) ?? {}
  const kept = state?.kept?.find((row) => row.clusterId === clusterId)?.passwords ?? []
  return [current?.password, pending?.password, ...kept].flatMap((one) => (one ? nameOf(one) : []))
}

/** Watches every call of a world with two admins. */
export class AdminJudge implements Observer {
  readonly violations = new Set<string>()

  constructor(private readonly world: World) {
    world.observer = this
  }

  report(violation: string | null): void {
    if (violation !== null) this.violations.add(violation)
  }

  sent(call: Call): void {
    this.report(judgeWhileLost(call))
  }

  waits(): void {}

  tookEffect(call: Call, hsms: readonly Hsm[]): void {
    const { name, user = '', result, process } = call
    if (name.endsWith('-change') && process.commandLine.startsWith('admin'))
      this.violations.add('a rotation of the admins ran a hook')
    if (name === 'login' && ADMINS.includes(user) && result === 'login-refused') {
      if (!mayFail(call)) this.violations.add(`a failed login was spent on ${user}`)
      if (hsms.some(({ accounts }) => (accounts.get(user)?.failures ?? 0) >= LOCKS_AT))
        this.violations.add(`${user} was locked`)
    }
    for (const { id, hsms: all } of this.world.clusters) {
      if (all.length > 0 && !ADMINS.some((admin) => this.#canLogIn(admin, id, all)))
        this.violations.add(`${id} has no admin whose password is known`)
    }
  }

  #canLogIn(admin: string, clusterId: string, hsms: readonly Hsm[]): boolean {
    const stored = storedFor(this.world, admin, clusterId)
    const known = stored.length > 0 ? stored : [this.world.adminPassword]
    return known.some((one) => hsms.every(({ accounts }) => accounts.get(admin)?.password === one))
  }

  /** Without further faults, a failover must make all other running Regions work. */
  async failOver(lost: Cluster): Promise<void> {
    const { world } = this
    world.clearFaults()
    for (const process of world.processes) await process.wake().stopped()
    for (const cluster of world.clusters) if (cluster !== lost) cluster.recover()
    await this.#follow(`failover --lost ${lost.region}`)
    const { check } = world.processes.at(-1)?.recovery ?? {}
    for (const { region, isCold, hsms } of world.clusters) {
      if (isCold || world.lost.includes(region)) continue
      const isReady = check?.regions.some((row) => row.region === region && row.state === 'ready')
      if (!isReady || hsms.some((hsm) => hsm.account().password !== world.stored().current))
        this.report(`${region} isn't ready after the failover`)
    }
  }

  /** Once the faults are over, the advice must lead to two admins that work everywhere. */
  async recover(): Promise<void> {
    const { world } = this
    world.clearFaults()
    for (const process of world.processes) await process.wake().stopped()
    for (const cluster of world.clusters) cluster.recover()
    // A record that arrives late would open a rotation after the last command.
    const puts = world.processes.flatMap((process) => process.callsOf('store.put'))
    if (puts.some(({ fault }) => fault?.endsWith('late'))) await world.time.pass(600_000)
    if (world.lost.length > 0) await this.#follow('failback')
    if (world.record !== null) await this.#follow('resume')
    await this.#follow('admin')
    for (const cluster of world.clusters) if (cluster.isCold) cluster.start()
    await this.#follow('repair')
    await world.time.pass(600_000)
    for (const admin of ADMINS) {
      const [current] = storedFor(world, admin)
      if (world.hsms.some(({ accounts }) => accounts.get(admin)?.password !== current))
        this.violations.add(`an HSM lacks the current password of ${admin}`)
    }
    const findings = (await world.A.run('check --admin-login')).check?.findings ?? []
    for (const finding of findings.filter(({ code }) => code === 'PROBLEM'))
      this.violations.add(`the last check found ${JSON.stringify(finding)}`)
  }

  /** Runs a command, and what its advice names first, until it has succeeded. */
  async #follow(goal: string): Promise<void> {
    let command = goal
    for (let runs = 0; runs < 6; runs++) {
      const process = await this.world.B.run(command)
      this.world.note(`${process.outcome} ${process.codes}`)
      this.report(judgeEndWhileLost(process))
      const next = adviceOf(process)
      if (next === null && command.startsWith(goal)) return
      command = next ?? goal
    }
    this.violations.add(`${goal} is stuck`)
  }
}

/**
 * Only the run that changes an admin may have to ask whether a write has arrived. And without a
 * lock table, a process that has slept may not know of another host's rotation.
 */
const mayFail = ({ process, user, fault }: Call): boolean => {
  // It may have been right when it was sent.
  if (fault === 'late' || fault === 'kill-late' || fault === 'given-up') return true
  const run = process.events.findLast(({ event }) => event.type === 'run')?.event
  if (run?.type === 'run' && run.record.users.includes(`CO:${user}` as UserKey)) return true
  return process.world.processes.some(({ calls }) => calls.some(({ fault }) => fault === 'sleep'))
}

/** The first command that a process has advised, as the world takes it. Null if it's done. */
export const adviceOf = (process: Process): string | null => {
  const [verb = ''] = process.commandLine.split(' ')
  const command = verb === 'repair' ? verb : `rotate ${verb}`
  const line = { command, family: 'payments', flags: [], flagsOf: () => FLAGS }
  const { refusal } = process
  if (['completed', 'rolled-back'].includes(process.outcome)) return null
  const ofRun = () => (refusal ? errorOf(refusal.problem, line) : advise(process.summary, line))
  const report = isRecovery(verb) ? errorOfRecovery(process) : ofRun()
  // No story has a restored cluster, but a busy HSM can sound as if it rejects the admin.
  const commands = report?.next.flatMap(({ command }) => command ?? [])
  const advised = commands?.find((one) => !one.includes('file:admin-password')) ?? 'nothing'
  return advised.replace(/^lockstep (rotate |dr )?| payments/g, '')
}

const FLAGS = { retry: {}, 'lockout-limit': {} } as never
