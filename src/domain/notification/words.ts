import { cutShort } from '../cut-short.js'
import { oneLine, type RotationDocument, type ShownDebt } from '../rotation/outcome.js'
import type { Notification } from './notification.js'

type Untold = Omit<Notification, 'text'>

/**
 * A notification in one line, with the command that helps last, so that it can be pasted.
 * @param stands the rotation, where it is that of this run
 * @param paid what another rotation has paid
 */
export const textOf = (told: Untold, stands: RotationDocument | null, paid: readonly string[]): string => {
  const { event, error, approval, operator, rotationId, command, stage } = told
  const who = named(told, stands)
  const by = `by ${operator.user} on ${operator.host}`
  const now = stands === null ? '' : oneLine(stands.cells, stands.direction === 'back' ? 'old' : 'new')
  // Which HSMs are to be done says nothing yet.
  const [far] = now.split(',')
  const why = error === null ? [] : [error.message]
  switch (event) {
    case 'started':
    case 'rollback-started':
      return sentence(`${who} has begun: ${far}, ${by}`)
    case 'resumed':
      return sentence(`${who} goes on: ${far}, ${by}`)
    case 'approval-needed':
      return sentence(
        `${who} waits for signatures until ${approval?.expiresAt}`,
        approval?.request,
        `the packet is ${approval?.places.join(' and ')}`,
      )
    case 'paused':
      return sentence(`${who} paused at ${stage ?? 'its beginning'}: ${now}`, ...why, resume(told))
    case 'completed':
      return sentence(`${who} is completed: ${now}`, ...why)
    case 'rolled-back':
      return sentence(`${who} is completed: ${now}`, doubtful(stands), owed(told.debts), ...why)
    case 'completed-with-debt':
      return sentence(`${who} is completed with debt: ${now}`, owed(told.debts), ...why, pay(told))
    case 'debt-paid':
      return paid.length === 0
        ? sentence(`${who} owes nothing any more`, now)
        : sentence(`${who}: its debt is paid, ${by}`, cutShort(paid))
    case 'failed':
      return rotationId === null
        ? sentence(`lockstep ${command}${told.family === null ? '' : ` ${told.family}`} did not begin`, ...why)
        : sentence(
            `${who}: lockstep ${command} failed`,
            ...why,
            `how it stands: lockstep rotate status --rotation ${rotationId}`,
          )
  }
}

/** What is told of, and whose it is. */
const named = ({ event, family, rotationId, users }: Untold, stands: RotationDocument | null): string => {
  const what = stands?.procedure === 'repair' ? 'repair' : 'rotation'
  const whose = family ?? cutShort(users)
  const id = [what, rotationId ?? '', ...(whose === '' ? [] : ['of', whose])].filter((word) => word !== '').join(' ')
  return event === 'rollback-started' || stands?.direction === 'back'
    ? `Rollback of ${id}`
    : `${id[0]?.toUpperCase()}${id.slice(1)}`
}

/** Parts that say something, on one line. */
const sentence = (...parts: readonly (string | null | undefined)[]): string =>
  parts
    .filter((part) => part)
    .join('; ')
    .replace(/\s+/g, ' ')

/** What `lockstep` itself suggests goes on best; it may need another flag. */
const resume = ({ error, rotationId }: Untold): string => {
  const command = `lockstep rotate resume --rotation ${rotationId}`
  const suggested = error?.suggestions.find((one) => one.startsWith(command))
  return `resume with: ${suggested?.split('   ')[0] ?? command}`
}

const owed = (debts: readonly ShownDebt[]): string | null =>
  debts.length === 0
    ? null
    : `owed: ${cutShort(debts.map((debt) => `${debt.hsmId ?? debt.clusterId} (${debt.reason})`))}`

const pay = ({ rotationId, debts }: Untold): string | null =>
  debts.length === 0 ? null : `pay it with: lockstep rotate resume --rotation ${rotationId}`

const doubtful = (stands: RotationDocument | null): string | null => {
  const count = stands?.withoutProof.length ?? 0
  return count === 0 ? null : `${count} of them without proof that they held it before`
}
