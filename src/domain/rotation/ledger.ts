import type { HookFailure } from '../hooks.js'
import type { Answer, UtilityProcess } from '../hsm-console.js'
import type { UserKey } from '../hsm-user.js'
import type { ClusterId, HsmId, RotationId } from '../ids.js'
import type { HsmTypeMigration } from '../migration.js'
import type { Roster, RosterEntry } from '../roster.js'
import type { SerialObservation } from '../serial-numbers.js'
import type { Settings } from '../settings.js'
import type { Packet } from '../signing/packet.js'
import { capabilitiesOf, type UtilityCapabilities } from '../utility/capabilities.js'
import type { Cell, CellRef, Evidence, KnownCell } from './cell.js'
import {
  type Before,
  CellRecord,
  type Copy,
  type Line,
  type ListedCell,
  type Origin,
  type OutOfSight,
} from './cell-record.js'
import type {
  CopyVerdict,
  CredentialName,
  Debt,
  Intent,
  JournalEntry,
  JournalEvent,
  KeptSource,
  ListedHsm,
  Observation,
  PacketEvent,
  RotationFacts,
} from './journal-entry.js'
import { Participants } from './participants.js'
import { type Propagation, type RotationPlan, serversOf } from './plan.js'

/** Something that was about to be done when the one who did it died, or the HSM fell silent. */
export interface Unanswered {
  readonly intent: Intent
  readonly process: UtilityProcess
  /** UTC, ISO 8601. */
  readonly at: string
}

/** Why a rotation stands still, when the last thing that happened was a pause. */
export type PauseFacts = Omit<Extract<JournalEvent, { type: 'paused' }>, 'type'>

/** Something that had stayed behind, or had been lost from the start, and was given what it was owed. */
export interface PaidDebt {
  /** Of an HSM, or of a whole cluster. */
  readonly id: HsmId | ClusterId
  readonly reason: string
  /** UTC, ISO 8601. */
  readonly paidAt: string
  /** The other rotation that gave it; absent where it was this one. */
  readonly by?: RotationId
}

/** Who worked on a rotation last, and since when (UTC, ISO 8601). */
export interface Worker {
  readonly user: string
  readonly host: string
  readonly pid: number
  readonly since: string
}

/** Something that was to be signed, and what came of it. */
export interface SignedPacket {
  readonly packet: Packet
  /** UTC, ISO 8601. */
  readonly at: string
  readonly signatures: readonly { readonly by: string; readonly at: string }[]
  /** Null as long as nobody knows. */
  readonly end: Extract<PacketEvent, { phase: 'settled' }>['end'] | null
}

type Login = Extract<Intent, { act: 'login' }>

type CellKey = `${HsmId} ${UserKey}`
const keyOf = ({ user, hsmId }: CellRef): CellKey => `${hsmId} ${user}`

interface Open extends Unanswered {
  /** The line that stated the intent. */
  readonly seq: number
  /** The cells of a write, as a refusal leaves them. */
  readonly before: readonly (readonly [CellRecord, Before])[]
  /** Cells that somebody else had written and that this is the first write to. */
  readonly others: readonly CellRef[]
  /** Every HSM has answered, though nobody knows what it did. */
  isSettled: boolean
}

/**
 * Follows a journal line by line and knows at each line what was seen. What follows from it, as the stage and the
 * outcome, is computed by `rotationOf` and kept nowhere. The cost of a line does not depend on how many came before.
 */
export class RotationLedger {
  readonly facts: RotationFacts
  readonly startedAt: string
  /** The clusters and HSMs it is about, and what became of them. */
  readonly participants: Participants
  readonly #records = new Map<HsmId, Map<UserKey, CellRecord>>()
  readonly #outOfSight = new Map<HsmId, OutOfSight>()
  /** A few at a time. No map: one that is filled and emptied all the time keeps its garbage alive. */
  readonly #open: Open[] = []
  /** Clusters of which an HSM that is gone was meant to be written, with the user. */
  readonly #writtenAndGone = new Set<string>()
  readonly #overwritten = new Map<CellKey, CellRef>()
  readonly #failedLoginsOf = new Map<UserKey, number>()
  readonly #provedCurrent = new Set<UserKey>()
  readonly #listedSeq = new Map<HsmId, number>()
  #serials: SerialObservation[] = []
  #propagation: Propagation | null = null
  #copies: { readonly verdict: CopyVerdict; readonly evidence: string } | null = null
  #rollback: Propagation | 'none' | null = null
  #stored = false
  #replacesLost = false
  #storedCurrent = false
  #currentSources: readonly KeptSource[] = []
  #promote: 'intent' | 'read-back' | null = null
  #discard: 'intent' | 'read-back' | null = null
  #told = false
  #rollbackTold = false
  #hookFailures: readonly HookFailure[] = []
  #changing = false
  #acceptedNoWayBack = false
  #pause: PauseFacts | null = null
  #lastAt: string
  #invocationSeq = 0
  #lastWriteSeq = 0
  #watched = { seq: 0, ms: 0 }
  #worker: Worker
  #settings: Settings
  #settingsBefore: Settings
  #meansBack = false
  #utilityEndedAt = 0
  /** HSMs in the place of which others than before answered, until they are seen as they were; by cluster. */
  readonly #strange = new Map<ClusterId, readonly HsmId[]>()
  #packets: SignedPacket[] = []
  readonly #paid: PaidDebt[] = []
  readonly #workers = new Set<string>()
  /** Since when nobody has shown that the current credential is the one that was there before. */
  #unprovedSince = Number.POSITIVE_INFINITY
  #migrations: readonly HsmTypeMigration[]
  #aws: { readonly seq: number; readonly differences: readonly string[] } = { seq: 0, differences: [] }

