// Random scenarios for the `users` commands. The HSMs begin out of sync, and a person follows each
// printed step blindly. No step may come twice with the same result, and nobody may get locked.

import { parseUser } from '../../src/cli/users-command.js'
import { catchExpected, hasCode, LockstepError } from '../../src/core/errors/errors.js'
import type { Io } from '../../src/core/io/io.js'
import { type FlagValues, formatCommand, LockstepCommand } from '../../src/core/steps/command.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import type { Step } from '../../src/core/steps/step.js'
import { Secret } from '../../src/core/text/secret.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { PROMPT_SOURCE } from '../../src/family/settings/password-source.js'
import { openClones } from '../../src/users/clones.js'
import { listUsers } from '../../src/users/list-users.js'
import { setPassword } from '../../src/users/set-password.js'
import { syncUser } from '../../src/users/sync-user.js'
import { verifyUser } from '../../src/users/verify-user.js'
import {
  ADMIN,
  ADMIN_PASSWORD,
  AP,
  EU,
  FIRST_HSM,
  FIRST_PASSWORD,
  SECOND_ADMIN,
  US,
  USER,
} from '../world/layout.js'
import { World } from '../world/world.js'
import { Random } from './random.js'
import type { Violation } from './violation.js'

/** The user that the commands work on, which belongs to no family. */
const BATCH_USER = { type: 'CU', name: 'app_batch' } as const
const OTHER_PASSWORD = new Secret('another-password')
const SECOND_ADMINS_PASSWORD = new Secret('password-of-second')

/** What a command has shown. */
interface Screen {
  readonly summary: string
  readonly steps: readonly (Step | null)[]
  readonly error?: LockstepError | null
}

/** Plays one scenario, and returns its log with the first promise that it has broken, if any. */
export async function playUsersScenario(
  seed: number,
): Promise<{ violation: Violation | null; lines: string[] }> {
  const person = new Person(new Random(seed))
  await person.work()
  return { violation: person.violation, lines: person.lines }
}

/** Makes up HSMs whose users and admins are missing, locked, logged in, or have other passwords. */
function randomWorld(random: Random): World {
  const utility = random.pick(['cmu', 'cloudhsm-cli'])
  const world = new World({
    utility,
    clusters: random
      .pick([[US], [US, EU], [US, EU], [US, EU, AP]])
      .map((region) => ({ region, hsms: random.upTo(2), certificate: 'absent' })),
    users: [USER, BATCH_USER.name],
    secondAdmin: 'existing',
    settings: {
      users: [{ type: 'CU', name: USER }],
      secondAdmin: undefined,
      adminState: undefined,
    },
    // A `syncUser` that never overwrites is left out: the selftest then calls `users sync` not
    // safe.
    switches: {
      syncUserMatches: random.pick(['id', 'name']),
      syncUserOntoLoggedIn: random.pick(['deny', 'allow']),
      syncResetsFailures: random.chance(0.5),
      loginResetsFailures: random.chance(0.7),
      cliWrongPasswordCounts: random.pick(['every-hsm', 'one-hsm']),
      cliPartialFailure: random.pick(['one-refusal', 'count']),
    },
  })
  // CloudHSM CLI hides the count, so nothing could protect a user who is close to a lock.
  const mostFailures = utility === 'cmu' ? 4 : 1
  for (const name of [BATCH_USER.name, USER, ADMIN, SECOND_ADMIN])
    addDrift(world, random, name, mostFailures)
  for (const { hsmId } of world.hsms.all) {
    const password = random.pick([FIRST_PASSWORD, OTHER_PASSWORD])
    if (random.chance(0.4)) world.applications.startStray(hsmId, [{ user: BATCH_USER, password }])
  }
  return world
}

/** Gives a user another password, failed logins or a lock on some HSMs, or deletes it there. */
function addDrift(world: World, random: Random, name: string, mostFailures: number): void {
  const drift = random.pick(name === BATCH_USER.name ? [0.1, 0.25] : [0, 0, 0.1, 0.3])
  for (const { hsm, hsmId } of world.hsms.all) {
    const user = hsm.findByName(name)
    if (random.chance(drift)) world.hsms.setPassword(name, OTHER_PASSWORD, hsmId)
    if (user && random.chance(drift)) hsm.setFailures(user, random.upTo(mostFailures))
    if (random.chance(drift / 2)) world.hsms.lock(name, hsmId)
    if (random.chance(drift / 2)) world.hsms.deleteUser(name, hsmId)
  }
}

