// A rollback, `rotate rollback`: sets the password from before the last rotation in every Region.

import { type Hint, LockstepError } from '../../common/errors.js'
import { emptySlots, loginsOf } from '../../regions/slots.js'
import { isKnown, isUnfinished, rollbackTarget, wantedGeneration } from '../../state/history.js'
import { setAsNewHints, skipOrFailoverHints, typeItHints } from '../advice.js'
import type { ChangeKind } from '../change-kind.js'
import { requireNotSetByHand, servedAnywhere } from '../current-passwords.js'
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
    notes: notesOnRepetition,
    hintsForUnusableRegion: skipOrFailoverHints,
    rerun: () => null,
  }
}

function requireReady(situation: Situation, given: GivenPasswords): void {
  const { family } = situation
  const logins = loginsOf(family.settings, rollbackTarget(storedHistory(situation)))
  if (emptySlots(family.settings, logins).length > 0) {
    throw new LockstepError(
      'PASSWORD_UNKNOWN',
      `${family.settings.name} has no previous password to roll back to`,
      hintsWithoutTarget(situation),
    )
  }
  requireNotSetByHand(situation, given, 'rollback', logins)
}

/** A rotation refuses a password that is still in a secret, but a repair takes it from a person. */
function hintsWithoutTarget(situation: Situation): Hint[] {
  const history = storedHistory(situation)
  const served = servedAnywhere(situation).find((login) => !isKnown(history, login))
  if (served)
    return typeItHints(
      situation,
      served.user,
      'If a secret still has the previous password, return to it.',
    )
  const { alternate, users } = situation.family.settings
  if (alternate) return []
  return setAsNewHints(situation, users[0], 'If you know the previous password, return to it.')
}

function choose(situation: Situation): Choice {
  const history = storedHistory(situation)
  const target = rollbackTarget(history)
  if (target === undefined) return nothingToSet(situation)
  const decided = withOwnDecision(situation, history, target, { kind: 'rollback' })
  return wantedEverywhere(situation, decided)
}

function notesOnRepetition(situation: Situation): string[] {
  const isUnderWay = situation.regions.some(({ region }) => isUnfinished(region.state.document))
  const history = storedHistory(situation)
  if (isUnderWay || rollbackTarget(history)?.id !== wantedGeneration(history)?.id) return []
  return [
    'You have already rolled back. This sets the same password again, and goes no further back.',
  ]
}
