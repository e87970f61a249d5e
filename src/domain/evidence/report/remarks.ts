import { counted } from '../../counted.js'
import { cutShort } from '../../cut-short.js'
import type { Cell } from '../../rotation/cell.js'
import type { RotationDocument, ShownDebt } from '../../rotation/outcome.js'
import { inRow } from './words.js'

/** By what it is known that HSMs are as before, where that was not always a login. */
const knownBackInWords = ({ cells, direction }: RotationDocument): readonly string[] => {
  const count = (proof: Cell['proof']) => cells.filter((cell) => cell.state === 'old' && cell.proof === proof).length
  const [copies, untouched] = [count('copy'), count('untouched')]
  if (direction === 'forward' || copies + untouched === 0) return []
  const logins = count('login-current')
  if (logins + copies === 0) return ['Nothing was ever written there.']
  const were = (number: number, what: string) =>
    number === 0 ? [] : [`${number} ${number === 1 ? 'was' : 'were'} ${what}`]
  const parts = [
    ...were(logins, 'shown by a login'),
    ...were(copies, 'given back by a copy that reported success'),
    ...were(untouched, 'never written'),
  ]
  return [`Of ${counted(logins + copies + untouched, 'password')} ${inRow(parts)}.`]
}

/** Why it is not finished. */
const whyInWords = ({ outcome, error }: RotationDocument): readonly string[] => {
  if (error !== undefined) return error.code === 'PAUSED_AS_ASKED' ? [] : [`It stands still because ${error.message}.`]
  return outcome === 'paused'
    ? ['The journal ends in the middle of the work: somebody may be at it still, or was stopped.']
    : []
}

/** What must not be overlooked beside the verdict, a sentence each. */
export const remarksOn = (document: RotationDocument): readonly string[] => {
  const { debts, leftOut, unseenRegions, hookFailures = [], direction, gone, migrations = [] } = document
  const clusterOf = (debt: ShownDebt): readonly string[] => ('clusterId' in debt ? [debt.clusterId] : [])
  const lost = debts.flatMap(clusterOf)
  const byChoice = leftOut.filter((clusterId) => ![...lost, ...gone.flatMap(clusterOf)].includes(clusterId))
  const isForward = direction === 'forward'
  const owed = debts.flatMap(({ hsmId }) => hsmId ?? [])
  return [
    ...whyInWords(document),
    ...knownBackInWords(document),
    ...(owed.length === 0
      ? []
      : [
          `Left behind with the consent of the operator until it is back${isForward ? '' : ', perhaps on the new password'}: ${cutShort(owed)}.`,
        ]),
    ...(lost.length === 0 ? [] : [`Out of reach when it began, and still owed the new password: ${inRow(lost)}.`]),
    ...(byChoice.length === 0 || !isForward ? [] : [`Left on the old password by choice: ${inRow(byChoice)}.`]),
    ...(unseenRegions.length === 0 || !isForward
      ? []
      : [`Not looked at, because AWS did not answer there: ${inRow(unseenRegions.map(({ region }) => region))}.`]),
    ...migrations.map(
      ({ clusterId, rollbackUntil }) =>
        `${clusterId} was migrated to another HSM type; what brings that back until ${rollbackUntil} brings back the old password.`,
    ),
    ...hookFailures.map(({ hook }) => `What --${hook} names failed, and has to be run by hand.`),
  ]
}
