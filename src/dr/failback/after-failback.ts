// The advice after a failback that has run, whether it has ended the outage or has paused.

import { LockstepError, type Message } from '../../core/errors/errors.js'
import { RESTORE_ALL } from '../../family/keys/deleted-keys.js'
import { isAboutKeys } from '../../family/results/findings.js'
import {
  type Advice,
  commandNameOf,
  type FailbackAction,
  withoutAlternative,
  withPrecondition,
} from '../../next-step/advice.js'
import { adviseRotation, canRotate } from '../../next-step/change-advice.js'
import { chooseAdvice } from '../../next-step/choose-advice.js'
import type { AdviceInputs } from '../../next-step/facts.js'
import type { ChangeResult } from '../../rotation/model/change.js'

/** The largest number of keys that a step names in `--except`. */
const MAX_EXCEPTED = 10

/** The error that pauses a failback because a Region still lacks keys. */
export class UnsyncedKeysError extends LockstepError {
  /**
   * @param references the key references of the keys that couldn't be copied. It's empty if keys
   *   couldn't be listed, and null if a person has declined to copy them.
   * @param lacksOwner whether the inactive alternating user owns one of them, and can't log in
   */
  constructor(
    message: string | Message,
    readonly references: readonly string[] | null = [],
    readonly lacksOwner = false,
  ) {
    super('KEYS_MISSING', message)
  }
}

/** The error that pauses a failback because someone has deleted every key of a returning user. */
export class WipedUserError extends LockstepError {
  /** @param restore the values of `--restore` with which a failback gets those keys back */
  constructor(
    message: Message,
    remedy: string,
    readonly restore: readonly string[],
  ) {
    super('KEYS_MISSING', message, remedy)
  }
}

/**
 * Returns what to do after a failback. That is the advice after any change, except where the
 * failback knows more: which keys are missing, and that the traffic hasn't moved back yet.
 */
export function adviceAfterFailback(
  inputs: AdviceInputs,
  { outcome, error, findings }: Pick<ChangeResult, 'outcome' | 'error' | 'findings'>,
): Advice | null {
  // A resume or a repair would be refused while a cluster isn't ACTIVE, so its remedy comes first.
  const blockerRemedy = findings.find(({ code }) => code === 'CLUSTER_UNUSABLE')?.remedy ?? null
  const advice = chooseAdvice({ ...inputs, blockerRemedy })
  // A password that has fallen due meanwhile is left to the next job.
  if (outcome === 'done' || !advice) return null
  const { action } = advice

  const forKeys =
    action.type === 'dr failback' && adviceForKeys(inputs, { ...advice, action }, error)
  if (forKeys) return forKeys

  // A rollback is for one family, so it's no alternative to a resume of all.
  if (action.type === 'rotate resume' && inputs.family.suggestsAll(action.type))
    return withoutAlternative(advice)

  // The traffic can't move to a Region whose user may lack keys. The findings of the failback's key
  // sync have no Region. They don't count, since that sync has copied the outage's keys.
  const lacksKeys = findings.some((finding) => finding.region !== null && isAboutKeys(finding))
  // A resume may stop applications too, but its advice waits for the traffic already.
  const command = commandNameOf(action)
  const mayStopApplications = command === 'repair' || command === 'rotate start'
  const mustWait = mayStopApplications && !inputs.status.outage && !lacksKeys
  return mustWait ? withPrecondition('traffic-back', advice) : advice
}

/** Adapts the advice to fail back again if keys, or a value of `--except`, have caused the pause. */
function adviceForKeys(
  inputs: AdviceInputs,
  again: Advice & { readonly action: FailbackAction },
  error: LockstepError | null,
): Advice | null {
  const { action } = again
  if (error instanceof UnsyncedKeysError) {
    return {
      ...(adviceForRefusedKeyOwner(inputs, error) ?? again),
      alternative: error.references ? adviseLeavingKeys(action, error.references) : undefined,
    }
  }
  if (error instanceof WipedUserError) {
    const restore = [...(action.restore ?? []), ...error.restore]
    const restoring = { ...action, restore, onlyThisFamily: true }
    return { ...again, alternative: { action: restoring, reason: 'if-keys-deleted-by-mistake' } }
  }
  // Without its exceptions, `--restore all` would bring back more than the person has asked for.
  if (action.except && error?.code === 'USAGE')
    return {
      action: {
        ...action,
        except: undefined,
        restore: action.restore?.filter((value) => value !== RESTORE_ALL),
      },
      reason: 'excepted-key-unknown',
    }
  return null
}

/**
 * Advises a rotation if the keys' owner can't log in. That gives the inactive user a password, which
 * the next failback brings to the other Regions.
 */
function adviceForRefusedKeyOwner(inputs: AdviceInputs, error: UnsyncedKeysError): Advice | null {
  const remaining = {
    ...inputs,
    regions: inputs.regions.filter((region) => !inputs.returned.includes(region)),
  }
  if (!error.lacksOwner || !canRotate(remaining)) return null
  return adviseRotation(remaining, 'key-owner-refused')
}

/** Advises the same failback without these keys, or without any if they can't all be named. */
function adviseLeavingKeys(failback: FailbackAction, references: readonly string[]): Advice {
  const canName = references.length > 0 && references.length <= MAX_EXCEPTED
  const except = [...(failback.except ?? []), ...references]
  return {
    action: {
      ...failback,
      ...(canName ? { except } : { withoutKeys: true }),
      onlyThisFamily: true,
    },
    reason: 'if-keys-unneeded',
  }
}
