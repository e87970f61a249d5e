import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import { isBusy, retryBusyFailure } from '../busy.js'
import { type HsmFailure, understood } from '../hsm-client.js'
import { whereAmong } from '../reachability.js'
import type { Target, TargetId } from '../target.js'
import { type CliDialog, dataOf, isSuccess, runOn } from './commands.js'
import { anyText } from './fields.js'
import { failureText } from './json-answer.js'

const HSM_INFO = 'cluster hsm-info'

/** A start that failed because of the client config or an option. */
const NOT_ABOUT_HSMS =
  /config|certificate|\bpath\b|cluster.id|argument|option|usage|permission|not found|no such file/i

/**
 * What the program may say if mTLS is enforced. The first word is from a published measurement of
 * 5.18.0, and the others are usual for TLS.
 */
const TURNED_AWAY =
  /disconnected|connection (?:was )?(?:reset|closed)|handshake|\balert|\bm(?:utual )?tls|certificate ?required/i

/** What all sessions of a client have seen of each cluster. */
export class SeenHsms {
  readonly #listed = new Set<string>()
  readonly #serials = new Set<string>()

  /** @returns false if a serial number is new although AWS's list has nothing new */
  add({ clusterId, hsms, ignored }: Target, serials: readonly string[]): boolean {
    const listed = [...ignored, ...hsms.flatMap(({ hsmId, eniIp }) => [hsmId, `${hsmId} ${eniIp}`])]
    const isListNew = addAll(this.#listed, listed)
    // HSMs may share hardware, so the second one with a number is another than the first.
    const qualified = serials.map(
      (serial, at) => `${clusterId} ${serial} ${at - serials.indexOf(serial)}`,
    )
    const isSerialNew = addAll(this.#serials, qualified)
    return isListNew || !isSerialNew
  }
}

/** @returns whether any value was new */
const addAll = (set: Set<string>, values: readonly string[]): boolean => {
  const { size } = set
  for (const value of values) set.add(value)
  return set.size > size
}

/**
 * Checks which HSMs a session reaches. CloudHSM CLI reports success although an HSM of the cluster
 * isn't connected, and it shows no HSM IDs. So HSMs are counted, and their serial numbers are
 * compared with earlier ones.
 */
export class HsmCheck {
  readonly #serials = new Map<TargetId, readonly string[]>()

  constructor(
    private readonly dialog: CliDialog,
    private readonly seen: SeenHsms,
  ) {}

  /**
   * The program connects to a cluster at its first command, which is this one. @throws {HsmFailure}
   */
  async connect(target: Target): Promise<void> {
    const answer = await runOn(this.dialog, target, HSM_INFO)
    if (!isSuccess(answer)) throw await connectFailure(this.dialog, failureText(answer), [target])
    const serials = parseHsmInfo(answer.data)
    const { clusterId, hsms, ignored } = target
    if (serials.length < hsms.length) {
      const message = `only ${serials.length} of ${hsms.length} HSMs of ${clusterId} respond`
      throw await this.dialog.diagnose('not-responding', message, [target])
    }
    // An ignored HSM, or one that is shown twice, may stand in for one that is needed.
    const unreachable =
      new Set(serials).size < hsms.length + ignored.length
        ? await this.dialog.probe([target])
        : null
    if (unreachable !== null) throw unreachable
    this.#requireKnown(target, serials)
    this.#serials.set(target.id, serials)
  }

  /** Checks that the session still reaches the HSMs that it connected to. @throws {HsmFailure} */
  async confirm(target: Target): Promise<void> {
    const serials = parseHsmInfo(
      await retryBusyFailure(() => dataOf(this.dialog, target, HSM_INFO)),
    )
    if (isDeepStrictEqual(serials, this.#serials.get(target.id))) return
    this.#requireKnown(target, serials)
    throw await this.dialog.diagnose(
      'disconnected',
      `lost the connection to an HSM of ${target.clusterId}`,
      [target],
    )
  }

  /** How many HSMs of the cluster the session reaches. */
  count(target: Target): number {
    return this.#serials.get(target.id)?.length ?? 0
  }

  #requireKnown(target: Target, serials: readonly string[]): void {
    const changed = (text: string) =>
      this.dialog.failure('hsms-changed', `${target.clusterId} ${text}`, whereAmong([target]))
    const listed = target.hsms.length + target.ignored.length
    if (serials.length > listed)
      throw changed(`has ${serials.length} HSMs, and AWS listed ${listed}`)
    if (!this.seen.add(target, serials)) throw changed('has an HSM with a new serial number')
  }
}

/** @param text the program's own message */
export const connectFailure = async (
  dialog: CliDialog,
  text: string,
  targets: readonly Target[],
): Promise<HsmFailure> => {
  const message = `cloudhsm-cli can't connect: ${text}`
  if (isBusy(text)) return dialog.failure('busy', message, whereAmong(targets))
  if (TURNED_AWAY.test(text)) return dialog.diagnose('turned-away', message, targets)
  if (NOT_ABOUT_HSMS.test(text))
    return dialog.failure('not-understood', message, whereAmong(targets))
  return dialog.diagnose('not-responding', message, targets)
}

const INFO = z.object({ hsms: z.array(z.object({ 'serial-number': anyText })) })

/**
 * The sorted serial numbers of the HSMs that the program is connected to. It shows no other
 * identifier. They may be equal, or all empty.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-cluster-hsm-info`.
 * @throws {NotUnderstood}
 */
export const parseHsmInfo = (data: unknown): readonly string[] => {
  const { hsms } = understood(INFO, data, `"${HSM_INFO}" has an unknown form`)
  const serials = hsms.map((hsm) => hsm['serial-number']).sort()
  // Beside entries with a number, one without may stand for an HSM that didn't answer.
  const shown = serials.filter((serial) => serial !== '')
  return shown.length > 0 ? shown : serials
}
