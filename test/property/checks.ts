import type { Finding } from '../../src/check/findings.js'
import type { FamilyCheck } from '../../src/check/verdict.js'
import { isCheck, isRecovery } from '../world/command.js'
import { type Account, type Hsm, LOCKS_AT } from '../world/fleet.js'
import { PASSWORD_MARK } from '../world/passwords.js'
import type { Call, Process } from '../world/process.js'
import type { World } from '../world/world.js'
import { hasSlept, isWrite } from './calls.js'
import type { Listings } from './listings.js'

/** The calls that change nothing but a count of failed logins. */
const HARMLESS = /^(inventory|open|list|log(in|out)|lock\.|failedLogins\.|store\.(read|find|copy))/

/** What was true of one HSM, at any moment of a check. */
interface Facts {
  /** The secrets, by index, whose user answers and isn't locked. */
  readonly usable: Set<number>
  /** Of those, the ones whose password in the HSM's Region logs in. */
  readonly works: Set<number>
  /** The users that were in each state. */
  readonly users: Record<ReturnType<typeof stateOf>, Set<string>>
}

const noFacts = (): Facts => ({
  usable: new Set(),
  works: new Set(),
  users: { missing: new Set(), locked: new Set(), same: new Set(), other: new Set() },
})

/**
 * Judges checks by the world. The world may change while one runs, so what it says has to be true
 * at some moment of it.
 */
export class Checks {
  /** For each check, what was true of each HSM at some moment. */
  readonly #facts = new Map<Process, Map<Hsm, Facts>>()
  /** The HSMs that existed when each check began. */
  readonly #firstHsms = new Map<Process, readonly Hsm[]>()
  /** `machine password` for each refusal that a check has seen. A write makes a new `Account`. */
  readonly #refusals = new WeakMap<Account, readonly string[]>()

  constructor(
    private readonly world: World,
    private readonly listings: Listings,
    private readonly report: (violation: string) => void,
  ) {}

  sent(call: Call): void {
    if (isRecovery(call.process.commandLine) && call.name === 'inventory') {
      // Each of its checks begins here.
      this.#facts.delete(call.process)
      this.#look(call.process)
    }
    if (!isCheck(call.process.commandLine)) return
    this.#look(call.process)
    if (!HARMLESS.test(call.name)) this.report(`a check calls ${call.name}`)
    if (call.name === 'login' && !this.world.users.includes(call.user ?? ''))
      this.report(`a check logs in as ${call.user}`)
  }

  tookEffect(call: Call, hsms: readonly Hsm[]): void {
    const { name, process, user = '', password } = call
    if (isCheck(process.commandLine) || (isRecovery(process.commandLine) && hsms.length > 0))
      this.#look(process)
    if (isWrite(call)) this.#forgetRefusals(hsms, user)
    if (name !== 'login') return
    // CloudHSM CLI answers for the cluster, also while the HSM that refused is out of service.
    if (call.result === 'done' && this.world.utility !== 'cmu') this.#forgetRefusals(hsms, user)
    for (const hsm of hsms) {
      const account = hsm.accounts.get(user)
      if (account === undefined) continue
      // lockstep remembers only the last refusal.
      if (!isCheck(process.commandLine) || call.result === 'done') this.#refusals.delete(account)
      else if (account.password !== password) this.#noteRefusal(call, hsm, account)
    }
  }

  /** Call it when a check has ended. */
  judge(process: Process): void {
    const result = process.check
    if (process.resources.size > 0) this.report('a check leaves a session or a lock open')
    if (result !== null) this.judgeResult(process, result)
  }

  /** Call it when a process has the result of a check. */
  judgeResult(process: Process, result: FamilyCheck): void {
    this.#look(process)
    if (JSON.stringify(result).includes(PASSWORD_MARK)) this.report('a check shows a password')
    if (result.state !== 'ready' && result.findings.length === 0)
      this.report(`a check says ${result.state}, and not why`)
    this.#judgeReady(process, result)
    for (const finding of result.findings) {
      if (!this.#isTrue(process, finding))
        this.report(`a check says ${finding.code} of ${finding.region}, which is false`)
    }
  }

  /** A refusal counts until lockstep has set a password on that cluster, if only on some HSMs. */
  #forgetRefusals(hsms: readonly Hsm[], user: string): void {
    for (const { accounts } of hsms[0]?.cluster.all ?? []) {
      const account = accounts.get(user)
      if (account !== undefined) this.#refusals.delete(account)
    }
  }

