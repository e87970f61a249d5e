import type { Finding } from '../../src/check/findings.js'
import type { FamilyCheck } from '../../src/check/verdict.js'
import { isCheck } from '../world/command.js'
import { type Account, type Hsm, LOCKS_AT } from '../world/fleet.js'
import { PASSWORD_MARK } from '../world/passwords.js'
import type { Call, Process } from '../world/process.js'
import type { World } from '../world/world.js'

/** The calls that change nothing but a count of failed logins. */
const HARMLESS = /^(inventory|open|list|log(in|out)|lock\.|failedLogins\.|store\.(read|find|copy))/

/**
 * Judges checks by the world. The world may change while one runs, so what it says has to be true
 * at some moment of it.
 */
export class Checks {
  /** For each check, what was true at some moment: for example `locked hsm-a1 app`. */
  readonly #facts = new Map<Process, Set<string>>()
  /** The HSMs that existed when each check began. */
  readonly #firstHsms = new Map<Process, readonly Hsm[]>()
  /** `machine password` for each refusal that a check has seen. A write makes a new `Account`. */
  readonly #refusals = new WeakMap<Account, readonly string[]>()

  constructor(
    private readonly world: World,
    private readonly report: (violation: string) => void,
  ) {}

  sent(call: Call): void {
    if (!isCheck(call.process.commandLine)) return
    this.#look(call.process)
    if (!HARMLESS.test(call.name)) this.report(`a check calls ${call.name}`)
    if (call.name === 'login' && !this.world.users.includes(call.user ?? ''))
      this.report(`a check logs in as ${call.user}`)
  }

  tookEffect(call: Call, hsms: readonly Hsm[]): void {
    const { name, process, user = '', password } = call
    if (isCheck(process.commandLine)) this.#look(process)
    if (name !== 'login') return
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
    if (result === null) return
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

  #noteRefusal({ process, user, password }: Call, hsm: Hsm, account: Account): void {
    const refusal = `${process.machine.name} ${password}`
    const earlier = this.#refusals.get(account) ?? []
    if (earlier.includes(refusal) && !process.commandLine.includes('--retry') && this.#remembers())
      this.report(`checks try a password of ${user} twice on ${hsm.id}, which refused it`)
    this.#refusals.set(account, [...earlier, refusal])
  }

  /** Whether every refusal has reached a check, and the check could note it. */
  #remembers(): boolean {
    return [...this.#facts.keys()].every(({ calls }) =>
      calls.every(({ name, fault }) => fault === undefined || !/^(login|failedLogins)/.test(name)),
    )
  }

  #look(process: Process): void {
    const { world } = this
    const facts = this.#facts.get(process) ?? new Set()
    if (!this.#facts.has(process)) this.#firstHsms.set(process, world.hsms)
    this.#facts.set(process, facts)
    for (const hsm of world.hsms) {
      for (const [index, login] of world.loginsIn(hsm.cluster.region).entries()) {
        const account = hsm.accounts.get(login.user)
        const isUsable = hsm.answers && account !== undefined && account.failures < LOCKS_AT
        if (isUsable) facts.add(`usable ${hsm.id} ${index}`)
        if (isUsable && account.password === login.password) facts.add(`works ${hsm.id} ${index}`)
      }
      for (const user of world.users) facts.add(`${stateOf(world, hsm, user)} ${hsm.id} ${user}`)
    }
  }

  #judgeReady(process: Process, { state, regions }: FamilyCheck): void {
    const { world } = this
    const needed = process.commandLine.includes('--no-login') ? 'usable' : 'works'
    const facts = this.#facts.get(process) ?? new Set()
    for (const { region, hsms } of world.clusters) {
      const isReady =
        state === 'ready' || regions.some((row) => row.region === region && row.state === 'ready')
      const failing = hsms
        .filter((hsm) => this.#firstHsms.get(process)?.includes(hsm))
        .find(({ id }) => world.inUse.some((_, index) => !facts.has(`${needed} ${id} ${index}`)))
      if (isReady && failing !== undefined)
        this.report(`a check says ready, and applications can't log in on ${failing.id}`)
      if (isReady && !regions.some((row) => row.region === region && row.hsms?.answered))
        this.report(`a check says ready, and ${region} has no HSM`)
    }
  }

  #isTrue(process: Process, finding: Finding): boolean {
    const hsms = this.world.clusters.find(({ region }) => region === finding.region)?.all ?? []
    const was = (state: string, user: string) =>
      hsms.some(({ id }) => this.#facts.get(process)?.has(`${state} ${id} ${user}`))
    if (finding.code === 'USER_MISSING') return was('missing', finding.user.name)
    if (finding.code === 'USER_LOCKED') return was('locked', finding.user.name)
    if (finding.code !== 'LOGIN_REFUSED') return true

    const user = finding.user.slice(3)
    if (['other', 'missing', 'locked'].some((state) => was(state, user))) return true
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

/** How an HSM would answer a login with the store's current password. */
const stateOf = (world: World, { accounts }: Hsm, user: string) => {
  const account = accounts.get(user)
  if (account === undefined) return 'missing'
  if (account.failures >= LOCKS_AT) return 'locked'
  return account.password === world.stored(user).current ? 'same' : 'other'
}
