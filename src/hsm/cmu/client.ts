import { CMU_DEFAULTS, cmuSessionConfig } from '../../client-config/cmu.js'
import type { ClientConfig } from '../../client-config/config-file.js'
import { Dialog } from '../dialog.js'
import type { ClientOptions, HsmClient, UtilitySession } from '../hsm-client.js'
import { findProgram, notStarted, startProgram } from '../process/program.js'
import { SessionFolder } from '../process/session-folder.js'
import { knownClusters, routeTargets } from '../routes.js'
import type { Target } from '../target.js'
import { findPrompt } from './screens.js'
import { type CmuDialog, Servers } from './servers.js'
import { CmuSession } from './session.js'

/** This matches CMU's prompt, and its banner, which begins before it connects to an HSM. */
const OWN_OUTPUT = /Connect(?:ing|ed|ion) to (?:the )?server|aws-cloudhsm ?>/
/** CMU itself waits this long for a connection. */
const CONNECT_MS = 120_000
const RESPONSE_MS = 30_000

/** This client runs one `cloudhsm_mgmt_util` for each session. */
export class CmuClient implements HsmClient {
  readonly utility = 'cmu'
  readonly responseTimeoutMs: number

  constructor(
    private readonly options: ClientOptions,
    private readonly hostConfig: Extract<ClientConfig, { utility: 'cmu' }> | null,
  ) {
    this.responseTimeoutMs = options.responseTimeoutMs ?? RESPONSE_MS
  }

  async version(): Promise<null> {
    await findProgram(this.options)
    return null
  }

  async open(targets: readonly Target[], signal: AbortSignal): Promise<UtilitySession> {
    const { options } = this
    const program = await findProgram(options)
    const routed = await routeTargets(targets, this.hostConfig, options)
    const config = cmuSessionConfig(
      this.hostConfig?.document ?? CMU_DEFAULTS,
      routed,
      knownClusters(options),
    )
    const folder = new SessionFolder()
    const driver = startProgram(
      program,
      { findPrompt },
      {
        args: [folder.write('session.cfg', JSON.stringify(config, null, 2))],
        cwd: folder.path,
        // SIGHUP has to end it if lockstep is killed: it isn't known to exit at the end of its input.
        ignoredSignals: ['INT', 'TERM'],
      },
    )
    const dialog: CmuDialog = new Dialog(driver, {
      client: options,
      connectMs: options.responseTimeoutMs ?? CONNECT_MS,
      responseMs: this.responseTimeoutMs,
      folder,
      signal,
      mainPrompt: 'global',
    })
    const servers = new Servers(dialog, routed)
    try {
      await servers.connect()
      return new CmuSession(dialog, servers)
    } catch (error) {
      const failure =
        signal.aborted || OWN_OUTPUT.test(driver.history()) ? error : notStarted(program, driver)
      await dialog.close()
      throw failure
    }
  }
}
