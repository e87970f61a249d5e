import { cutShort } from '../../cut-short.js'
import type { Answer } from '../../hsm-console.js'
import type { Intent, JournalEntry, JournalEvent, RotationFacts } from '../../rotation/journal-entry.js'
import { noteMembers, owed, owedBack } from './incident-members.js'
import { CONSENT, IncidentNotes } from './incident-notes.js'
import { Refusals } from './refusals.js'
import type { Incident } from './report.js'
import { answerInWords } from './told-line.js'
import { whoInWords } from './words.js'

type Event<Type extends JournalEvent['type']> = Extract<JournalEvent, { type: Type }>

/** Follows a journal and keeps what went wrong, and what was done about each. */
export class IncidentLog {
  readonly #notes = new IncidentNotes()
  readonly #refusals = new Refusals()
  readonly #asked = new Map<number, Intent>()

  constructor(facts: RotationFacts, at: string) {
    const { recovered, brokenJournal, acceptedNoWayBack, debts, lostClusters, plan } = facts
    const notes = this.#notes
    if (recovered) {
      const what = brokenJournal === undefined ? 'The journal was lost' : `The journal was broken: ${brokenJournal}`
      notes.settled(at, what, 'begun anew from what the store and the HSMs said')
    }
    if (acceptedNoWayBack) notes.settled(at, NO_WAY_BACK, CONSENT)
    for (const { hsmId, reason } of debts) notes.begin(owed(hsmId), at, `${hsmId} was left behind: ${reason}`)
    for (const { clusterId, reason } of lostClusters)
      notes.begin(owed(clusterId), at, `${clusterId} was left out: ${reason}`)
    const silent = plan.unseenRegions ?? []
    if (silent.length > 0) {
      const names = cutShort(silent.map(({ region, error }) => `${region} (${error})`))
      notes.begin(owed('regions'), at, `These Regions did not say which clusters they have: ${names}`)
    }
    for (const seen of facts.observed) this.#observe(seen, at)
  }

  /** @param isCutOff whether the last one who worked on the rotation wrote down no end */
  take({ seq, at, event }: JournalEntry, isCutOff: boolean): void {
    switch (event.type) {
      case 'intent':
        this.#asked.set(seq, event.intent)
        break
      case 'answer':
        this.#settle(event.to, event.answer, at)
        break
      case 'unanswered':
        this.#settle(event.to, { kind: 'unclear', text: event.reason }, at)
        break
      case 'resumed':
        if (isCutOff) this.#notes.begin('pause', at, 'The run before had ended without a word, as one that is killed')
        this.#notes.end('pause', at, takenUpInWords(event))
        break
      default:
        this.#turn(event, at)
    }
  }

  /**
   * In the order in which they happened.
   * @param overAt when the rotation came to its end; null where something is left to do
   */
  end(overAt: string | null): readonly Incident[] {
    const over = overAt === null ? null : { at: overAt, what: 'over: nothing is left to do' }
    // What has to be run by hand is left to do all the same.
    if (over !== null)
      for (const keys of ['pause', 'officer', 'serials', 'rollback', 'owed'])
        this.#notes.endAll(keys, over.at, over.what)
    const refusals = this.#refusals.incidents.map((one) => ({ ...one, remedy: one.remedy ?? over }))
    const all = [...this.#notes.all, ...refusals]
    return all.sort((one, other) => (one.at < other.at ? -1 : one.at > other.at ? 1 : 0))
  }

  #settle(to: number, answer: Answer, at: string): void {
    const asked = this.#asked.get(to)
    if (asked !== undefined) this.#refusals.take(asked, answer, at)
    this.#asked.delete(to)
  }

  /** How the rotation went on, and by whose word. */
  #turn(event: JournalEvent, at: string): void {
    const notes = this.#notes
    switch (event.type) {
      case 'paused':
        notes.begin('pause', at, pauseInWords(event))
        break
      case 'utility-ended':
        notes.settled(at, 'A utility that an earlier run had left behind was still there', 'ended')
        break
      case 'rollback-started':
        notes.begin('rollback', at, 'The operator had it rolled back')
        break
      case 'rollback-abandoned':
        notes.endAll(owedBack(''), at, 'not taken back any more')
        notes.end('rollback', at, `given up: ${event.evidence}`)
        break
      case 'finished':
        if (event.outcome !== 'rolled-back') break
        notes.endAll(owed(''), at, 'owed nothing since it was rolled back')
        notes.end('rollback', at, 'carried through')
        break
      case 'applications-told':
        if (event.failure !== null) notes.begin('hook', at, `The command of --after-change failed: ${event.failure}`)
        break
      case 'accepted':
        if (event.what === 'no-way-back') notes.settled(at, NO_WAY_BACK, CONSENT)
        else if (event.what === 'new-serials')
          notes.end(`serials ${event.clusterId}`, at, `taken for HSMs that AWS has replaced, ${CONSENT}`)
        else if (event.what === 'another-credential')
          notes.settled(at, 'The store had lost the new password', 'every HSM was given another one')
        else notes.settled(at, 'The store had lost the old password', 'given back as the operator typed it')
        break
      case 'current-lost':
        notes.settled(at, 'The store had lost the old password', 'given back by copies')
        break
      default:
        if (!noteMembers(notes, event, at)) this.#observe(event, at)
    }
  }

  #observe(event: JournalEvent, at: string): void {
    const notes = this.#notes
    if (event.type === 'login' && !event.remembered)
      this.#refusals.take({ ...event, act: 'login' }, event.answer, event.at ?? at)
    else if (event.type === 'officer-login') noteOfficer(notes, event, event.at ?? at)
    else if (event.type === 'serials')
      notes.end(`serials ${event.seen.clusterId}`, at, 'those of before answered again')
    else if (event.type === 'packet' && event.phase === 'settled' && event.end !== 'done')
      notes.settled(at, `What packet ${event.number} asked to be signed came to nothing`, event.end.replace('-', ' '))
  }
}

const noteOfficer = (notes: IncidentNotes, { officer, hsmIds, answer }: Event<'officer-login'>, at: string): void => {
  const key = `officer ${officer}`
  if (answer.kind === 'done') notes.end(key, at, 'logged in')
  else notes.begin(key, at, `${cutShort(hsmIds)}: the officer ${officer} did not log in: ${answerInWords(answer)}`)
}

/** Whoever asked for a pause is told no more than that. */
const pauseInWords = ({ code, stage, message }: Event<'paused'>): string =>
  code === 'PAUSED_AS_ASKED' ? 'Paused, as the operator had asked' : `Paused at ${stage}: ${message}`

const takenUpInWords = ({ operator, provenance, back }: Event<'resumed'>): string => {
  const who = whoInWords(operator, provenance?.behind)
  return back ? `taken up by ${who}, to go back` : `gone on with by ${who}`
}

const NO_WAY_BACK = 'Nothing could have given the old password back'
