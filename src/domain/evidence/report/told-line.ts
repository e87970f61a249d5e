import { counted } from '../../counted.js'
import { cutShort } from '../../cut-short.js'
import type { Answer } from '../../hsm-console.js'
import type { CopyVerdict, Intent, JournalEvent, ListedHsm, RotationFacts } from '../../rotation/journal-entry.js'
import { sentenceOf } from '../../signing/packet.js'
import { passwordInWords, REFUSED, usersInWords, whoInWords } from './words.js'

/** A line of a journal in words, for people who have never seen one. */
export const lineInWords = (event: JournalEvent): string => {
  switch (event.type) {
    case 'started': {
      const { procedure, plan, operator, provenance, observed } = event.facts
      const what = `${procedure === 'repair' ? 'Repair' : 'Rotation'} of ${usersInWords(plan.users.map(({ key }) => key))}`
      return `${what} on ${counted(plan.roster.length, 'HSM')}, begun by ${whoInWords(operator, provenance?.behind)}${preflightInWords(observed)}`
    }
    case 'resumed':
      return `Taken up again by ${whoInWords(event.operator, event.provenance?.behind)}${event.back ? ', to go back' : ''}`
    case 'intent':
      return `About to ${intentInWords(event.intent)}`
    case 'answer':
      return `To line ${event.to}: ${answerInWords(event.answer)}`
    case 'unanswered':
      return `To line ${event.to} there was no answer: ${event.reason}`
    case 'login':
      return `${event.remembered ? 'Remembered' : 'Seen'}: login of ${event.user} with ${passwordInWords(event.credential)} on ${cutShort(event.hsmIds)}: ${answerInWords(event.answer)}`
    case 'officer-login':
      return `Login of the officer ${event.officer} on ${cutShort(event.hsmIds)}: ${answerInWords(event.answer)}`
    case 'not-asked':
      return `No login of ${event.user} on ${cutShort(event.hsmIds)}: ${event.reason}`
    case 'listed':
      return `Users listed on ${listedInWords(event.hsms)}`
    case 'unreachable':
      return `${event.hsmId} ${event.perhaps ? 'may be out of reach' : 'could not be reached'}: ${event.reason}`
    case 'serials':
      return `HSMs of ${event.seen.clusterId} showed the serial numbers ${cutShort(event.seen.serials)}`
    case 'aws':
      return event.differences.length === 0
        ? 'AWS lists the HSMs as they were planned'
        : `AWS lists them otherwise than planned: ${cutShort(event.differences)}`
    case 'copies':
      return `${COPIES[event.verdict]}: ${event.evidence}`
    case 'propagation':
      return `The new password goes to the other HSMs by ${event.method === 'sync' ? 'copies' : 'changes'}: ${event.evidence}`
    case 'store':
      return storeInWords(event)
    case 'paused':
      return `Paused at ${event.stage}: ${event.message} (${event.code})`
    case 'stage-completed':
      return `Stage completed: ${event.stage}`
    case 'finished':
      return `Finished: ${event.outcome.replaceAll('-', ' ')}`
    case 'packet':
      return packetInWords(event)
    default:
      return turnInWords(event)
  }
}

/** Logins that were made before there was a journal; what was remembered of earlier ones is none. */
const preflightInWords = (observed: RotationFacts['observed']): string => {
  const made = observed.filter(
    (seen) => seen.type === 'officer-login' || (seen.type === 'login' && seen.remembered !== true),
  )
  const refused = made.filter((seen) => 'answer' in seen && seen.answer.kind !== 'done').length
  return made.length === 0
    ? ''
    : `; logins before that: ${made.length}${refused === 0 ? ', all accepted' : `, of which ${refused} failed`}`
}

/** Turns of a rotation that most never take. A new one is missed by the compiler until it is told. */
type Turn = Extract<
  JournalEvent,
  {
    type:
      | 'utility-ended'
      | 'accepted'
      | 'current-lost'
      | 'other-overwritten'
      | 'debt'
      | 'debt-settled'
      | 'unseen-again'
      | 'cluster-joined'
      | 'cluster-settled'
      | 'cluster-gone'
      | 'superseded'
      | 'hsm-gone'
      | 'targets-added'
      | 'other-serials'
      | 'rollback-started'
      | 'rollback-abandoned'
      | 'watched'
      | 'applications-told'
  }
>

