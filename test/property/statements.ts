import { exitCodeOfRotation } from '../../src/cli/advice/exit-code.js'
import { LockstepError } from '../../src/common/errors.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { HsmUserRow, Summary } from '../../src/rotation/history/summary.js'
import { entryParser } from '../../src/rotation/journal/entry-parser.js'
import { findClusterPassword } from '../../src/rotation/passwords/cluster-passwords.js'
import { readBehind } from '../../src/rotation/record/behind.js'
import { isRecovery } from '../world/command.js'
import type { Hsm } from '../world/fleet.js'
import type { Machine } from '../world/machine.js'
import { nameOf, PASSWORD_MARK } from '../world/passwords.js'
import { type Call, fails, MOVES_LABEL, type Process, STORE_WRITES } from '../world/process.js'
import type { World } from '../world/world.js'
import { hasOnlyRead, hasSlept, isLate, isWrite } from './calls.js'
import { CLAIMED } from './changes.js'
import { directionOf, type Rotation } from './rotations.js'
import { has, type Witness } from './witness.js'

/**
 * The write of the record got no response, and the next read failed. The next command finds the
 * record.
 */
const hasUnconfirmedRecord = (start: Process): boolean =>
  start.callsOf('store.put').some(fails) && start.callsOf('store.read').some(fails)

/** The last rotation of a host may be a start that has its locks, but no record yet. */
const requireRunningStart = ({ machine, summary, commandLine }: Process): void => {
  if (summary.outcome === 'running' && machine.lockHolder?.rotationId === summary.rotationId) return
  throw new Error(`${commandLine} says ${summary.outcome} of a rotation that never began`)
}

/** Only a late command with another password can do harm, and `syncUser` hides which it has. */
const waitInVain = ({ world, events }: Process, { hasTurned }: Rotation): string | null => {
  const waits = events.some(({ event }) => event.type === 'wait' && event.reason === 'confirmation')
  return waits && !hasTurned && world.utility !== 'cmu' ? 'a run waits in vain' : null
}

/** What a run reads after it has written its ending doesn't change its result. */
const lastReadOf = ({ calls, summary }: Process): Call | undefined => {
  const ofStore = calls.filter(({ name, result }) => name.startsWith('store.') && result)
  const ending =
    summary.endedAt === null ? undefined : ofStore.findLast(({ name }) => name === 'store.state')
  return ending ?? ofStore.at(-1)
}

