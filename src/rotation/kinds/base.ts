import type { ChangeKind } from '../model/change-kind.js'
import { failoverStepIfLost } from '../model/remedies.js'

/** What most kinds of change do. Each kind begins with this, and says only where it differs. */
export const BASE_KIND: Omit<ChangeKind, 'name' | 'choose'> = {
  restartsAll: false,
  sources: () => ({ current: [], next: [] }),
  requireReady() {},
  confirmCurrent: async () => [],
  needsNoChange: () => false,
  notes: () => [],
  remedyForUnusableRegion: failoverStepIfLost,
  toRepeat: null,
  rejoin: null,
}
