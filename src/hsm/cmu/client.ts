import { LockstepError } from '../../core/errors/errors.js'
import { activeHsms } from '../../core/model/cluster.js'
import type { ClientOptions, HsmClient, UtilitySession } from '../api/hsm-client.js'
import type { Target } from '../api/target.js'
import { cmuSessionConfig, mergedCmuConfig, numberedServers } from '../client-config/cmu.js'
import { findConfigEntry } from '../client-config/entries.js'
import { type HostConfig, serverIdOf } from '../client-config/host-config.js'
import { Dialog } from '../common/dialog.js'
import { findProgram, notStartedError, startProgram } from '../common/program.js'
import { explainFailedStart, routeTargets } from '../common/routes.js'
import { SessionFolder } from '../common/session-folder.js'
import { DISCONNECTING, findCmuPrompt } from './screens.js'
import { type CmuDialog, CmuServers } from './servers.js'
import { CmuSession } from './session.js'

/**
 * Output that shows that CMU itself has started: its prompt, or its banner, which begins before CMU
 * connects to an HSM.
 */
const CMU_STARTED = /Connect(?:ing|ed) to (?:the )?server|aws-cloudhsm ?>/
/** How long CMU gets to connect to all of its servers. */
const CONNECT_TIMEOUT_MS = 120_000
/** The default response timeout. */
const RESPONSE_TIMEOUT_MS = 30_000
/** A login for a user that doesn't exist, so that it can't lock a real user. */
const DUMMY_LOGIN = 'loginHSM CU lockstep_no_such_user -hpswd'

/** The client for CMU. It starts one `cloudhsm_mgmt_util` process for each session. */
export class CmuClient implements HsmClient {
  readonly utility = 'cmu'
  readonly responseTimeoutMs: number
  #asksForPasswords = false

  constructor(
    private readonly options: ClientOptions,
    private readonly host: HostConfig,
  ) {
    this.responseTimeoutMs = options.responseTimeoutMs ?? RESPONSE_TIMEOUT_MS
  }

  /** Checks that CMU is installed, and returns null, because its `-v` prints the same in all versions. */
  async readVersion(): Promise<null> {
    await findProgram(this.options)
    return null
  }

  /**
   * Starts a dummy login to check that CMU asks for the password. Before 3.2.0, CMU may send
   * `-hpswd` itself as the password, so a few runs would lock a real user. A newer CMU shows a
   * prompt, and is ended there before it has sent the login.
   * Source of the version: AWS CloudHSM User Guide, `client-history`.
   */
  async requirePasswordPrompt(target: Target, signal: AbortSignal): Promise<void> {
    if (this.#asksForPasswords) return
    const { dialog } = await this.#connect([target], signal)
    const { prompt } = await dialog
      .read([target], () => dialog.typeLine({ line: DUMMY_LOGIN }, ['password', 'global', 'menu']))
      .finally(() => dialog.close())
    this.#asksForPasswords = prompt === 'password'
    if (this.#asksForPasswords) return
    throw new LockstepError(
      'UTILITY_FAILED',
      "this host's CMU doesn't ask for a password after loginHSM -hpswd",
      'CMU must be version 3.2.0 or newer. Upgrade cloudhsm_mgmt_util, or use CloudHSM CLI.',
    )
  }

  /** Starts CMU with a temporary client config that has only these HSMs. See `HsmClient.open`. */
  async open(targets: readonly Target[], signal: AbortSignal): Promise<UtilitySession> {
    const { dialog, servers } = await this.#connect(targets, signal)
    return new CmuSession(
      dialog,
      servers,
      (target) => serverIdOf(this.host, target) ?? this.#generatedServerId(target),
      (target) => this.requirePasswordPrompt(target, signal),
    )
  }

  /** Returns the server ID that `config generate` would give an HSM of the family. */
  #generatedServerId(target: Target): number | null {
    const knownClusters = {
      family: this.options.family ?? [],
      listedClusters: this.options.listedClusters(),
    }
    const clusters = knownClusters.family
      .flatMap((id) => knownClusters.listedClusters.find(({ clusterId }) => clusterId === id) ?? [])
      .map((cluster) => ({
        clusterId: cluster.clusterId,
        hsms: activeHsms(cluster),
        entry: findConfigEntry(this.host.entries, cluster, knownClusters),
      }))
    const merged = mergedCmuConfig(clusters, knownClusters, this.host.entries)
    return serverIdOf({ servers: numberedServers(merged) }, target)
  }

  async #connect(
    targets: readonly Target[],
    signal: AbortSignal,
  ): Promise<{ dialog: CmuDialog; servers: CmuServers }> {
    const { options } = this
    const program = await findProgram(options)
    const routedTargets = await routeTargets(targets, this.host, options)
    const config = cmuSessionConfig(routedTargets)
    const folder = new SessionFolder()
    const driver = startProgram(
      program,
      { findPrompt: findCmuPrompt, disconnecting: DISCONNECTING },
      {
        args: [folder.write('session.cfg', JSON.stringify(config, null, 2))],
        cwd: folder.path,
        // Don't ignore SIGHUP. If lockstep is killed, that signal must end CMU, which isn't known
        // to exit at the end of its input. CMU 3.4.4 also ends at the other two signals, but the
        // shell around it survives them, and reports that it has ended.
        ignoredSignals: ['INT', 'TERM'],
      },
    )
    const dialog: CmuDialog = new Dialog(driver, {
      client: options,
      connectMs: options.responseTimeoutMs ?? CONNECT_TIMEOUT_MS,
      responseMs: this.responseTimeoutMs,
      folder,
      signal,
      mainPrompt: 'global',
    })
    const servers = new CmuServers(dialog, routedTargets)
    try {
      await servers.connect()
      return { dialog, servers }
    } catch (error) {
      const failure =
        signal.aborted || CMU_STARTED.test(driver.history())
          ? error
          : notStartedError(program, driver)
      await dialog.close()
      throw explainFailedStart(failure, routedTargets, options)
    }
  }
}