/** Compares the output of commands and of `status` with what the witness has seen. */
export class Statements {
  /** What each command reported about a rollback since the store last changed. */
  #promises: {
    readonly command: string
    readonly rotationId: string
    readonly possible: boolean | null
    readonly version: number
  }[] = []

  constructor(
    private readonly witness: Witness,
    /** Also searches for passwords, and parses the journals. Both are too slow for every story. */
    private readonly isThorough = true,
  ) {}

  /** Call it when a process has stopped, before time passes. */
  async check(process: Process): Promise<void> {
    const { world } = this.witness
    if (process.notDue?.problem === null) this.witness.jobs.judgeIdle(process)
    if (isRecovery(process.commandLine)) this.#checkRecovery(process)
    else if (process.state === 'ended' && !hasOnlyRead(process)) this.#checkCommand(process)
    if (world.record === null) await this.#checkBehind()
    if (this.isThorough) await this.#checkJournals(process.machine)
    const owner = this.witness.rotation?.record.owner
    if (owner === undefined) return
    // No journal has a rollback after the end until that has its lock.
    const isOnlyReopened =
      this.witness.rotation?.switchesBack && world.record?.held?.checkpoint === null
    for (const machine of [world.A, world.B]) {
      await this.#checkStatus(machine, true)
      // Without the store, a machine can't know what the other one has done.
      if (machine.name === owner.host && !isOnlyReopened) await this.#checkStatus(machine, false)
    }
  }

  /**
   * Between rotations, a cluster with another password is behind, and `store get --cluster` gives
   * that password.
   */
  async #checkBehind(): Promise<void> {
    const { world } = this.witness
    const differing = this.witness
      .knownPasswords()
      .filter(({ user }) => world.inUse.includes(user))
      .filter(({ user, password }) => password !== world.stored(user).current)
    if (differing.length === 0) return
    const behind = await readBehind(world.store, {
      users: world.userKeys,
      alternate: world.alternates,
      clusterIds: world.clusters.map(({ id }) => id),
    })
    for (const { hsm, user, password } of differing) {
      const request = {
        secret: world.secretOf(user),
        wanted: `CU:${user}` as UserKey,
        clusterId: hsm.cluster.id,
      }
      if (
        !behind.some((row) => row.clusterId === request.clusterId && row.user === request.wanted)
      ) {
        return this.witness.report(`${hsm.id} has another password of ${user}, and isn't behind`)
      }
      const candidate =
        world
          .kept(hsm.cluster.id, user)
          .filter((kept) => kept !== null)
          .indexOf(password) + 1
      const found =
        candidate > 0 && (await findClusterPassword(world.store, { ...request, candidate }))
      if (!found || nameOf(found.password) !== password)
        this.witness.report(`store get doesn't give the password of ${hsm.id}`)
    }
  }

  async #checkJournals({ journals }: Machine): Promise<void> {
    for (const rotationId of await journals.list()) {
      const parse = entryParser(rotationId)
      await journals.read(rotationId, (entry) => {
        const line = JSON.stringify(entry)
        if (parse(JSON.parse(line)) === null)
          this.witness.report(`a journal can't be read back: ${line}`)
      })
    }
  }

  #checkRecovery(process: Process): void {
    const { witness } = this
    const { state, resources, recovery, refusal, calls } = process
    if (state !== 'ended') return
    if (resources.size > 0) witness.report('a recovery leaves a session, a journal or a lock open')
    if (refusal !== null && calls.some((call) => isWrite(call) || STORE_WRITES.includes(call.name)))
      witness.report('a recovery is refused, but has begun')
    if (this.isThorough && JSON.stringify(recovery).includes(PASSWORD_MARK))
      witness.report('a recovery shows a password')
    if (recovery?.check) witness.checks.judgeResult(process, recovery.check)
  }

  #checkCommand(process: Process): void {
    const { witness } = this
    const { summary, calls } = process
    const command = process.commandLine.split(' ')[0] ?? ''
    if (process.resources.size > 0)
      witness.report(`${command} leaves a session, a journal or a lock open`)
    if (
      this.isThorough &&
      JSON.stringify([summary, process.events, witness.world.record]).includes(PASSWORD_MARK)
    ) {
      witness.report(`${command} shows a password`)
    }
    const rotation = witness.rotations.get(summary.rotationId)
    if (summary.outcome === 'refused' || summary.outcome === 'planned') {
      const hasBegun =
        calls.some(isWrite) || (rotation !== undefined && !hasUnconfirmedRecord(process))
      if (hasBegun) witness.report(`${command} says ${summary.outcome}, but has begun`)
      return
    }
    if (rotation === undefined) {
      requireRunningStart(process)
      return
    }
    witness.report(waitInVain(process, rotation))
    // A process that slept reports the store as it last read it.
    const lastRead = lastReadOf(process)?.index
    const isStale = witness.world.processes.some(
      (other) =>
        other !== process &&
        (other.calls.at(-1)?.index ?? 0) >
          (lastRead ?? calls[0]?.index ?? Number.POSITIVE_INFINITY),
    )
    if (isStale || rotation !== witness.rotation) return
    if (command === 'rollback') this.#checkRollback(process)
    this.#checkSummary(command, summary, rotation, true)
  }

  async #checkStatus(machine: Machine, store: boolean): Promise<void> {
    const rotation = this.witness.rotation as Rotation
    const command = store ? 'status' : 'status without the store'
    const summary = await machine.status({ store }).catch((error) => {
      if (!(error instanceof LockstepError && error.problem.code === 'NO_ROTATION')) throw error
      if (store) this.witness.report(`status on ${machine.name} finds no rotation`)
      return null
    })
    if (summary === null) return
    const isOpen = summary.outcome === 'running' || summary.outcome === 'paused'
    if (store && isOpen && this.witness.world.record === null)
      this.witness.report(`${command} says open, after the end`)
    if (
      summary.problems.some(({ code }) => code === 'JOURNAL_MODIFIED' || code === 'RECORD_MISSING')
    ) {
      this.witness.report(`${command} raises a false alarm`)
    }
    this.#checkSummary(command, summary, rotation, store)
  }

  /** @param knowsStore whether the command could read the current store */
  #checkSummary(command: string, summary: Summary, rotation: Rotation, knowsStore: boolean): void {
    const { witness } = this
    const { world } = witness
    const { outcome } = summary
    const start = world.processes.find(({ pid }) => pid === rotation.starter) as Process
    if (
      outcome === 'planned' ||
      (outcome === 'refused' && (knowsStore || !hasUnconfirmedRecord(start)))
    ) {
      witness.report(`${command} says ${outcome} of a rotation that began`)
    }
    if (outcome === 'completed' || outcome === 'rolled-back')
      this.#checkEnd(command, summary, rotation)
    for (const row of summary.hsmUsers) {
      const isExcused = (hsm: Hsm) =>
        summary.unconfirmed !== null && row.verifiedAt !== null && hasOtherWriter(world, hsm, row)
      const wrong = row.hsmIds
        .map((hsmId) => world.hsm(hsmId))
        .find((hsm) => !this.#isTrue(row, hsm, rotation) && !isExcused(hsm))?.id
      if (wrong !== undefined)
        witness.report(`${command} says ${row.state} of ${wrong}, which is false`)
    }
    if (knowsStore && summary.rollback.reason !== 'ended') {
      this.#promises.push({
        command,
        rotationId: summary.rotationId,
        possible: summary.rollback.possible,
        version: world.storeVersion,
      })
    }
  }

  /** The witness has checked the HSMs when the rotation ended, so this checks only the claim. */
  #checkEnd(command: string, summary: Summary, rotation: Rotation): void {
    const { witness } = this
    const { world } = witness
    const hasEnded = rotation.decided !== null || world.record === null || rotation.hook !== null
    const actual = directionOf(rotation) === 'back' ? 'rolled-back' : 'completed'
    if (!hasEnded || summary.outcome !== actual)
      witness.report(`${command} says ${summary.outcome}, which is false`)
    const isClean = world.record === null && !witness.hasSkips(rotation)
    if (exitCodeOfRotation(summary) === 0 && !isClean)
      witness.report(`${command} exits with 0, but there are issues`)
  }

  #isTrue(row: HsmUserRow, hsm: Hsm, rotation: Rotation): boolean {
    const user = row.user.slice(3)
    const account = hsm.accounts.get(user)
    const { world } = this.witness
    if (row.state === 'unknown' || hsm.state === 'DELETED') return true
    if (row.state === 'unchanged') return account?.setBy !== rotation.record.rotationId
    // CloudHSM CLI shows only that the user is missing on some HSM. An admin may have created it
    // since.
    if (row.state === 'missing') {
      const hsms = world.utility === 'cmu' ? [hsm] : hsm.cluster.all
      return hsms.some(({ accounts }) => (accounts.get(user)?.password ?? 'by-hand') === 'by-hand')
    }
    // If only some clusters accept another tool's password, that is the old one there.
    const passwords = [rotation[row.state].get(user)]
    if (row.state === 'old' && world.alternates) passwords.push(CLAIMED)
    return world.processes.some((process) => passwords.some((one) => has(process, hsm, user, one)))
  }

  /** `rollback.possible` has to be what the next rollback finds. */
  #checkRollback(process: Process): void {
    const { outcome, codes, storeVersion, world, calls } = process
    // A run that woke during the rollback may have promoted the password first.
    const isRace = (call: Call) =>
      MOVES_LABEL.includes(call.name) && call.index > (calls[0]?.index ?? 0)
    if (world.processes.some((other) => other !== process && other.calls.some(isRace))) return
    const isRefused = codes.includes('CANNOT_ROLL_BACK') || codes.includes('ROLLBACK_TOO_LATE')
    const falsePromise = this.#promises.find(
      ({ rotationId, possible, version }) =>
        rotationId === process.summary.rotationId &&
        version === storeVersion &&
        (possible ? isRefused : possible === false && outcome === 'rolled-back'),
    )
    if (falsePromise !== undefined)
      this.witness.report(
        `${falsePromise.command} said ${falsePromise.possible} of a rollback that is ${outcome}`,
      )
    this.#promises = []
  }
}

/** Whether a late command, or a run that has slept, may have changed an HSM behind a login. */
const hasOtherWriter = (world: World, hsm: Hsm, { user }: HsmUserRow): boolean =>
  world.processes
    .flatMap((process) => process.callsOf(`${hsm.id} ${user.slice(3)}`))
    .some((call) => isWrite(call) && (isLate(call) || hasSlept(call.process)))
