import { HsmWriter } from '../apply/hsm-writer.js'
import type { ChangeKind } from '../model/change-kind.js'
import { failOverIfLost } from '../model/remedies.js'

/** What most kinds of change do. Each kind begins with this, and says only where it differs. */
export const USUAL_KIND: Omit<ChangeKind, 'name' | 'password' | 'choose'> = {
  hasApplications: true,
  isStaged: true,
  bakes: true,
  applicationsStop: 'where-replaced',
  onlyRestoresService: false,
  setsInactiveUser: false,
  skipsLost: true,
  retriesStoredOnce: false,
  takesLeases: false,
  replacesDamagedState: true,
  refusesUnfinished: false,
  awaitsAllInFlightWrites: false,
  keepsAllGenerations: false,
  Writer: HsmWriter,
  sources: () => ({ current: [], next: [] }),
  requireReady() {},
  confirmCurrent: async () => [],
  needsNoChange: () => false,
  notes: () => [],
  remedyForUnusableRegion: failOverIfLost,
  toRepeat: null,
  rejoin: null,
}
