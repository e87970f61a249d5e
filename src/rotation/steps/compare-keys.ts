import { hasCode, LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { sameName, type UserKey, userName, userOfKey } from '../../common/hsm-user.js'
import type { UnsharedKey } from '../../common/problems/rotation.js'
import type { HsmSession, TokenKey } from '../../hsm/hsm-client.js'
import { whereOf } from '../../hsm/target.js'
import { claimLabels, labelOf } from '../../locks/failed-logins/login-gate.js'
import { isPossiblePassword } from '../../secrets/password.js'
import type { OwningRun } from '../engine/run.js'
import { userOf } from '../record/alternate.js'
import { isMissing } from './inspect.js'
import { type Job, logInOnce } from './verify.js'

/**
 * A placeholder in the advice. A listing may not show the owner of a key that a third user has
 * shared.
 */
const UNKNOWN_OWNER = 'OWNER'

interface KeyListing {
  readonly user: UserKey
  readonly keys: readonly Pick<TokenKey, 'reference' | 'label' | 'owner' | 'users'>[]
}

/**
 * Checks that both users see the same token keys on one cluster. An admin's listing has no owners,
 * so each logs in.
 * @throws {LockstepError} `KEYS_NOT_SHARED`
 */
export const compareKeys = async (run: OwningRun, inUse: Job, standby: Job): Promise<void> => {
  if (run.recorder.state.step !== 'keys') await run.recorder.emit({ type: 'step', step: 'keys' })
  const listings = [await listKeysInUse(run, inUse), await listKeys(run, standby)]
  const where = whereOf(inUse.state.target)
  const keys = unsharedKeys(listings)
  if (keys.length > 0)
    throw new LockstepError({ code: 'KEYS_NOT_SHARED', where, keys, count: keys.length })
  await run.recorder.emit({ type: 'keys', where, count: listings[0]?.keys.length ?? 0 })
  inUse.state.hasSameKeys = true
}

/** If only some clusters accept a claim, the user in use has that password there. */
const listKeysInUse = async (run: OwningRun, job: Job): Promise<KeyListing> => {
  const { current = null, claim } = run.labels[0] ?? {}
  const { knowsOld, users } = run.ownership.record
  if (knowsOld || !claim?.password || userOf(users, claim) !== job.user)
    return listKeys(run, job, labelOf(current))

  const labels = claimLabels(claim)
  const password = claim.password
  const { target } = job.state
  const { row } = job.progress
  const bothRefusedAt = await run.gate.refusedAt(userOfKey(job.user), target, labels.both)
  const hadItsTurn = row !== null && (await run.gate.wastesLastLogin(row, target, labels.claim))
  try {
    if (bothRefusedAt === null && !hadItsTurn && isPossiblePassword(password))
      return await listKeys(run, { ...job, password }, labels.claim)
  } catch (error) {
    if (!hasCode(error, 'USER_IN_USE_REFUSED')) throw error
  }
  return listKeys(run, job, labels.both)
}

/** @param label under which a refusal is remembered */
const listKeys = async (run: OwningRun, job: Job, label?: string): Promise<KeyListing> => {
  const { user, which, state, progress } = job
  const where = whereOf(state.target)
  if (progress.row === null || isMissing(progress.row))
    throw new LockstepError({ code: 'USER_MISSING', where, user })

  // Each `resume` would add another failed login, to the user that applications depend on.
  const wasRefused =
    label !== undefined && (await run.gate.refusedAt(progress.row, state.target, label)) !== null
  let keys: readonly TokenKey[] | undefined
  const whileLoggedIn = async (session: HsmSession) => {
    keys = await session.listKeys?.(state.target)
  }
  if (!wasRefused) await logInOnce(run, job, progress.row, { label, whileLoggedIn })
  if (keys !== undefined) return { user, keys }
  throw new LockstepError({
    code: which === 'old' ? 'USER_IN_USE_REFUSED' : 'NOT_VERIFIED',
    where,
    user,
  })
}

/**
 * Applications may create and delete keys between the two listings, so what a key says about its
 * users counts too.
 */
export const unsharedKeys = (listings: readonly KeyListing[]): readonly UnsharedKey[] => {
  const sightings = listings.flatMap(({ user, keys }) =>
    keys.map((key) => ({ ...key, seenBy: userName(user) })),
  )
  return [...groupBy(sightings, ({ reference }) => reference).values()].flatMap((same) => {
    const { reference, label } = same[0]
    const owner = same.find((key) => key.owner !== null)?.owner ?? UNKNOWN_OWNER
    const canUse = (name: string): boolean => {
      const shares = same.flatMap(({ users }) => users.filter((user) => sameName(user.name, name)))
      if (shares.length > 0) return shares.every(({ isEverywhere }) => isEverywhere)
      return same.some((key) => key.seenBy === name)
    }
    const lacking = listings.map(({ user }) => userName(user)).filter((name) => !canUse(name))
    return lacking.map((shareWith) => ({ reference, label, owner, shareWith }))
  })
}
