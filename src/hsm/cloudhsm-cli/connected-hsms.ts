import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import { systemClock } from '../../core/io/clock.js'
import { type HsmFailure, parseOutput } from '../api/hsm-client.js'
import type { Target, TargetId } from '../api/target.js'
import { isBusy } from '../common/busy.js'
import { type CliDialog, queryData, runQuery } from './commands.js'
import { anyTextSchema } from './fields.js'

const HSM_INFO = 'cluster hsm-info'

/**
 * The pauses before the HSMs are counted again, 3 s in all. In a real log, a cluster's second HSM
 * joined 150 ms after the first.
 */
const JOIN_PAUSES_MS = [200, 400, 800, 1_600]

/** Words that mean that a start failed because of the client config or an option. */
const CONFIG_ERROR =
  /config|certificate|\bpath\b|cluster.id|argument|option|usage|permission|not found|no such file/i

/**
 * What the program may print if the cluster enforces mutual TLS. "disconnected" is from a published
 * measurement of 5.18.0, and the other words are common in TLS errors.
 */
const TLS_REJECTED =
  /disconnected|connection (?:was )?(?:reset|closed)|handshake|\balert|\bm(?:utual )?tls|certificate ?required/i

/**
 * What 5.17.0 and 5.17.1 say if the CA's key has fewer than 2048 bits. It may be only in their log.
 * Source: AWS CloudHSM User Guide, `ki-all`.
 */
const WEAK_CA = /CA certificate key too weak/i

/**
 * Checks which HSMs a session reaches. CloudHSM CLI reports success even if an HSM of the cluster
 * isn't connected, and it shows no HSM IDs. So this class counts the HSMs when the session
 * connects, and later checks that their serial numbers are still the same.
 */
export class ConnectedHsms {
  readonly #serials = new Map<TargetId, readonly string[]>()

  constructor(private readonly dialog: CliDialog) {}

  /**
   * Runs a first command, which makes the program connect to the cluster, and records the HSMs'
   * serial numbers.
   *
   * The count can't tell which HSMs are connected. If a person skips an HSM that is running, it may
   * be counted in place of a required HSM whose port is open, but which doesn't answer.
   * @param expectedCount how many HSMs the program must be connected to
   * @throws {HsmFailure}
   */
  connect(target: Target, expectedCount = target.hsms.length): Promise<void> {
    return this.dialog.read([target], () => this.#connect(target, expectedCount))
  }

  async #connect(target: Target, expectedCount: number, pausesMs = JOIN_PAUSES_MS): Promise<void> {
    const answer = await runQuery(this.dialog, target, HSM_INFO)
    if (!answer.succeeded) throw await explainConnectFailure(this.dialog, answer.text, [target])
    const serials = parseHsmInfo(answer.data)
    const { hsms, ignored } = target
    // If a required HSM may be missing, test each one's port. The count can be right all the same,
    // if an ignored HSM is connected or an HSM is shown twice.
    const unreachable =
      new Set(serials).size < hsms.length + ignored.length
        ? await this.dialog.findUnreachable([target])
        : null
    if (unreachable !== null) throw unreachable
    if (serials.length < expectedCount) {
      const [pauseMs, ...laterPausesMs] = pausesMs
      const message = `The utility is connected to only ${serials.length} of the cluster's ${expectedCount} HSMs.`
      if (pauseMs === undefined) throw this.dialog.failure('not-responding', message, [target])
      await systemClock.wait(pauseMs, this.dialog.options.signal)
      return this.#connect(target, expectedCount, laterPausesMs)
    }
    this.#requireNoExtraHsms(target, serials)
    this.#serials.set(target.id, serials)
  }

  /**
   * Checks that the session still reaches the HSMs that it connected to.
   * @throws {HsmFailure}
   */
  async confirm(target: Target): Promise<void> {
    const serials = parseHsmInfo(
      await this.dialog.retry(() => queryData(this.dialog, target, HSM_INFO)),
    )
    if (isDeepStrictEqual(serials, this.#serials.get(target.id))) return
    this.#requireNoExtraHsms(target, serials)
    throw await this.dialog.explainFailure(
      'disconnected',
      'The utility is no longer connected to the same HSMs as when it started.',
      [target],
    )
  }

  /** Throws `hsms-changed` if the program is connected to more HSMs than AWS has listed. */
  #requireNoExtraHsms(target: Target, serials: readonly string[]): void {
    const listedCount = target.hsms.length + target.ignored.length
    if (serials.length > listedCount)
      throw this.dialog.failure(
        'hsms-changed',
        `The utility sees ${serials.length} HSMs, but AWS listed ${listedCount}.`,
        [target],
      )
  }
}

/**
 * Works out why a start or a first command failed, and returns that failure. It may test the HSMs'
 * ports. `text` is the program's own message.
 */
export async function explainConnectFailure(
  dialog: CliDialog,
  text: string,
  targets: readonly Target[],
): Promise<HsmFailure> {
  const message = `cloudhsm-cli can't connect: ${text}`
  if (isBusy(text)) return dialog.failure('busy', message, targets)
  const logLines = dialog.options.logLines?.() ?? []
  if ([text, ...logLines].some((line) => WEAK_CA.test(line)))
    return dialog.failure('weak-ca', message, targets)
  if (TLS_REJECTED.test(text)) return dialog.explainFailure('turned-away', message, targets)
  if (CONFIG_ERROR.test(text)) return dialog.failure('not-understood', message, targets)
  return dialog.explainFailure('not-responding', message, targets)
}

const hsmInfoSchema = z.object({ hsms: z.array(z.object({ 'serial-number': anyTextSchema })) })

/**
 * Returns the sorted serial numbers of the HSMs that the program is connected to. The program shows
 * no other identifier. Serial numbers may repeat, or may all be empty.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-cluster-hsm-info`.
 * @throws {UnexpectedOutputError}
 */
export function parseHsmInfo(data: unknown): readonly string[] {
  const { hsms } = parseOutput(hsmInfoSchema, data, `"${HSM_INFO}" printed an unknown format`)
  const serials = hsms.map((hsm) => hsm['serial-number']).sort()
  // If other entries have a serial number, an entry without one may be an HSM that didn't answer.
  const nonEmptySerials = serials.filter((serial) => serial !== '')
  return nonEmptySerials.length > 0 ? nonEmptySerials : serials
}