  /** @throws {Error} when `first` is not the `started` entry of a journal */
  constructor({ seq, at, event }: JournalEntry) {
    if (event.type !== 'started') throw new Error('a journal begins with the facts of its rotation')
    const { facts } = event
    this.facts = facts
    this.startedAt = at
    this.#lastAt = at
    this.participants = new Participants(facts, (hsmId) =>
      this.plan.users.every(({ key }) => this.cell(key, hsmId).state === 'new'),
    )
    this.#invocationSeq = seq
    this.#worker = { ...facts.operator, since: at }
    this.#settings = facts.settings ?? {}
    this.#settingsBefore = this.#settings
    this.#stored = facts.recovered
    this.#migrations = facts.plan.migrations ?? []
    for (const { hsmId } of this.plan.roster) this.#meet(hsmId, facts.recovered ? 'unknown' : 'old', { at, seq: 0 })
    for (const { hsmId } of facts.debts) this.#loseSight(hsmId)
    if (facts.newCredential === 'unknown') this.#meetOrigin({ seq, at })
    for (const observation of facts.observed) this.#observe(observation, { seq, at }, true)
  }

  /** The next line of the journal. */
  apply({ seq, at, event }: JournalEntry): void {
    const line: Line = { seq, at }
    this.#lastAt = at
    if (event.type !== 'paused') this.#pause = null
    switch (event.type) {
      case 'started':
        throw new Error(`line ${seq} starts a second rotation in one journal`)
      case 'intent':
        this.#intend({ intent: event.intent, process: event.process, at }, line)
        break
      case 'answer':
        this.#settle(event.to, event.answer, line)
        break
      case 'propagation':
        this.#propagation = event.method
        break
      case 'store':
        this.#noteStore(event)
        break
      case 'paused': {
        const { type: _, ...pause } = event
        this.#pause = pause
        if (pause.code.startsWith('OFFICER_REFUSED')) this.#forgetOfficer()
        break
      }
      case 'accepted':
        if (event.what === 'no-way-back') this.#acceptedNoWayBack = true
        else if (event.what === 'another-credential') this.#beginAnew(line)
        else if (event.what === 'unproved-current') this.#unprovedSince = seq
        else this.#acceptStrange(event.clusterId, line)
        break
      case 'current-lost':
        this.#storedCurrent = false
        this.#currentSources = []
        if (this.#rollback === 'change') this.#rollback = 'sync'
        break
      case 'debt':
        this.participants.leaveBehind(event.debt, this.#rollback !== null)
        break
      case 'debt-settled':
        this.#notePaid(event.hsmId, at, event.by)
        this.participants.settle(event)
        break
      case 'superseded':
        this.participants.supersede(event)
        break
      case 'cluster-settled':
        this.#notePaid(event.clusterId, at, event.by)
        this.participants.settleCluster(event)
        break
      case 'cluster-gone':
        this.participants.endCluster(event)
        break
      case 'unseen-again':
        this.participants.lookAgain(event)
        break
      case 'cluster-joined':
        this.#notePaid(event.cluster.clusterId, at)
        this.#join(event.roster, line)
        this.participants.join(event.roster, event.cluster)
        break
      case 'hsm-gone':
        this.#leave(event.gone)
        break
      case 'targets-added':
        this.#join(event.roster, line)
        this.participants.join(event.roster)
        if (this.#discard === 'read-back') this.participants.oweJoined(event.roster)
        break
      case 'resumed':
        this.#invocationSeq = seq
        this.#worker = { ...event.operator, since: at }
        for (const name of [event.operator.user, event.provenance?.behind ?? [], event.officers ?? []].flat())
          this.#workers.add(name)
        // Who was asked for signatures by an earlier invocation is not asked any more.
        this.#packets = this.#packets.map((one) =>
          one.end === null && one.signatures.length < one.packet.needed ? { ...one, end: 'given-up' } : one,
        )
        this.#meansBack = event.back === true
        this.#settingsBefore = this.#settings
        // What is not said any more was left out for one run, as a lock that could not be reached.
        this.#settings = { ...this.#settings, ...event.settings }
        break
      case 'utility-ended':
        this.#utilityEndedAt = Date.parse(at)
        break
      case 'other-serials':
        // One that has left already is never seen again, so that nothing could settle it.
        this.#strange.set(
          event.clusterId,
          event.hsmIds.filter((hsmId) => this.participants.clusterOf(hsmId) !== undefined),
        )
        break
      case 'rollback-started':
        this.#rollback = event.method
        // What was to be told of the way there is over.
        this.#hookFailures = []
        break
      case 'rollback-abandoned':
        this.#rollback = null
        this.#meansBack = false
        this.participants.goForward()
        break
      case 'watched':
        this.#watched = { seq, ms: event.ms }
        break
      case 'applications-told':
        if (this.#rollback === null) this.#told = true
        else this.#rollbackTold = true
        if (event.failure !== null) this.#hookFailures = [{ hook: 'after-change', message: event.failure }]
        break
      // The consent; whether anything was overwritten, the write tells.
      case 'other-overwritten':
      case 'unanswered':
      case 'stage-completed':
      case 'finished':
        break
      default:
        this.#observe(event, line, false)
    }
  }

  /** Debts that were paid, in their order. */
  get paid(): readonly PaidDebt[] {
    return this.#paid
  }

  #notePaid(id: PaidDebt['id'], at: string, by?: RotationId): void {
    const reason = this.participants.reasonOf(id)
    if (reason !== undefined) this.#paid.push({ id, reason, paidAt: at, ...(by === undefined ? {} : { by }) })
  }

  /** What is known of one cell. */
  cell(user: UserKey, hsmId: HsmId): KnownCell {
    const record = this.#records.get(hsmId)?.get(user)
    if (record === undefined) return { state: 'unknown', proof: 'none', evidence: null, observedAt: null }
    if (this.#strange.size > 0 && this.isStrange(this.participants.clusterOf(hsmId))) {
      return { state: 'unknown', proof: 'none', evidence: null, observedAt: record.holds.at }
    }
    const shown = this.#ofCluster(hsmId, record.shown(this.#rollback !== null, this.#outOfSight.get(hsmId)))
    // With the journal is lost what was written.
    if (this.facts.recovered && shown.proof === 'untouched') return { ...shown, proof: 'none' }
    // A rotation that goes back says of what it never wrote that it never did; who logged in there before is history.
    const isHistory =
      this.#rollback !== null && shown.proof === 'login-current' && record.holds.seq <= this.#invocationSeq
    return isHistory && record.oldFrom === null && !this.mayBeWritten(user, hsmId)
      ? { ...shown, proof: 'untouched', evidence: null }
      : shown
  }

  /** Where a cluster is listed as one, a lock of one of its HSMs is shown of all. */
  #ofCluster(hsmId: HsmId, shown: KnownCell): KnownCell {
    if (shown.state !== 'locked' || this.capabilities.listingReach !== 'cluster') return shown
    const clusterId = this.participants.clusterOf(hsmId)
    const isAlone = clusterId !== undefined && serversOf(this.plan.roster, clusterId).length === 1
    return isAlone ? shown : { ...shown, evidence: 'cluster' }
  }

