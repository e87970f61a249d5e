// A rollback, `rotate rollback`: sets the password from before the last rotation in every Region.

import { typeCurrentPassword } from '../../advice/changes.js'
import type { Step } from '../../advice/step.js'
import { LockstepError } from '../../common/errors.js'
import { formatMinute } from '../../common/text.js'
import { emptySlots, loginsOf } from '../../regions/slots.js'
import {
  isKnown,
  isUnfinished,
  lastRotation,
  rollbackTarget,
  wantedGeneration,
} from '../../state/history.js'
import type { ChangeKind } from '../change-kind.js'
import { requireNotSetByHand, servedAnywhere } from '../current-passwords.js'
import { failOverIfLost, inputsOf, stepForRefusedPassword } from '../remedies.js'
import {
  type Choice,
  type GivenPasswords,
  NO_SOURCES,
  nothingToSet,
  type Situation,
  storedHistory,
  wantedEverywhere,
  withOwnDecision,
} from '../situation.js'
import { HsmWriter } from '../steps/hsm-writer.js'

export function rollbackKind(): ChangeKind {
  return {
    name: 'rollback',
    rules: {
      password: 'stored',
      hasApplications: true,
      isStaged: true,
      bakes: false,
      applicationsStop: 'where-replaced',
      onlyRestoresService: false,
      takesLeases: false,
      replacesDamagedState: true,
      refusesUnfinished: false,
      awaitsAllLateCommands: false,
      keepsAllGenerations: false,
    },
    Writer: HsmWriter,
    sources: () => NO_SOURCES,
    requireReady,
    confirmCurrent: async () => [],
    choose,
    leavesAlone: () => false,
    notes: notesOnRollback,
    remedyForUnusableRegion: failOverIfLost,
    toRepeat: null,
  }
}

function requireReady(situation: Situation, given: GivenPasswords): void {
  const { family } = situation
  const logins = loginsOf(family.settings, rollbackTarget(storedHistory(situation)))
  if (emptySlots(family.settings, logins).length > 0) {
    throw new LockstepError(
      'PASSWORD_UNKNOWN',
      `${family.settings.name} has no previous password to roll back to`,
      remedyWithoutTarget(situation),
    )
  }
  requireNotSetByHand(situation, given, 'rollback', logins)
}

/** A rotation refuses a password that is still in a secret, but a repair takes it from a person. */
function remedyWithoutTarget(situation: Situation): Step | null {
  const history = storedHistory(situation)
  const served = servedAnywhere(situation).find((login) => !isKnown(history, login))
  if (served) {
    const instruction = 'If a secret still has the previous password, type it:'
    return typeCurrentPassword(inputsOf(situation), served.user, instruction)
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
  return wantedEverywhere(situation, decided)
}

/** Says which rotation is undone, since a person may have pasted this command without knowing that. */
function notesOnRollback(situation: Situation): string[] {
  const isUnderWay = situation.regions.some(({ region }) => isUnfinished(region.state.document))
  const history = storedHistory(situation)
  const rotation = lastRotation(history)
  if (rotation === undefined) return []
  if (!isUnderWay && rotation.previous === wantedGeneration(history)?.id)
    return [
      'You have already rolled back. This sets the same password again, and goes no further back.',
    ]
  const undone = `This undoes the rotation of ${formatMinute(rotation.at)}`
  return [rotation.reason ? `${undone}, whose reason was: ${rotation.reason}` : `${undone}.`]
}
