// A rollback, `rotate rollback`: sets the password from before the last rotation in every Region.

import { LockstepError } from '../../core/errors/errors.js'
import type { Step } from '../../core/errors/step.js'
import { formatMinute } from '../../core/text/format.js'
import { typeCurrentPassword } from '../../family/next-step/change-steps.js'
import { credentialsOf, fillsAllSlots } from '../../family/secrets/credentials.js'
import {
  desiredGeneration,
  isKnown,
  isUnfinished,
  lastRotation,
  rollbackTarget,
} from '../../family/state/history.js'
import {
  type Choice,
  desiredEverywhere,
  type GivenPasswords,
  nothingToSet,
  type Situation,
  storedHistory,
  withOwnDecision,
} from '../model/change-context.js'
import type { ChangeKind } from '../model/change-kind.js'
import { publishedInSituation, requireNotSetByHand } from '../model/current-passwords.js'
import { inputsOf, stepForRefusedPassword } from '../model/remedies.js'
import { USUAL_KIND } from './base.js'

export function rollbackKind(): ChangeKind {
  return {
    ...USUAL_KIND,
    name: 'rollback',
    password: 'stored',
    bakes: false,
    requireReady,
    choose,
    notes: notesOnRollback,
  }
}

function requireReady(situation: Situation, given: GivenPasswords): void {
  const { family } = situation
  const credentials = credentialsOf(family.settings, rollbackTarget(storedHistory(situation)))
  if (!fillsAllSlots(family.settings, credentials)) {
    throw new LockstepError(
      'PASSWORD_UNKNOWN',
      `${family.settings.name} has no previous password to roll back to`,
      remedyWithoutTarget(situation),
    )
  }
  requireNotSetByHand(situation, given, 'rollback', credentials)
}

/** A rotation refuses a password that is still in a secret, but a repair takes it from a person. */
function remedyWithoutTarget(situation: Situation): Step | null {
  const history = storedHistory(situation)
  const published = publishedInSituation(situation).find(
    (credential) => !isKnown(history, credential),
  )
  if (published) {
    const instruction = 'If a secret still has the previous password, type it:'
    return typeCurrentPassword(inputsOf(situation), published.user, instruction)
  }
  const { alternate, users } = situation.family.settings
  const instruction = 'If you know the previous password, type it as the new one:'
  return alternate ? null : stepForRefusedPassword(situation, users[0], instruction)
}

function choose(situation: Situation): Choice {
  const history = storedHistory(situation)
  const target = rollbackTarget(history)
  if (target === undefined) return nothingToSet(situation)
  const decided = withOwnDecision(situation, history, target, { kind: 'rollback' })
  return desiredEverywhere(situation, decided)
}

/** Says which rotation is undone, since a person may have pasted this command without knowing that. */
function notesOnRollback(situation: Situation): string[] {
  const isUnderWay = situation.regions.some(({ region }) => isUnfinished(region.state.document))
  const history = storedHistory(situation)
  const rotation = lastRotation(history)
  if (rotation === undefined) return []
  if (!isUnderWay && rotation.previous === desiredGeneration(history)?.id)
    return [
      'You have already rolled back. This sets the same password again, and goes no further back.',
    ]
  const undone = `This undoes the rotation of ${formatMinute(rotation.at)}`
  return [rotation.reason ? `${undone}, whose reason was: ${rotation.reason}` : `${undone}.`]
}