/** A person who knows one password for each user, and does exactly what the screen says. */
class Person {
  violation: Violation | null = null
  readonly lines: string[] = []
  readonly #world: World
  readonly #hasFamily: boolean
  /** What this person takes for the password of `BATCH`. */
  readonly #password: Secret
  /** Each printed command that was followed, with its result. */
  readonly #followed = new Set<string>()

  constructor(private readonly random: Random) {
    this.#world = randomWorld(random)
    this.#hasFamily = random.chance(0.5)
    this.#password = random.pick([FIRST_PASSWORD, FIRST_PASSWORD, OTHER_PASSWORD])
    this.lines.push(
      this.#hasFamily ? 'With a family:' : 'Without a family:',
      ...this.#describeHsms(),
    )
  }

  /** Begins with any command, and ends by verifying the password, unless a step leads nowhere. */
  async work(): Promise<void> {
    const user = BATCH_USER.name
    const verify = new LockstepCommand('users verify', { user })
    const list = new LockstepCommand('users list')
    // With CMU, a sync that would overwrite a password usually needs one HSM as its source.
    const isCmu = this.#world.hsms.fleet.clusters[0]?.hsmType === 'hsm1.medium'
    const from = isCmu ? this.random.pick([US, FIRST_HSM]) : US
    const first = this.random.pick([
      list,
      list,
      new LockstepCommand('users set-password', { user }),
      new LockstepCommand('users sync', { user, from }),
      verify,
    ])
    if (!(await this.#runAndFollow(first, false))) return
    if (this.random.chance(0.5) && !(await this.#runAndFollow(list, false))) return
    // Each round of steps cures at least one HSM.
    for (const _ of this.#world.hsms.all) {
      if (this.#world.hsms.accept(user, this.#password)) return
      if (!(await this.#runAndFollow(verify, false))) return
    }
    if (!this.#world.hsms.accept(user, this.#password))
      this.#fail(10, `the steps have ended, but an HSM refuses ${user}`)
  }

  /** Runs a command, and then each next step. Returns false at one that this person can't take. */
  async #runAndFollow(command: LockstepCommand, isPrinted: boolean): Promise<boolean> {
    const text = formatCommand(command, NO_GLOBAL_FLAGS)
    const { summary, steps, error } = await this.#runAndWatch(command)
    const result = `${text}\n  ${summary}`
    this.lines.push(result, ...steps.flatMap((step) => (step ? `  > ${step.instruction}` : [])))
    if (isPrinted && this.#followed.has(result)) this.#fail(10, `"${text}" has led in a circle`)
    if (isPrinted) this.#followed.add(result)
    if (this.violation || (error && steps.every((step) => step === null))) return false

    if (error?.code === 'USER_LOGGED_IN' || error?.code === 'WRITE_FAILED')
      this.#world.applications.stopStrays()
    // A list has several steps, and each may be the one that a person takes first.
    const step = steps.length > 0 ? this.random.pick(steps) : null
    if (step === null) return true
    const { alternative } = step
    const next =
      alternative?.command && this.random.chance(0.4) ? alternative.command : step.command
    if (!(next instanceof LockstepCommand)) return false
    // A family's own steps are followed by the other scenarios.
    return !next.name.startsWith('users') || this.#runAndFollow(next, true)
  }

  /** Runs a command, and asks the HSMs what it has done. */
  async #runAndWatch(command: LockstepCommand): Promise<Screen> {
    const before = this.#snapshotUsers()
    const outcome = await catchExpected(this.#world.run((family) => this.#run(family, command)))
    // With `--to`, one login tries the password elsewhere. If that fails, the command must stop to
    // ask.
    const allowed = Number(Boolean(command.flags['to']) && hasCode(outcome, 'APPROVAL_NEEDED'))
    for (const [place, user] of this.#snapshotUsers()) {
      const old = before.get(place)
      if (old?.locked === false && user.locked) this.#fail(5, `${place} has become locked`)
      const isManaged = this.#hasFamily && user.name === USER
      if (isManaged && old?.password !== user.password) this.#fail(6, `${place} has changed`)
      const isWritten =
        ['users set-password', 'users unlock'].includes(command.name) &&
        command.flags['user'] === user.name
      const wasLocked = [...before.values()].some(
        ({ name, locked }) => name === user.name && locked,
      )
      if (isWritten && !wasLocked && old && user.failures > old.failures + allowed)
        this.#fail(5, `a password that wasn't written has cost ${place} a failed login`)
    }
    if (!(outcome instanceof LockstepError)) return outcome
    return { summary: outcome.text.headline, steps: [outcome.remedy], error: outcome }
  }

  async #run(family: FamilyContext, command: LockstepCommand): Promise<Screen> {
    Object.assign(family.io, this.#terminal(command))
    const opened = await openClones(family)
    const clones = this.#hasFamily ? opened : { ...opened, family: null, families: [] }
    if (command.name === 'users list') {
      const { differing, steps } = await listUsers(clones)
      return { summary: `differing: ${differing}`, steps: steps.flatMap((entry) => entry.steps) }
    }
    const { flags } = command
    const user = parseUser(String(flags['user']))
    if (command.name === 'users verify') {
      const { logins, errors, next } = await verifyUser(clones, { user, password: PROMPT_SOURCE })
      return {
        summary: logins.map(({ outcome }) => outcome).join(),
        steps: [next],
        error: errors[0] ?? null,
      }
    }
    const request = {
      user,
      to: flags['to'] as string[] | undefined,
      admin: flags['admin'] ? ({ type: 'CO', name: String(flags['admin']) } as const) : undefined,
      adminPasswords: flags['admin-password']
        ? [{ clusterId: null, source: PROMPT_SOURCE }]
        : undefined,
      confirm: async () => true,
    }
    const { sent, error, next } =
      command.name === 'users sync'
        ? await syncUser(clones, { ...request, from: String(flags['from']) })
        : await setPassword(clones, {
            ...request,
            password: PROMPT_SOURCE,
            unlocks: command.name === 'users unlock',
          })
    return {
      summary: `${JSON.stringify(sent)} ${error?.text.headline ?? 'done'}`,
      steps: [next],
      error,
    }
  }

  /** Types the password that a prompt asks for, and takes the default of every other question. */
  #terminal({ name, flags }: LockstepCommand): Partial<Io> {
    return {
      askSecret: async (question) => {
        if (question.includes(BATCH_USER.name)) return this.#password
        if (question.includes(USER)) return FIRST_PASSWORD
        return question.includes(SECOND_ADMIN) ? SECOND_ADMINS_PASSWORD : ADMIN_PASSWORD
      },
      askYesNo: async () => false,
      rerun: (added: FlagValues = {}) =>
        added['retry']
          ? { type: 'flag-not-allowed' }
          : { type: 'command', command: new LockstepCommand(name, { ...flags, ...added }) },
    }
  }

  /** Returns a copy of each user of each HSM, by a text such as `admin on hsm-aaaaaaaaaaa`. */
  #snapshotUsers() {
    return new Map(
      this.#world.hsms.all.flatMap(({ hsm, hsmId }) =>
        hsm.users.map((user) => [`${user.name} on ${hsmId}`, { ...user }] as const),
      ),
    )
  }

  #describeHsms(): string[] {
    return this.#world.hsms.all.map(({ hsm, hsmId }) => {
      const users = hsm.users.map(({ name, failures }) => {
        const isOther = hsm.matches(hsm.findByName(name) ?? BATCH_USER, OTHER_PASSWORD.reveal())
        return `${name} (${failures} failed${isOther ? ', other password' : ''})`
      })
      return `  ${hsmId}: ${users.join(', ')}`
    })
  }

  #fail(promise: Violation['promise'], reason: string): void {
    this.violation ??= { promise, reason }
  }
}
