import { chooseAdvice } from '../../next-step/choose-advice.js'
import type { ChangeKind } from '../model/change-kind.js'
import { failoverStepIfLost } from '../model/remedies.js'

/** The default behavior of a kind of change. Each kind spreads this, and overrides what differs. */
export const BASE_KIND: Omit<ChangeKind, 'name' | 'choosePasswords'> = {
  restartsAll: false,
  isResume: false,
  passwordSources: () => ({ current: [], next: [] }),
  requireReady() {},
  verifyCurrentPasswords: async () => [],
  needsNoChange: () => false,
  needsOnlyRestart: () => false,
  notes: () => [],
  remedyForUnusableRegion: failoverStepIfLost,
  remedyForMissingRoute: () => null,
  chooseAdvice,
  rerunAfterPause: null,
  rejoin: null,
}