const turnInWords = (event: Turn): string => {
  switch (event.type) {
    case 'utility-ended':
      return 'A utility that an earlier run had left behind was ended'
    case 'accepted':
      return `Accepted by the operator: ${ACCEPTED[event.what]}`
    case 'current-lost':
      return 'The store has lost the old password: the rollback goes by copies'
    case 'other-overwritten':
      return `Somebody else had written ${event.user} on ${event.hsmId}: overwritten with the operator's consent`
    case 'debt':
      return `${event.debt.hsmId} may stay behind: ${event.debt.reason}`
    case 'debt-settled':
      return `${event.hsmId} is owed nothing any more${event.by === undefined ? '' : `, by ${event.by}`}`
    case 'unseen-again':
      return event.unseen.length === 0
        ? 'Every Region has said which clusters it has'
        : `Still silent about their clusters: ${cutShort(event.unseen.map(({ region }) => region))}`
    case 'cluster-joined':
      return `${event.cluster.clusterId} is back and takes part from here on`
    case 'cluster-settled':
      return `${event.clusterId} was given the password by ${event.by}`
    case 'cluster-gone':
      return `${event.clusterId} does not exist any more: ${event.reason}`
    case 'superseded':
      return `${event.by} has given ${event.user} a newer password on ${event.clusterId}`
    case 'hsm-gone':
      return `${event.gone.hsmId} has left its cluster: ${event.gone.reason}`
    case 'targets-added':
      return `Added to their clusters, and part of it from here on: ${cutShort(event.roster.map(({ hsmId }) => hsmId))}`
    case 'other-serials':
      return `Other HSMs than before answered in ${event.clusterId}`
    case 'rollback-started':
      return `From here on it goes back${event.method === 'none' ? '; no HSM has to be given anything' : `, by ${event.method === 'sync' ? 'copies' : 'changes'}`}`
    case 'rollback-abandoned':
      return `It goes forward again: ${event.evidence}`
    case 'watched':
      return `Nobody was seen to use the old password for ${Math.round(event.ms / 1000)} s, before ${event.before}`
    case 'applications-told':
      return event.failure === null
        ? 'The command of --after-change succeeded, or there was none'
        : `The command of --after-change failed: ${event.failure}`
  }
}

/** What a copy does to a user that exists with another password. */
const COPIES: Readonly<Record<CopyVerdict, string>> = {
  accepted: 'HSMs take a copy of a user that exists',
  overwrites: 'A copy brings the password with it',
  refused: 'HSMs refuse a copy of a user that exists',
  'without-effect': 'A copy is taken and changes nothing',
  unsettled: 'Nobody knows what a copy does to a user that exists',
  unused: 'No copy is made',
}

const ACCEPTED = {
  'no-way-back': 'nothing could give the old password back',
  'another-credential': 'the store has lost the new password, and every HSM is given another one',
  'unproved-current':
    'the store has lost the old password, and what was typed in its place is given back without a login that shows it',
  'new-serials': 'AWS has replaced HSMs, which show other serial numbers',
} as const

const intentInWords = (intent: Intent): string => {
  const { user, hsmIds, credential } = intent
  const [password, where] = [passwordInWords(credential), cutShort(hsmIds)]
  switch (intent.act) {
    case 'change':
      return `give ${user} ${password} on ${where}`
    case 'copy':
      return `copy ${user} with ${password} from ${intent.from} to ${where}${intent.rehearsal ? ', as a rehearsal' : ''}`
    case 'login':
      return `log in as ${user} with ${password} on ${where}`
  }
}

/** @returns the end of a sentence */
export const answerInWords = (answer: Answer): string => {
  if (answer.kind === 'done') return 'done'
  if (answer.kind === 'refused') return `refused, ${REFUSED[answer.reason]}`
  return `no clear answer: ${answer.text}`
}

/** Names only what is odd, and counts that where there is much of it. */
const listedInWords = (hsms: readonly ListedHsm[]): string => {
  const odd = (['absent', 'inPart', 'locked', 'registered', 'dropped', 'otherId'] as const).flatMap((what) => {
    const users = new Set(hsms.flatMap((one) => one[what] ?? []))
    return users.size === 0 ? [] : [`${ODD[what]}: ${cutShort([...users])}`]
  })
  const different = new Set(hsms.flatMap((one) => (one.different ?? []).map(([user]) => user)))
  if (different.size > 0) odd.push(`other attributes than planned: ${cutShort([...different])}`)
  return [cutShort(hsms.map(({ hsmId }) => hsmId)), ...odd].join('; ')
}

const ODD = {
  absent: 'missing',
  inPart: 'missing on some HSM',
  locked: 'locked',
  registered: 'with a new second factor or quorum key',
  dropped: 'without its second factor or quorum key',
  otherId: 'under another ID',
} as const

const storeInWords = ({ act, phase }: Extract<JournalEvent, { type: 'store' }>): string => {
  const isDone = phase === 'read-back'
  if (act === 'put-pending')
    return isDone ? 'The store has returned the new password' : 'About to keep the new password in the store'
  if (act === 'promote')
    return isDone
      ? 'The new password is the current one in the store'
      : 'About to make the new password the current one in the store'
  return isDone ? 'The store has dropped the new password' : 'About to drop the new password from the store'
}

const packetInWords = (event: Extract<JournalEvent, { type: 'packet' }>): string => {
  if (event.phase === 'asked') return `Packet ${event.packet.number}: ${sentenceOf(event.packet)}`
  if (event.phase === 'signed') return `Packet ${event.number}: signed by ${event.by}`
  return `Packet ${event.number}: ${event.end === 'done' ? 'the HSMs took it' : `came to nothing (${event.end.replace('-', ' ')})`}`
}
