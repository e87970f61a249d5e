// A rollback, `rotate rollback`: sets the password from before the last rotation in every Region.

import { LockstepError } from '../../core/errors/errors.js'
import type { Step } from '../../core/steps/step.js'
import { credentialsOf, hasAllCredentials } from '../../family/secrets/credentials.js'
import {
  desiredGeneration,
  isKnownCredential,
  isUnfinished,
  lastRotation,
  rollbackTarget,
} from '../../family/state/history.js'
import { adviseTypingCurrent } from '../../next-step/change-advice.js'
import { toStep } from '../../next-step/to-step.js'
import {
  type ChangeContext,
  type DesiredPasswords,
  desiredEverywhere,
  type GivenPasswords,
  nothingToSet,
  storedHistory,
  withCallerDecision,
} from '../model/change-context.js'
import type { ChangeKind } from '../model/change-kind.js'
import { allPublishedCredentials, requireNoDrift } from '../model/current-passwords.js'
import type { PlanNote } from '../model/plan-note.js'
import { adviceInputsOfChange, stepForRefusedPassword } from '../model/remedies.js'
import { BASE_KIND } from './base.js'

/** Returns the kind of change for `rotate rollback`, which sets the previous password again. */
export function rollbackKind(): ChangeKind {
  return {
    ...BASE_KIND,
    name: 'rollback',
    requireReady,
    choosePasswords,
    notes: notesOnRollback,
  }
}

function requireReady(context: ChangeContext, givenPasswords: GivenPasswords): void {
  const { family } = context
  const credentials = credentialsOf(family.settings, rollbackTarget(storedHistory(context)))
  if (!hasAllCredentials(family.settings, credentials)) {
    throw new LockstepError(
      'PASSWORD_UNKNOWN',
      `${family.settings.name} has no previous password to roll back to`,
      remedyWithoutTarget(context),
    )
  }
  requireNoDrift(context, givenPasswords, 'rollback', credentials)
}

/**
 * Returns the remedy if the state has no password to roll back to. If a secret has a password that
 * the state lacks, the remedy is a repair, since a rotation would refuse that one as not new.
 */
function remedyWithoutTarget(context: ChangeContext): Step | null {
  const history = storedHistory(context)
  const published = allPublishedCredentials(context).find(
    (credential) => !isKnownCredential(history, credential),
  )
  if (published) {
    const advice = adviseTypingCurrent(
      adviceInputsOfChange(context),
      published.user,
      'if-secret-has-previous',
    )
    return toStep(advice, context.family)
  }
  const { alternate, users } = context.family.settings
  return alternate ? null : stepForRefusedPassword(context, users[0], 'if-previous-known')
}

function choosePasswords(context: ChangeContext): DesiredPasswords {
  const history = storedHistory(context)
  const target = rollbackTarget(history)
  if (target === undefined) return nothingToSet(context)
  const newHistory = withCallerDecision(context, history, target, { kind: 'rollback' })
  return desiredEverywhere(context, newHistory)
}

/**
 * Returns a note on which rotation is undone, or that it was undone already. A person may have
 * pasted this command without knowing that.
 */
function notesOnRollback(context: ChangeContext): PlanNote[] {
  const isUnderWay = context.regions.some(({ region }) => isUnfinished(region.state.document))
  const history = storedHistory(context)
  const rotation = lastRotation(history)
  if (rotation === undefined) return []
  if (!isUnderWay && rotation.previous === desiredGeneration(history)?.id)
    return [{ type: 'already-rolled-back' }]
  return [{ type: 'undoes-rotation', at: rotation.at, reason: rotation.reason }]
}
