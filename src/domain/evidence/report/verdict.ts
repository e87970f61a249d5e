import { EXIT } from '../../errors.js'
import { groupBy } from '../../group-by.js'
import type { Cell, CellState } from '../../rotation/cell.js'
import { exitCodeFor, type RotationDocument } from '../../rotation/outcome.js'
import { remarksOn } from './remarks.js'
import type { Verdict } from './report.js'
import { inRow, usersInWords } from './words.js'

/**
 * How a rotation stands, in one sentence, and what must not be overlooked beside it.
 */
export const verdictOf = (document: RotationDocument): Verdict => {
  const [sentence, remarks] = [`${sentenceOf(document)}.`, remarksOn(document)]
  const code = exitCodeFor(document)
  return { standing: code === EXIT.paused ? 'open' : code === EXIT.done ? 'done' : 'owed', sentence, remarks }
}

const sentenceOf = (document: RotationDocument): string => {
  const { cells, outcome, direction, stage } = document
  const isBack = direction === 'back'
  const hsms = groupBy(cells, ({ hsmId }) => hsmId)
  if (hsms.size === 0) return 'Newer rotations have given its users other passwords on every HSM'
  const isThere = isBack ? asBefore(document) : ({ state }: Cell) => state === 'new'
  const there = [...hsms.values()].filter((its) => its.every(isThere))
  const begun =
    outcome === 'paused' ? `Not finished, ${isBack ? 'going back, ' : ''}at ${stage}: ` : isBack ? 'Rolled back: ' : ''
  const left = [...hsms.values()].filter((its) => !its.every(isThere))
  const isSeveral = there.length > 1 && left.length > 0
  // What nobody could see may be there all the same.
  const holds = there.length === 0 ? 'is known to hold' : isSeveral ? 'hold' : 'holds'
  const what = isBack
    ? `${holds} what ${isSeveral ? 'they' : 'it'} held before for ${usersInWords(document.users)}`
    : heldInWords(there.flat(), holds, document)
  return capital(`${begun}${howMany(there.length, hsms.size)} ${what}${restInWords(left, isThere, isBack)}`)
}

const howMany = (there: number, all: number): string => {
  if (there === 0) return 'no HSM'
  if (there < all) return `${there} of ${all} HSMs`
  return all === 1 ? 'the only HSM' : `every one of ${all} HSMs`
}

/** What HSMs hold, and by what that is known: nothing more than the weakest proof among them. @param holds the verb */
const heldInWords = (cells: readonly Cell[], holds: string, document: RotationDocument): string => {
  const { procedure, users, from, store } = document
  const passwords = `${users.length === 1 ? 'password' : 'passwords'} of ${usersInWords(users)}`
  const kept = from === undefined ? `${store ?? 'the store'} keeps` : `${from} holds`
  const which = procedure === 'rotate' ? `the new ${passwords}` : `the ${passwords} that ${kept}`
  const held = `${holds} ${which}`
  const login = users.length === 1 ? 'a login' : 'a login of each user'
  const isProved = ({ proof }: Cell) => proof.startsWith('login')
  if (cells.length === 0) return held
  if (!cells.some(isProved)) return `${held}, which no login has proved`
  if (!cells.every(isProved)) return `${held}, which not every one has proved by a login`
  const isAlone = new Set(cells.map(({ hsmId }) => hsmId)).size === 1
  if (cells.every(({ evidence }) => evidence === 'hsm'))
    return `${held}, proved by ${login}${isAlone ? '' : ' on each'}`
  // Whoever logs in on a whole cluster has not asked each HSM.
  const clusters = new Set(cells.map(({ clusterId }) => clusterId)).size
  const where = isAlone ? 'its cluster' : clusters === 1 ? 'their cluster' : 'each of their clusters'
  // A repair writes only where something else was found.
  const given = procedure === 'rotate' ? `${holds === 'hold' ? 'were' : 'was'} given ${which}` : held
  return `${given}, and ${where} accepted ${login}${users.length === 1 ? ' with it' : ''}`
}

/** @param left HSMs that are not where they are going, with their cells */
const restInWords = (left: readonly (readonly Cell[])[], wanted: (cell: Cell) => boolean, isBack: boolean): string => {
  const groups = new Map<Predicate, number>()
  for (const cells of left) {
    const states = new Set(cells.filter((cell) => !wanted(cell)).map(({ state }) => state))
    const [state] = states
    const isWhole = states.size === 1 && !cells.some(wanted)
    const words = isWhole && state !== undefined ? STANDS[isBack ? 'back' : 'forward'][state] : SOME_USERS
    groups.set(words, (groups.get(words) ?? 0) + 1)
  }
  const parts = [...groups].map(([[one, several], count]) => `${count} ${count === 1 ? one : several}`)
  return parts.length === 0 ? '' : `; ${inRow(parts)}`
}

/** Of one HSM, and of several. */
type Predicate = readonly [one: string, several: string]

const SOME_USERS: Predicate = ['holds that for some users only', 'hold that for some users only']

const FORWARD: Readonly<Record<CellState, Predicate>> = {
  old: ['is as before', 'are as before'],
  new: ['holds the new one', 'hold the new one'],
  other: ['was written by somebody else', 'were written by somebody else'],
  locked: ['has the user locked', 'have the user locked'],
  absent: ['lacks the user', 'lack the user'],
  unreachable: ['is out of reach', 'are out of reach'],
  unknown: ['is not known', 'are not known'],
}

const GIVEN = 'given the old password of another HSM, which nobody has proved to be its own'

const STANDS = {
  forward: FORWARD,
  back: { ...FORWARD, old: [`was ${GIVEN}`, `were ${GIVEN}`] },
} as const

/** Also of a user that was missing, and is so again. */
const asBefore = ({ withoutProof, debts }: RotationDocument): ((cell: Cell) => boolean) => {
  const unproved = new Set(withoutProof.map(({ user, hsmId }) => `${hsmId} ${user}`))
  const owed = new Set(debts.map(({ hsmId }) => hsmId))
  return ({ user, hsmId }) => !owed.has(hsmId) && !unproved.has(`${hsmId} ${user}`)
}

const capital = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}`
