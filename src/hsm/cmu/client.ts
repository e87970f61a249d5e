import { chooseAddresses } from '../../client-config/addresses.js'
import {
  CMU_DEFAULTS,
  CMU_PORT,
  cmuSessionConfig,
  inheritFromCmu,
} from '../../client-config/cmu.js'
import type { Surroundings } from '../../client-config/inheritance.js'
import { Dialog, type Timeouts } from '../dialog.js'
import { type HsmClient, HsmFailure } from '../hsm-client.js'
import { installedConfig } from '../installed-config.js'
import { cannotRun, findProgram, noSession, runOf } from '../process/program.js'
import { SessionFolder } from '../process/session-folder.js'
import type { Recorder } from '../process/terminal.js'
import { startInTerminal } from '../process/terminal.js'
import { TerminalDriver } from '../process/terminal-driver.js'
import { findPrompt } from './screens.js'
import { type CmuDialog, Servers } from './servers.js'
import { CmuSession } from './session.js'

/** Its prompt, and its banner, which begins before it connects to an HSM. */
const OWN_OUTPUT = /Connect(?:ing|ed|ion) to (?:the )?server|aws-cloudhsm ?>/

/** Runs `cloudhsm_mgmt_util`, one process for each session. */
export const cmuClient = async (
  env: NodeJS.ProcessEnv,
  surroundings: () => Surroundings,
  timeouts: Timeouts,
  transcript?: Recorder,
): Promise<HsmClient> => {
  const hostConfig = await installedConfig('cmu', env)
  const installed = hostConfig?.document ?? CMU_DEFAULTS
  return {
    utility: 'cmu',
    responseTimeoutMs: timeouts.responseMs,
    version: () => findProgram('cmu', env).then(() => null),
    async open(targets, signal) {
      const program = { ...(await findProgram('cmu', env)), transcript }
      const { listed } = surroundings()
      const routed = await Promise.all(
        targets.map(async (target) => {
          const { hostnames } = inheritFromCmu(installed, target, surroundings())
          return {
            ...target,
            hsms: await chooseAddresses(target.hsms, { port: CMU_PORT, hostnames, listed }),
          }
        }),
      )
      const folder = new SessionFolder()
      const config = folder.write(
        'session.cfg',
        JSON.stringify(cmuSessionConfig(installed, routed, surroundings()), null, 2),
      )
      // SIGHUP has to end it when lockstep is killed, because it isn't known to exit at the end of
      // its input.
      const terminal = startInTerminal(program, {
        args: [config],
        cwd: folder.path,
        ignoredSignals: ['INT', 'TERM'],
      })
      const driver = new TerminalDriver(terminal, { findPrompt })
      const options = { ...timeouts, folder, signal, port: CMU_PORT, mainPrompt: 'global' as const }
      const dialog: CmuDialog = new Dialog(driver, {
        ...options,
        surroundings,
        config: hostConfig,
        routed,
      })
      const servers = new Servers(dialog, routed)
      try {
        await servers.connect().catch(async (error) => {
          // A shared address explains why another HSM answers.
          if (error instanceof HsmFailure && error.kind === 'hsms-changed')
            await dialog.requireOwnAddresses()
          throw error
        })
        await dialog.requireOwnAddresses()
        return new CmuSession(dialog, servers)
      } catch (error) {
        const run = { ...runOf(program, [config], driver), output: driver.transcript() }
        await dialog.close()
        const hasTimedOut = error instanceof HsmFailure && error.kind === 'not-responding'
        throw cannotRun(run) ?? noSession(run, OWN_OUTPUT, hasTimedOut) ?? error
      }
    },
  }
}
