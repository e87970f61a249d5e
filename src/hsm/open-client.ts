import { NO_SURROUNDINGS, type Surroundings } from '../client-config/inheritance.js'
import type { UtilityName } from '../clusters/choose-utility.js'
import { tryOrNull } from '../common/errors.js'
import type { AskOnce } from '../common/shared-answers.js'
import type { OnSilence } from '../common/silence.js'
import { checkTempFolder } from '../host/folders.js'
import { cliClient } from './cloudhsm-cli/client.js'
import { cmuClient } from './cmu/client.js'
import type { HsmClient } from './hsm-client.js'
import { removeAbandoned } from './process/session-folder.js'
import type { Transcript } from './transcript/transcript.js'

/** CloudHSM CLI retries by itself. A published measurement shows an error only after 87 s. */
const DEFAULT_SECONDS: Readonly<Record<UtilityName, number>> = { 'cloudhsm-cli': 180, cmu: 30 }

/** How long a target may be silent, unless the settings say otherwise. */
export const responseTimeoutMs = (utility: UtilityName): number => DEFAULT_SECONDS[utility] * 1000

export interface ClientOptions {
  readonly utility: UtilityName
  readonly responseTimeoutMs?: number | undefined
  readonly onSilence?: OnSilence | undefined
  /** Shares the program's version with other clients that have the same `env`. */
  readonly askOnce?: AskOnce | undefined
  readonly transcript?: Transcript | undefined
  /** Each session asks again, because AWS's list may be read after the client is opened. */
  readonly surroundings?: () => Surroundings
  /** Names the program and its client config. */
  readonly env?: NodeJS.ProcessEnv
}

/** CMU itself waits this long for a connection. */
const CMU_CONNECT_MS = 120_000

/**
 * A client for the utility that is installed on this host. If the program is missing, `open` and
 * `version` throw.
 * @throws {LockstepError} `CONFIG_UNREADABLE`, `CONFIG_MALFORMED`, `CONFIG_OF_OTHER_UTILITY`
 */
export const openClient = async (options: ClientOptions): Promise<HsmClient> => {
  const { utility, transcript, env = process.env, onSilence = () => () => {} } = options
  const { surroundings = () => NO_SURROUNDINGS } = options
  const responseMs = options.responseTimeoutMs ?? responseTimeoutMs(utility)
  void sweepTempFolder()
  if (utility === 'cmu') {
    const connectMs = options.responseTimeoutMs ?? CMU_CONNECT_MS
    return cmuClient(env, surroundings, { responseMs, connectMs, onSilence }, transcript)
  }
  return cliClient(
    env,
    surroundings,
    { responseMs, connectMs: responseMs, onSilence },
    options.askOnce,
    transcript,
  )
}

/** Nothing waits for it. A folder that can't be written is reported by the first session. */
const sweepTempFolder = async (): Promise<void> => {
  const folder = tryOrNull(checkTempFolder)
  if (folder !== null) await removeAbandoned(folder).catch(() => undefined)
}
