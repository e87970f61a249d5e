import { OLD_BATCH_PASSWORD, OLD_PASSWORD } from '../helpers/families.js'
import { BATCH_USER, endOf, falseClaims } from '../helpers/site.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'
import type { HostName } from './hosts.js'
import type { Stage } from './stage.js'

/** The passwords on the HSMs and in the store, as `old`, `new` or `other`. */
export const readPasswords = async (stage: Stage) => {
  const { site, variant } = stage
  const readUser = async (user: string) => {
    const labels = await stage.stored(user)
    const words = {
      [NEW_PASSWORD]: 'new',
      [user === BATCH_USER ? OLD_BATCH_PASSWORD : OLD_PASSWORD]: 'old',
    }
    const [pending, current, previous] = [labels.pending, labels.current, labels.previous].map(
      (version) => version?.password && (words[version.password.reveal()] ?? 'other'),
    )
    // Of two users that alternate, only the one that AWSCURRENT names matters to applications.
    const onHsms = [...(await site.passwordsByHsm(labels.current?.user ?? user)).values()]
    return { user, onHsms, pending, current, previous }
  }
  const users = await Promise.all(
    (variant.alternate ? variant.users.slice(0, 1) : variant.users).map(readUser),
  )
  const everywhere = (password: string) =>
    users.every(({ onHsms }) => onHsms.every((word) => word === password))
  const record = await stage.openRecord()
  const isPromoted = users.some(({ current }) => current === 'new')
  return {
    users,
    everywhere,
    isOpen: record !== undefined,
    isPromoted,
    /** The new password is current, or its promotion may be on its way. */
    isFinal: isPromoted || (record?.finishing === true && record.direction === 'forward'),
    isSwitchedToRollback: record?.direction === 'back',
  }
}

type Passwords = Awaited<ReturnType<typeof readPasswords>>
type View = Awaited<ReturnType<Stage['run']>>

/**
 * Checks what must be true at any moment.
 * @param hosts where `status` runs; if there are two, the second also writes a report
 * @returns the violations
 */
export const checkInvariants = async (
  stage: Stage,
  hosts: readonly HostName[] = ['A', 'B'],
): Promise<string[]> => {
  const passwords = await readPasswords(stage)
  const violations = [...checkPasswords(stage, passwords), ...(await checkNoneLocked(stage))]
  const views = [
    ...hosts.map((host) => ['status', host] as const),
    ...hosts.slice(1).map((host) => ['report', host] as const),
  ]
  for (const [command, host] of views) {
    const view = await stage.run(command, host)
    const claims = [...(await falseClaims(stage.site, view)), ...checkView(stage, view, passwords)]
    violations.push(...claims.map((claim) => `${command} on ${host}: ${claim}`))
  }
  return violations
}

const checkPasswords = (stage: Stage, passwords: Passwords): string[] => {
  const { users, everywhere, isOpen, isPromoted } = passwords
  const violations: string[] = []
  const isUntouched = !isOpen && everywhere('old')
  for (const { user, onHsms, pending, current, previous } of isUntouched ? [] : users) {
    const lost = onHsms.filter((password) => ![pending, current, previous].includes(password))
    if (lost.length > 0) violations.push(`the store lacks the ${lost[0]} password of ${user}`)
  }
  if (isPromoted && !everywhere('new'))
    violations.push('the new password is current, but not on every HSM')
  if (stage.variant.alternate && !everywhere(users[0]?.current ?? 'old'))
    violations.push('an HSM refuses what AWSCURRENT has')
  return violations
}

const checkNoneLocked = async ({ site }: Stage): Promise<string[]> =>
  (await site.hsmStates()).flatMap(({ hsmId, users }) =>
    users.filter(({ locked }) => locked).map(({ name }) => `${name} is locked on ${hsmId}`),
  )

/** Returns what a status or a report says that the passwords contradict. */
const checkView = (stage: Stage, view: View, passwords: Passwords): string[] => {
  const claims: string[] = []
  if (![0, 3, 4, 5].includes(view.exitCode ?? 1)) claims.push(endOf(view))
  const outcome = falseOutcome(stage, view, passwords)
  if (outcome !== null) claims.push(outcome)
  if (view.json.journalCheck === 'modified') claims.push('the journal was modified')
  return claims
}

const falseOutcome = (stage: Stage, view: View, passwords: Passwords): string | null => {
  const { everywhere, isOpen, isPromoted } = passwords
  const { outcome } = view.json
  switch (outcome) {
    case 'completed':
      return isPromoted && everywhere('new') ? null : outcome
    case 'rolled-back':
      return everywhere('old') ? null : outcome
    case 'refused':
      if (isOpen) return 'refused, but a password is pending'
      return everywhere('old') ? null : outcome
    case 'paused':
    case 'running':
      return falseRollback(stage, view, passwords)
    case undefined:
      return isOpen || isPromoted ? endOf(view) : null
    default:
      return null
  }
}

const falseRollback = (stage: Stage, { json }: View, { isFinal }: Passwords): string | null => {
  const isTooLate = isFinal && !stage.variant.alternate
  const { possible } = json.rollback
  return possible === isTooLate ? `rollback possible: ${possible}` : null
}

/** Continues what host A has left. @returns the violations */
export const checkContinuation = async (
  stage: Stage,
  command: 'resume' | 'rollback',
  host: HostName,
): Promise<string[]> => {
  const before = await readPasswords(stage)
  // A takeover breaks the lease of host A. Without a record, there is nothing to take over.
  if (host === 'B' && !before.isOpen) await stage.table?.expire()
  const ended = await stage.run(command, host)
  const violations = [...(await falseClaims(stage.site, ended))]
  const expectEnd = async (end: string, allowed: RegExp, password: string) => {
    if (!allowed.test(end)) violations.push(`ended with ${end}`)
    const { users, everywhere } = await readPasswords(stage)
    if (!everywhere(password)) violations.push(`not every HSM has the ${password} password`)
    if (users.some(({ pending }) => pending)) violations.push('a password is still pending')
    if (users.some(({ current }) => (current ?? 'old') !== password))
      violations.push(`the ${password} one isn't current`)
  }

  if (!before.isOpen && !before.isPromoted) {
    // Host A stopped before the pending record, or after a rollback had ended.
    await expectEnd(
      endOf(ended),
      /^(0 rolled-back|3 refused KILLED|3 NO_ROTATION|3 STORE_MISSING)$/,
      'old',
    )
    await expectEnd(endOf(await stage.run('start', host)), /^0 completed$/, 'new')
  } else if (before.isFinal && command === 'rollback' && !stage.variant.alternate) {
    // A refusal doesn't wait for the removal of a record that had ended. The next command does.
    if (!before.isOpen) await stage.run('resume', host)
    await expectEnd(endOf(ended), /^6 completed ROLLBACK_TOO_LATE$/, 'new')
  } else if (before.isSwitchedToRollback || command === 'rollback')
    await expectEnd(endOf(ended), /^0 rolled-back$/, 'old')
  else await expectEnd(endOf(ended), /^0 completed$/, 'new')
  return [...violations, ...(await checkInvariants(stage, [host === 'A' ? 'B' : 'A']))]
}
