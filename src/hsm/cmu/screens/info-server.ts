import type { HsmId } from '../../../common/ids.js'
import { NotUnderstood } from '../../process/not-understood.js'

/** Which HSM answers behind a server ID. */
export interface ServerInfo {
  readonly hostname: string
  readonly hsmId: HsmId
  /** `Connected` is the only state known. */
  readonly state: string
}

/** Id, name, host name, port, state, partition (the HSM ID), login state; blanks and TABs mixed. */
const ROW = /^\s*\d+\s+(\S+)\s+(\S+)\s+\d+\s+(\S+)\s+(hsm-[0-9a-zA-Z]+)\b/m

/**
 * Reads the reply of `info server N`. Its first column isn't used, because a documented sample shows 0 for server 1.
 * Source: AWS CloudHSM User Guide, `info`.
 * @throws {NotUnderstood} if no row has an HSM ID
 */
export const parseInfoServer = (text: string): ServerInfo => {
  const row = ROW.exec(text)
  if (row === null) throw new NotUnderstood('"info server" did not show which HSM answers')
  return { hostname: row[2] ?? '', state: row[3] ?? '', hsmId: (row[4] ?? '') as HsmId }
}
