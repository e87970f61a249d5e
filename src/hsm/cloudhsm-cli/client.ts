import { CLI_PORT, type CliConfigDocument, clusterElement } from '../../client-config/cloudhsm-cli.js'
import { OperatorError, withAdvice } from '../../common/errors.js'
import { retryBusyFailure } from '../busy.js'
import { Dialog, type Timeouts } from '../dialog.js'
import type { HsmClient } from '../hsm-client.js'
import { configPath, installedConfig } from '../installed-config.js'
import { SessionFolder } from '../process/session-folder.js'
import { startInTerminal } from '../process/terminal.js'
import { TerminalDriver } from '../process/terminal-driver.js'
import type { Target } from '../target.js'
import type { CliDialog } from './commands.js'
import { findPrompt } from './commands.js'
import { requireFixedConfig } from './fixed-config.js'
import { connectFailure, HsmCheck, SeenHsms } from './hsm-check.js'
import { errorLine } from './json-answer.js'
import { loggedErrors, sessionLog, withoutLog } from './log.js'
import { type CliProgram, inspectCli } from './program.js'
import { CliSession } from './session.js'

/**
 * Runs `cloudhsm-cli`, one process for each session. A process outlives lockstep until its command has finished. Then it
 * reads the end of its input and exits.
 */
export const cliClient = async (env: NodeJS.ProcessEnv, timeouts: Timeouts): Promise<HsmClient> => {
  const inspected = inspectCli(env)
  // The first session reports a missing program.
  inspected.catch(() => undefined)
  const installed = (await installedConfig('cloudhsm-cli', env))?.document
  const seen = new SeenHsms()

  const connect = async (program: CliProgram, targets: readonly Target[], signal: AbortSignal) => {
    const folder = new SessionFolder()
    const config = folder.write('session.cfg', JSON.stringify(sessionConfig(installed, targets, folder), null, 2))
    const args = interactiveArguments(program, config, targets)
    const terminal = startInTerminal(program, { args, cwd: folder.path, ignoredSignals: ['HUP', 'INT', 'TERM'] })
    const dialog: CliDialog = new Dialog(new TerminalDriver(terminal, { findPrompt, withoutLog }), {
      ...timeouts,
      folder,
      signal,
      port: CLI_PORT,
      mainPrompt: 'command',
      logLines: () => loggedErrors(folder.path),
    })
    const check = new HsmCheck(dialog, seen)
    try {
      await dialog.read(targets, () => dialog.begin()).catch((error) => explainStart(dialog, targets, error))
      for (const target of targets) await dialog.read([target], () => check.connect(target))
      return new CliSession(dialog, check, program, targets)
    } catch (error) {
      await dialog.close()
      throw error
    }
  }

  return {
    utility: 'cloudhsm-cli',
    responseTimeoutMs: timeouts.responseMs,
    version: async () => (await inspected).version,
    async open(targets, signal) {
      const program = await inspected
      if (program.configOption === null) await checkFixedConfig(program, configPath('cloudhsm-cli', env), targets)
      return retryBusyFailure(() => connect(program, targets, signal), signal)
    },
  }
}

/** The host's log file may not be writable, and then the program prints its log among its answers. */
const sessionConfig = (
  installed: CliConfigDocument | undefined,
  targets: readonly Target[],
  folder: SessionFolder,
): CliConfigDocument => ({
  ...installed,
  clusters: targets.map(({ clusterId, hsms }) => clusterElement(clusterId, hsms, installed)),
  logging: { log_type: 'file', log_file: sessionLog(folder.path), log_level: 'error', log_interval: 'never' },
})

const interactiveArguments = ({ configOption }: CliProgram, config: string, [first]: readonly Target[]): string[] => [
  ...(configOption === 'before-interactive' ? ['--config', config] : []),
  ...['interactive', '--cluster-id', first?.clusterId ?? ''],
  ...(configOption === 'after-interactive' ? ['--config', config] : []),
]

/** A program that exits before its first prompt says why. */
const explainStart = async (dialog: CliDialog, targets: readonly Target[], error: unknown): Promise<never> => {
  const text = dialog.driver.hasEnded ? errorLine(dialog.driver.lastOutput()) : ''
  throw text === '' ? error : await connectFailure(dialog, text, targets)
}

const checkFixedConfig = ({ path, version }: CliProgram, config: string, targets: readonly Target[]): Promise<void> =>
  requireFixedConfig(config, targets).catch((error: unknown) => {
    if (version !== null || !(error instanceof OperatorError)) throw error
    // Without a version and without --config, it's probably another program.
    const check = `check LOCKSTEP_CLOUDHSM_CLI: ${path} prints no version and may not be CloudHSM CLI`
    throw withAdvice(error, [check, ...error.next])
  })