  /** Every cell, user by user, HSMs in the order of the roster; but for those that another run took along. */
  cells(): readonly Cell[] {
    const cells: Cell[] = []
    this.#visit((user, { hsmId, clusterId, region }) => {
      const { state, proof, evidence, observedAt } = this.cell(user, hsmId)
      cells.push({ user, hsmId, clusterId, region, state, proof, evidence, observedAt })
      return false
    })
    return cells
  }

  /** Whether there is such a cell among them; of 100,000 no more are looked at than it takes. */
  hasCell(isSuch: (user: UserKey, hsmId: HsmId) => boolean): boolean {
    return this.#visit((user, { hsmId }) => isSuch(user, hsmId))
  }

  /** @returns whether `isEnough` was so of one, after which no other is visited */
  #visit(isEnough: (user: UserKey, server: RosterEntry) => boolean): boolean {
    const roster = this.plan.roster.filter(({ hsmId }) => !this.participants.paidElsewhere.has(hsmId))
    for (const { key: user } of this.plan.users) {
      for (const server of roster) {
        const superseded = this.participants.superseded(user, server.clusterId)
        const isOurs = superseded === null || superseded.owing.includes(server.hsmId)
        if (isOurs && isEnough(user, server)) return true
      }
    }
    return false
  }

  /** Whether what is known of the cell was shown in the invocation that works on the rotation, or did so last. */
  isFresh(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).holds.seq > this.#invocationSeq
  }

  /** Whether the HSM was listed in this invocation, after the last write there. */
  isListed(hsmId: HsmId): boolean {
    const seq = this.#listedSeq.get(hsmId) ?? 0
    if (seq <= this.#invocationSeq) return false
    return this.plan.users.every(({ key }) => this.#record(key, hsmId).lastWriteSeq < seq)
  }

  /** Whether AWS was asked in this invocation, after the last write on these HSMs, and reported the HSMs of the roster. */
  awsAgreesSince(hsmIds: readonly HsmId[]): boolean {
    const { seq, differences } = this.#aws
    if (seq <= this.#invocationSeq || differences.length > 0) return false
    return hsmIds.every((hsmId) => this.plan.users.every(({ key }) => this.#record(key, hsmId).lastWriteSeq < seq))
  }

  /** When the last line was written; UTC, ISO 8601. */
  get lastAt(): string {
    return this.#lastAt
  }

  /** Whether the invocation that works on the rotation, or did so last, was about to write to an HSM. */
  get hasWrittenNow(): boolean {
    return this.#lastWriteSeq > this.#invocationSeq
  }

  /** For how long nobody was seen to use the old password since the last write, in milliseconds. */
  get watchedMs(): number {
    return this.#watched.seq > this.#lastWriteSeq ? this.#watched.ms : 0
  }

  /** Whether the user has another ID there than planned, so that no copy is made: it may match by ID. */
  hasOtherId(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).hasOtherId
  }

  /**
   * Whether no HSM that holds the new credential has the user under the ID that was planned: nothing could copy it under that
   * any more, and which one it has counts as little as where the HSMs never agreed.
   */
  isIdGivenUp(user: UserKey): boolean {
    return this.participants.takingPart.every(({ hsmId }) => {
      const { holds, present, hasOtherId } = this.#record(user, hsmId)
      return !present || hasOtherId || holds.state !== 'new'
    })
  }

  /** Attributes that are other ones than planned, as the HSM was listed last; null where they are as planned. */
  different(user: UserKey, hsmId: HsmId): string | null {
    return this.#record(user, hsmId).different
  }

  /** Whether it lacks a second factor or a quorum key that was planned, as the HSM was listed last. */
  lacksRegistration(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).dropped
  }

  /** Whether a second factor or a quorum key was registered there since, which a write drops, as the HSM was listed last. */
  isRegistered(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).registered
  }

  /**
   * Whether a write to this cell was ever intended in this rotation, whatever came of it; a lost journal may say so.
   * A rehearsal is none: it writes what was there.
   */
  everWritten(user: UserKey, hsmId: HsmId): boolean {
    return this.facts.recovered || this.#record(user, hsmId).lastWrite !== null
  }

  /** Whether the last write that was meant for this cell reported success, and nobody made the user anew since. */
  isWritten(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).lastWriteDone
  }

  /** Whether the last write that was meant for this cell was one of the new credential. */
  isMeantNew(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).lastWrite?.credential === 'new'
  }

  /**
   * Whether the cell was given the new credential, or may have been: it was meant to be written, or its HSM was added
   * since and may have been built from one that was.
   */
  mayBeWritten(user: UserKey, hsmId: HsmId): boolean {
    if (this.everWritten(user, hsmId)) return true
    if (!this.participants.isJoined(hsmId)) return false
    const clusterId = this.participants.clusterOf(hsmId)
    if (this.#writtenAndGone.has(`${clusterId} ${user}`)) return true
    return this.plan.roster.some((one) => one.clusterId === clusterId && this.everWritten(user, one.hsmId))
  }

  /** Whether the cell may hold the new credential now, as far as was seen. */
  mayBeNew(user: UserKey, hsmId: HsmId): boolean {
    const { holds, present, refusedNewAlone } = this.#record(user, hsmId)
    if (!present) return false
    if (holds.state === 'new') return true
    if (holds.state === 'old' && holds.proof !== 'untouched') return false
    // A refusal may be an error; the word of a change that was done is not given up for it.
    if (this.#isChangedToNew(user, hsmId)) return true
    return !refusedNewAlone && this.mayBeWritten(user, hsmId)
  }

  #isChangedToNew(user: UserKey, hsmId: HsmId): boolean {
    const { lastWrite, lastWriteDone } = this.#record(user, hsmId)
    return lastWriteDone && lastWrite?.act === 'change' && lastWrite.credential === 'new'
  }

  /** Whether an HSM of the cluster, or of any, was meant to be written and is gone: one that joins may be built from it. */
  isWrittenGone(clusterId?: ClusterId): boolean {
    const written = [...this.#writtenAndGone]
    return clusterId === undefined ? written.length > 0 : written.some((one) => one.startsWith(`${clusterId} `))
  }

  /**
   * The most failed logins in a row that a listing of the cell can show if nobody else failed: as it was listed last,
   * those we made since, and those of ours that were never answered. Undefined where it was never shown.
   */
  failureCount(user: UserKey, hsmId: HsmId): number | undefined {
    const known = this.#record(user, hsmId).failures
    if (known === undefined) return undefined
    // Those of an earlier invocation are part of what was listed since: nothing of it can take effect any more.
    const isListedSince = (this.#listedSeq.get(hsmId) ?? 0) > this.#invocationSeq
    const unanswered = this.#open.filter(
      ({ seq, intent }) =>
        intent.act === 'login' &&
        intent.user === user &&
        intent.hsmIds.includes(hsmId) &&
        (seq > this.#invocationSeq || !isListedSince),
    )
    return known + unanswered.length
  }

  /**
   * Whether the user may be missing there: it is, or was when the HSM was met first in this rotation, or the HSM was
   * added since and perhaps not met.
   */
  mayBeAbsent(user: UserKey, hsmId: HsmId): boolean {
    const { present, somewhereMissingSeq, missedFirst } = this.#record(user, hsmId)
    return (
      !present ||
      somewhereMissingSeq > 0 ||
      missedFirst.is ||
      (this.participants.isJoined(hsmId) && !this.#listedSeq.has(hsmId))
    )
  }

  /** Whether the HSM was seen since it could not be reached last. */
  isInSight(hsmId: HsmId): boolean {
    return !this.#outOfSight.has(hsmId)
  }

  /** Every HSM that is in sight. */
  get inSight(): Roster {
    const { roster } = this.plan
    return this.#outOfSight.size === 0 ? roster : roster.filter(({ hsmId }) => this.isInSight(hsmId))
  }

  /** Whether other HSMs than before answered in the cluster, and it was not seen as it was since. */
  isStrange(clusterId: ClusterId | undefined): boolean {
    return clusterId !== undefined && this.#strange.has(clusterId)
  }

  /** Whether the HSM is known not to have answered when it was asked last. */
  isAway(hsmId: HsmId): boolean {
    return this.#outOfSight.get(hsmId) === 'away'
  }

  /** Whether the user was missing when the HSM was met first. */
  missedFirst(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).missedFirst.is
  }

  /** Credentials this cell refused since something was meant to be written there last. */
  refused(user: UserKey, hsmId: HsmId): readonly CredentialName[] {
    return this.#record(user, hsmId).refused
  }

  /** Whether the budget of the cell allowed no login, and nothing was meant to be written there since. */
  mayNotBeAsked(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).mayNotBeAsked
  }

  /** Whether the HSM by itself refused the new credential and nothing was meant to be written there since. */
  refusedNewAlone(user: UserKey, hsmId: HsmId): boolean {
    const { holds, refusedNewAlone } = this.#record(user, hsmId)
    return holds.state === 'unknown' && refusedNewAlone
  }

  /** Whether the cell refused the new credential although a copy of it had reported success there. */
  copiedInVain(user: UserKey, hsmId: HsmId): boolean {
    const { lastWrite, holds, refused } = this.#record(user, hsmId)
    if (lastWrite?.act !== 'copy' || lastWrite.credential !== 'new') return false
    return holds.state === 'unknown' && refused.includes('new')
  }

  /**
   * Whether somebody else has written this cell, or may have, also where it is locked or out of sight now. Of a user that is
   * deleted nothing is left to be overwritten.
   */
  isOther(user: UserKey, hsmId: HsmId): boolean {
    const { holds, mayBeOther, present } = this.#record(user, hsmId)
    return present && (holds.state === 'other' || mayBeOther)
  }

  /** Whether the user was seen to be missing there, or on some HSM of its cluster, since it was proved or copied last. */
  isSeenMissing(user: UserKey, hsmId: HsmId): boolean {
    const { present, somewhereMissingSeq, holds } = this.#record(user, hsmId)
    return !present || somewhereMissingSeq > holds.seq
  }

  /** Whether it was proved to hold the new credential, and refused what was typed for that since. */
  hasRefusedTyped(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).refusedTyped
  }

  /** Whether it holds what it held before, by a login, a copy of it, or because nobody wrote it; also out of sight. */
  holdsOld(user: UserKey, hsmId: HsmId): boolean {
    const { holds, present, mayBeOther } = this.#record(user, hsmId)
    return present && holds.state === 'old' && !mayBeOther
  }

  /** Whether we never wrote it and it may hold what it held before: nobody showed that it holds anything else. */
  isLeftAlone(user: UserKey, hsmId: HsmId): boolean {
    const { holds, present } = this.#record(user, hsmId)
    if (!present || this.mayBeWritten(user, hsmId)) return false
    return holds.state === 'old' || holds.state === 'unknown'
  }

  /** Whether a change was ever intended there, so that a login no longer tells what a copy did. */
  everChanged(user: UserKey, hsmId: HsmId): boolean {
    return this.#record(user, hsmId).everChanged
  }

  /**
   * Whether the cell counts as what it was before: it was never written, or logs in with the current credential, or holds
   * a copy from an untouched HSM of its own cluster, or of a rehearsal that gave it what it was proved to hold.
   */
  isAsBefore(user: UserKey, hsmId: HsmId): boolean {
    const { holds, oldFrom, heldCurrentAtFirst, lastWrite, present, missedFirst } = this.#record(user, hsmId)
    // After a lost journal the first look was not the first.
    if (!present) return (missedFirst.is && !this.facts.recovered) || !this.mayBeWritten(user, hsmId)
    // What a cluster held that came back later was seen only if it was asked before it was written.
    const isSeen = heldCurrentAtFirst || this.facts.recovered || !this.participants.cameBack(hsmId)
    if (holds.state === 'old' && holds.proof === 'login-current') return isSeen && holds.seq < this.#unprovedSince
    if (missedFirst.is) return false
    if (oldFrom === null && !this.mayBeWritten(user, hsmId)) return true
    if (holds.state !== 'old') return false
    // What a repair overwrote was another thing than its neighbours held, or may have been.
    if (this.facts.procedure === 'repair') return false
    if (heldCurrentAtFirst && lastWrite === null) return true
    return oldFrom?.wasAsBefore === true && this.participants.clusterOf(hsmId) === oldFrom.clusterId
  }

  /** Cells that somebody else had written, and that were written with the operator's consent. */
  get overwritten(): readonly CellRef[] {
    return [...this.#overwritten.values()]
  }

  /** The plan with the HSMs that were added since, and without those that are gone. */
  get plan(): RotationPlan {
    return this.participants.plan
  }

  get capabilities(): UtilityCapabilities {
    return capabilitiesOf(this.plan.utility)
  }

  get propagation(): Propagation | null {
    return this.#propagation
  }

  /** What a copy does to a user that exists, as far as it was seen; null where none was made yet. */
  get copies(): { readonly verdict: CopyVerdict; readonly evidence: string } | null {
    return this.#copies
  }

  /** How the rotation goes back, once it does. */
  get rollback(): Propagation | 'none' | null {
    return this.#rollback
  }

  /** The store has returned the new credential as PENDING. */
  get stored(): boolean {
    return this.#stored
  }

  /** The new credential takes the place of one that the store has lost, and the current one with it. */
  get replacesLost(): boolean {
    return this.#replacesLost
  }

  /** The store has returned the current credential beside it. */
  get storedCurrent(): boolean {
    return this.#storedCurrent
  }

  /** Whence the store has the proved current credential, by which it is known again there. */
  get currentSources(): readonly KeptSource[] {
    return this.#currentSources
  }

  /** Whether each user logged in somewhere with the current credential. */
  get currentProved(): boolean {
    return this.plan.users.every(({ key }) => this.#provedCurrent.has(key))
  }

  /** How far PENDING has become CURRENT: from the intent on there is no going back. */
  get promote(): 'intent' | 'read-back' | null {
    return this.#promote
  }

  /** How far PENDING has been removed: from the intent on every cell is back. */
  get discard(): 'intent' | 'read-back' | null {
    return this.#discard
  }

  /** The applications' command was run after the promotion. */
  get applicationsTold(): boolean {
    return this.#told
  }

  /** Whether the operator's command was run after the rollback. */
  get rollbackTold(): boolean {
    return this.#rollbackTold
  }

  /** Commands of the operator that failed once the rotation was through. */
  get hookFailures(): readonly HookFailure[] {
    return this.#hookFailures
  }

  /** Whether anything but reading was begun: the boundary is the intent to keep the new credential. */
  get hasChanged(): boolean {
    return this.#changing || this.facts.recovered
  }

  get acceptedNoWayBack(): boolean {
    return this.#acceptedNoWayBack || this.facts.acceptedNoWayBack
  }

  get serials(): readonly SerialObservation[] {
    return this.#serials
  }

  get worker(): Worker {
    return this.#worker
  }

  /** How the last invocation had its flags set, as far as that holds for the next one. */
  get settings(): Settings {
    return this.#settings
  }

  /** Whether the last invocation goes back, or will as soon as it may. */
  get meansBack(): boolean {
    return this.#rollback !== null || this.#meansBack
  }

  get pause(): PauseFacts | null {
    return this.#pause
  }

  /** Who has taken it up again: users of the system, and officers. */
  get workers(): ReadonlySet<string> {
    return this.#workers
  }

  /** What people and programs were asked to sign, in order. */
  get packets(): readonly SignedPacket[] {
    return this.#packets
  }

  /** Clusters whose HSM type was changed, as AWS reported them last. */
  get migrations(): readonly HsmTypeMigration[] {
    return this.#migrations
  }

  /** Logins that were refused in this rotation. */
  get failedLogins(): number {
    return [...this.#failedLoginsOf.values()].reduce((sum, count) => sum + count, 0)
  }

  /** Intents without an answer: their effect is unknown. */
  get unanswered(): readonly Unanswered[] {
    return this.#open.map(({ intent, process, at }) => ({ intent, process, at }))
  }

  /**
   * When something was done last that may still take effect, in milliseconds since 1970: a write that some HSM did not
   * answer, or what a utility did that had to be ended. 0 where there is no such thing.
   */
  get lateSince(): number {
    const writes = this.#open.filter(({ intent, isSettled }) => intent.act !== 'login' && !isSettled)
    return Math.max(this.#utilityEndedAt, ...writes.map(({ at }) => Date.parse(at)))
  }

  #record(user: UserKey, hsmId: HsmId): CellRecord {
    const record = this.#records.get(hsmId)?.get(user)
    if (record === undefined) throw new Error(`${user} on ${hsmId} is no cell of ${this.facts.rotationId}`)
    return record
  }

  #recordsOn(hsmId: HsmId): readonly CellRecord[] {
    return this.plan.users.map(({ key }) => this.#record(key, hsmId))
  }

  /** The records of an intent's cells; an HSM that is gone has none. */
  #recordsOf({ user, hsmIds }: Pick<Intent, 'user' | 'hsmIds'>): readonly CellRecord[] {
    const records: CellRecord[] = []
    for (const hsmId of hsmIds) {
      const record = this.#records.get(hsmId)?.get(user)
      if (record !== undefined) records.push(record)
    }
    return records
  }

  #meet(hsmId: HsmId, state: 'old' | 'unknown', line: Line): void {
    this.#records.set(hsmId, new Map(this.plan.users.map(({ key }) => [key, new CellRecord(state, line)])))
    this.#outOfSight.delete(hsmId)
  }

  /** What a repair copies from holds what is wanted, whatever that is. */
  #meetOrigin({ at, seq }: Line): void {
    const { from } = this.facts
    if (from === null) return
    for (const { hsmId } of serversOf(this.plan.roster, from)) {
      for (const record of this.#recordsOn(hsmId)) {
        record.holds = { state: 'new', proof: 'untouched', evidence: null, at, seq }
      }
    }
  }

  #loseSight(hsmId: HsmId, perhaps = false): void {
    this.#outOfSight.set(hsmId, perhaps ? 'perhaps' : 'away')
  }

  #observe(observation: Observation, line: Line, isFirst: boolean): void {
    switch (observation.type) {
      case 'listed':
        for (const listed of observation.hsms) this.#list(listed, line, isFirst)
        break
      case 'unreachable':
        if (this.participants.clusterOf(observation.hsmId) !== undefined)
          this.#loseSight(observation.hsmId, observation.perhaps)
        break
      case 'serials':
        this.#serials.push(observation.seen)
        this.#noteFamiliar(observation.seen)
        break
      case 'aws':
        this.#aws = { seq: line.seq, differences: observation.differences }
        this.#migrations = observation.migrations ?? []
        break
      case 'not-asked':
        for (const record of this.#recordsOf(observation)) record.mayNotBeAsked = true
        break
      case 'copies':
        this.#copies = { verdict: observation.verdict, evidence: observation.evidence }
        break
      case 'packet':
        this.#notePacket(observation, line)
        break
      case 'login': {
        const { user, hsmIds, credential, answer, remembered = false } = observation
        const login = { act: 'login', user, hsmIds, credential } as const
        const records = this.#recordsOf(login)
        if (remembered) {
          for (const record of records) record.refuse(credential, evidenceOf(login), line)
          break
        }
        // An HSM that says anything of the password has the user, which somebody has made since it was listed.
        const [only, ...others] = records
        const isThere = answer.kind === 'done' || answer.reason === 'login-refused'
        if (only?.present === false && others.length === 0 && isThere) only.meetAgain(line)
        this.#settleLogin(login, answer, line)
      }
    }
  }

  #notePacket(event: PacketEvent, { at }: Line): void {
    if (event.phase === 'asked') {
      this.#packets.push({ packet: event.packet, at, signatures: [], end: null })
      return
    }
    const index = this.#packets.findLastIndex(({ packet }) => packet.number === event.number)
    const known = this.#packets[index]
    if (known === undefined) return
    this.#packets[index] =
      event.phase === 'signed'
        ? { ...known, signatures: [...known.signatures, { by: event.by, at }] }
        : { ...known, end: event.end }
  }

  #list({ hsmId, counted, ...listed }: ListedHsm, line: Line, isFirst: boolean): void {
    if (this.participants.clusterOf(hsmId) === undefined) return
    const isFirstLook = isFirst || !this.#listedSeq.has(hsmId)
    this.#listedSeq.set(hsmId, line.seq)
    this.#outOfSight.delete(hsmId)
    const [absent, inPart, locked] = [new Set(listed.absent), new Set(listed.inPart), new Set(listed.locked)]
    const [registered, dropped] = [new Set(listed.registered), new Set(listed.dropped)]
    const otherId = new Set(listed.otherId)
    const [failures, different] = [new Map(listed.failures), new Map(listed.different)]
    for (const { key: user } of this.plan.users) {
      const seen: ListedCell = {
        present: !absent.has(user) || this.#mayBeMade(user, hsmId),
        inPart: inPart.has(user),
        locked: locked.has(user),
        failures: counted ? (failures.get(user) ?? 0) : undefined,
        different: different.get(user) ?? null,
        registered: registered.has(user),
        dropped: dropped.has(user),
        hasOtherId: otherId.has(user),
      }
      if (this.#record(user, hsmId).list(seen, line, isFirstLook)) {
        this.#doubtCopies(`${user} was deleted on ${hsmId} meanwhile, so that a copy may have made it`)
      }
    }
  }

  #noteFamiliar({ clusterId, hsmIds }: Pick<SerialObservation, 'clusterId' | 'hsmIds'>): void {
    const left = (this.#strange.get(clusterId) ?? []).filter((hsmId) => !hsmIds.includes(hsmId))
    if (left.length === 0) this.#strange.delete(clusterId)
    else this.#strange.set(clusterId, left)
  }

  /** AWS has replaced an HSM under its ID: what was proved on its cluster was proved of another one. */
  #acceptStrange(accepted: ClusterId, line: Line): void {
    this.#serials = this.#serials.filter(({ clusterId }) => clusterId !== accepted)
    if (!this.#strange.delete(accepted)) return
    for (const { hsmId } of serversOf(this.plan.roster, accepted)) {
      for (const record of this.#recordsOn(hsmId)) if (record.holds.state === 'new') record.forget(line)
    }
  }

  /** Whether a write of this invocation is without a clear answer: it may make the user behind the back of a listing. */
  #mayBeMade(user: UserKey, hsmId: HsmId): boolean {
    return this.#open.some(
      ({ seq, intent }) =>
        seq > this.#invocationSeq && intent.act !== 'login' && intent.user === user && intent.hsmIds.includes(hsmId),
    )
  }

  /**
   * Whether a copy overwrites has to be seen again before what is old is copied back: somebody deletes the user in this rotation,
   * and perhaps did where a copy was seen to bring the new credential, which then made it; or another copy did not bring it.
   */
  #doubtCopies(evidence: string): void {
    if (this.#copies?.verdict === 'overwrites') this.#copies = { verdict: 'accepted', evidence }
  }

  /** A new HSM was built from a backup, and nobody knows how old that is. */
  #join(roster: readonly RosterEntry[], line: Line): void {
    for (const { hsmId } of roster) this.#meet(hsmId, 'unknown', line)
  }

  #leave(gone: Debt): void {
    const { hsmId } = gone
    const clusterId = this.participants.clusterOf(hsmId)
    if (clusterId !== undefined) this.#noteFamiliar({ clusterId, hsmIds: [hsmId] })
    for (const [user, { lastWrite }] of this.#records.get(hsmId) ?? []) {
      if (lastWrite !== null) this.#writtenAndGone.add(`${clusterId} ${user}`)
    }
    this.#records.delete(hsmId)
    this.#outOfSight.delete(hsmId)
    this.participants.leave(gone)
  }

  /** What holds the new credential holds one that nobody keeps any more, and is given another. */
  #beginAnew(line: Line): void {
    this.#replacesLost = true
    this.#stored = false
    this.#storedCurrent = false
    for (const record of [...this.#records.values()].flatMap((ofHsm) => [...ofHsm.values()])) {
      if (record.holds.state === 'new') record.forget(line)
      if (record.lastWrite?.credential === 'new') record.lastWriteDone = false
      record.refused = record.refused.filter((name) => name !== 'new')
      record.refusedNewAlone = false
    }
  }

  #noteStore({ act, phase, withCurrent = false, current }: Extract<JournalEvent, { type: 'store' }>): void {
    this.#changing = true
    if (act === 'promote') this.#promote = phase
    if (act === 'discard') this.#discard = phase
    if (act !== 'put-pending' || phase !== 'read-back') return
    this.#stored = true
    if (!withCurrent) return
    this.#storedCurrent = true
    this.#currentSources = current ?? []
  }

  /** One who was named for the last run and is refused does not work for the next one; the same with another password may. */
  #forgetOfficer(): void {
    const { officer, 'officer-password': password = [], 'officer-mfa': factor = [] } = this.#settingsBefore
    if (officer === undefined || String(officer) === String(this.#settings['officer'])) return
    this.#settings = { ...this.#settings, officer, 'officer-password': password, 'officer-mfa': factor }
  }

  #intend({ intent, process, at }: Unanswered, line: Line): void {
    const records = this.#recordsOf(intent)
    if (intent.act === 'login') {
      this.#open.push({ seq: line.seq, intent, process, at, before: [], others: [], isSettled: false })
      // Nobody is asked but a user that was listed just before.
      for (const record of records) if (!record.present) record.meetAgain(line)
      return
    }
    const before = records.map((record) => [record, record.before] as const)
    const others = this.#newlyOverwritten(intent)
    this.#open.push({ seq: line.seq, intent, process, at, before, others, isSettled: false })
    for (const cell of others) this.#overwritten.set(keyOf(cell), cell)
    this.#changing = true
    this.#lastWriteSeq = line.seq
    const origin = intent.act === 'copy' ? this.#originOf(intent) : null
    for (const record of records) record.intend(intent, line, origin)
  }

  #newlyOverwritten({ user, hsmIds }: Intent): readonly CellRef[] {
    const isOther = (hsmId: HsmId) => this.#records.get(hsmId)?.has(user) === true && this.isOther(user, hsmId)
    const cells = hsmIds.filter(isOther).map((hsmId) => ({ user, hsmId }))
    return cells.filter((cell) => !this.#overwritten.has(keyOf(cell)))
  }

  #originOf({ user, from }: Copy): Origin {
    const servers = this.participants.serversOf(from)
    return {
      clusterId: servers[0]?.clusterId,
      wasAsBefore: servers.every(({ hsmId }) => this.isAsBefore(user, hsmId)),
      // One that joined may hold anything.
      isOld: servers.every(({ hsmId }) => this.#record(user, hsmId).holds.state === 'old'),
    }
  }

  #settle(to: number, answer: Answer, line: Line): void {
    const at = this.#open.findIndex(({ seq }) => seq === to)
    const asked = this.#open[at]
    if (asked === undefined) throw new Error(`line ${line.seq} answers line ${to}, which asked nothing`)
    // An unclear answer proves nothing: the cell stays as the intent left it.
    if (answer.kind === 'unclear') {
      if (answer.settled === true) asked.isSettled = true
      return
    }
    this.#open.splice(at, 1)
    const { intent, before, others } = asked
    if (intent.act === 'login') this.#settleLogin(intent, answer, line)
    else if (answer.kind === 'done') {
      const copied = intent.act === 'copy' ? this.#leftBy(intent) : null
      for (const record of this.#recordsOf(intent)) record.write(intent, line, copied)
    } else {
      for (const [record, then] of before) Object.assign(record, then)
      for (const cell of others) this.#overwritten.delete(keyOf(cell))
      if (answer.reason === 'no-such-user') this.#missSince(intent, line)
    }
  }

  /** A write found the user missing, perhaps on one of several HSMs: what a login had shown there before is over. */
  #missSince(write: Intent, line: Line): void {
    for (const record of this.#recordsOf(write)) {
      if (record.holds.proof.startsWith('login')) record.meetAgain(line)
    }
  }

  /** What a copy that reported success leaves, as far as that is known without a login. */
  #leftBy(copy: Copy): 'old' | 'new' | 'unknown' {
    // The new credential counts only once it logged in; where nobody knows it, the copy is the best there is.
    if (copy.credential === 'new') return this.facts.newCredential === 'unknown' ? 'new' : 'unknown'
    // The old one cannot always be asked for; a rollback by copies begins only where one was seen to overwrite.
    return this.#rollback === 'sync' || (copy.rehearsal && this.#originOf(copy).isOld) ? 'old' : 'unknown'
  }

  #settleLogin(login: Login, answer: Exclude<Answer, { kind: 'unclear' }>, line: Line): void {
    const { user, credential, hsmIds } = login
    const records = this.#recordsOf(login)
    if (answer.kind === 'done') {
      if (credential === 'current') this.#provedCurrent.add(user)
      for (const record of records) record.accept(credential, evidenceOf(login), line, this.facts.recovered)
      return
    }
    if (answer.reason === 'busy' || answer.reason === 'not-signed') return
    this.#failedLoginsOf.set(user, (this.#failedLoginsOf.get(user) ?? 0) + 1)
    for (const record of records) {
      // Each HSM of a unit may have counted it.
      const isWrong = answer.reason === 'login-refused'
      if (isWrong && record.failures !== undefined) record.failures += 1
      if (login.typed === true) record.refuseTyped(credential, line)
      else if (isWrong) record.refuse(credential, evidenceOf(login), line)
    }
    if (hsmIds.some((hsmId) => this.copiedInVain(user, hsmId))) {
      this.#doubtCopies(
        `a copy of ${user} reported success on ${hsmIds.join(', ')}, which refused the new credential then`,
      )
    }
  }
}

/** What a login that was answered speaks of. */
const evidenceOf = ({ hsmIds }: Login): Evidence => (hsmIds.length > 1 ? 'cluster' : 'hsm')

/**
 * Follows a whole journal. Linear in the number of lines.
 * @throws {Error} when the first entry is not `started`
 */
export const ledgerOf = (entries: readonly JournalEntry[]): RotationLedger => {
  const [first, ...rest] = entries
  if (first === undefined) throw new Error('a journal begins with the facts of its rotation')
  const ledger = new RotationLedger(first)
  for (const entry of rest) ledger.apply(entry)
  return ledger
}