  #noteRefusal({ process, user, password }: Call, hsm: Hsm, account: Account): void {
    const refusal = `${process.machine.name} ${password}`
    const earlier = this.#refusals.get(account) ?? []
    if (earlier.includes(refusal) && !process.commandLine.includes('--retry') && this.#remembers())
      this.report(`checks try a password of ${user} twice on ${hsm.id}, which refused it`)
    this.#refusals.set(account, [...earlier, refusal])
  }

  /** Whether every refusal has reached a check, and the check could note it. */
  #remembers(): boolean {
    // Only the log has a call that a kill has prevented.
    return !this.world.log.some(
      (call) =>
        'process' in call &&
        isCheck(call.process.commandLine) &&
        (call.fault !== undefined || call.isCutOff || wasStopped(call.process)) &&
        /^(login|failedLogins)/.test(call.name),
    )
  }

  #look(process: Process): void {
    const { world } = this
    const all = this.#facts.get(process) ?? new Map<Hsm, Facts>()
    if (!this.#facts.has(process)) this.#firstHsms.set(process, world.hsms)
    this.#facts.set(process, all)
    const passwords = world.users.map((user) => ({ user, current: world.stored(user).current }))
    for (const { region, hsms } of world.clusters) {
      const logins = world.loginsIn(region)
      for (const hsm of hsms) {
        const facts = all.get(hsm) ?? noFacts()
        all.set(hsm, facts)
        noteLogins(facts, hsm, logins)
        for (const { user, current } of passwords)
          facts.users[stateOf(hsm.accounts.get(user), current)].add(user)
      }
    }
  }

  #judgeReady(process: Process, { state, regions }: FamilyCheck): void {
    const { world } = this
    const needed = process.commandLine.includes('--no-login') ? 'usable' : 'works'
    const facts = this.#facts.get(process)
    for (const cluster of world.clusters) {
      const { region, hsms } = cluster
      const saysCold = regions.some((row) => row.region === region && row.state === 'cold')
      if (saysCold && this.listings.sawCold(process, cluster)) continue
      if (saysCold) this.report(`a check says cold, and ${region} isn't`)
      const isReady =
        state === 'ready' || regions.some((row) => row.region === region && row.state === 'ready')
      const failing = hsms
        .filter((hsm) => this.#firstHsms.get(process)?.includes(hsm))
        .find((hsm) => world.inUse.some((_, index) => !facts?.get(hsm)?.[needed].has(index)))
      if (isReady && failing !== undefined)
        this.report(`a check says ready, and applications can't log in on ${failing.id}`)
      if (isReady && !regions.some((row) => row.region === region && row.hsms?.answered))
        this.report(`a check says ready, and ${region} has no HSM`)
    }
  }

  #isTrue(process: Process, finding: Finding): boolean {
    const hsms = this.world.clusters.find(({ region }) => region === finding.region)?.all ?? []
    const was = (state: keyof Facts['users'], user: string) =>
      hsms.some((hsm) => this.#facts.get(process)?.get(hsm)?.users[state].has(user))
    if (finding.code === 'USER_MISSING') return was('missing', finding.user.name)
    if (finding.code === 'USER_LOCKED') return was('locked', finding.user.name)
    if (finding.code !== 'LOGIN_REFUSED') return true

    const user = finding.user.slice(3)
    if (was('other', user) || was('missing', user) || was('locked', user)) return true
    // A login that fails in unknown words counts as refused, and a person may have mended what an
    // earlier one found.
    const logins = this.world.processes
      .filter(({ machine }) => machine === process.machine)
      .flatMap((other) => other.callsOf(`login ${user} ${finding.where.clusterId}`))
    return logins.some(
      ({ fault, result }) =>
        fault === 'busy' || (finding.at !== null && result === 'login-refused'),
    )
  }
}

/** It may have been between a login and its note, or between its memory and a login. */
const wasStopped = (process: Process): boolean => process.state === 'killed' || hasSlept(process)

const noteLogins = (facts: Facts, hsm: Hsm, logins: ReturnType<World['loginsIn']>): void => {
  for (const [index, { user, password }] of logins.entries()) {
    const account = hsm.accounts.get(user)
    if (!hsm.answers || account === undefined || account.failures >= LOCKS_AT) continue
    facts.usable.add(index)
    if (account.password === password) facts.works.add(index)
  }
}

/** How an HSM would answer a login with the store's current password. */
const stateOf = (account: Account | undefined, current: string | null) => {
  if (account === undefined) return 'missing'
  if (account.failures >= LOCKS_AT) return 'locked'
  return account.password === current ? 'same' : 'other'
}
