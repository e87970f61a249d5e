import { chooseAddresses } from '../../client-config/addresses.js'
import {
  CLI_PORT,
  clusterElement,
  inheritFromCli,
  withoutKeyAvailabilityCheck,
} from '../../client-config/cloudhsm-cli.js'
import type { Member, Surroundings } from '../../client-config/inheritance.js'
import type { CliConfigDocument } from '../../client-config/schemas.js'
import { askAgain } from '../../common/shared-answers.js'
import { SILENT_AFTER_MS } from '../../common/silence.js'
import { retryBusyFailure } from '../busy.js'
import { Dialog, type Timeouts } from '../dialog.js'
import { type HsmClient, HsmFailure } from '../hsm-client.js'
import { installedConfig } from '../installed-config.js'
import { cannotRun, noSession, type ProgramRun, runOf } from '../process/program.js'
import { SessionFolder } from '../process/session-folder.js'
import type { Recorder } from '../process/terminal.js'
import { startInTerminal } from '../process/terminal.js'
import { TerminalDriver } from '../process/terminal-driver.js'
import type { Target } from '../target.js'
import { oneWord } from '../typable.js'
import { type CliDialog, findPrompt } from './commands.js'
import { requireFixedConfig, requireKeyListing } from './fixed-config.js'
import { connectFailure, HsmCheck, SeenHsms } from './hsm-check.js'
import { errorLine } from './json-answer.js'
import { loggedErrors, sessionLog, withoutLog } from './log.js'
import { type CliProgram, inspectCli, rejectsConfig, USAGE_ERROR } from './program.js'
import { CliSession } from './session.js'

/** How the program itself reports that it can't start. */
const OWN_OUTPUT = /^[ \t]*error:|"error_code"|panicked at/im

/**
 * These are tried in turn, because AWS's help no longer lists `--config`, which may still work.
 * Without it, the program reads a fixed file.
 */
export const CONFIG_OPTIONS = ['after-interactive', 'before-interactive', 'none'] as const

/** Where `--config` stands in the program's arguments. */
export type ConfigOption = (typeof CONFIG_OPTIONS)[number]

interface Start {
  readonly program: CliProgram
  readonly option: ConfigOption
  readonly targets: readonly Target[]
  readonly signal: AbortSignal
  readonly startedAt: number
}

/**
 * Runs `cloudhsm-cli`, one process for each session. A process outlives lockstep until its command
 * has finished. Then it reads the end of its input and exits.
 */
export const cliClient = async (
  env: NodeJS.ProcessEnv,
  surroundings: () => Surroundings,
  timeouts: Timeouts,
  askOnce = askAgain,
  transcript?: Recorder,
): Promise<HsmClient> => {
  const { connectMs } = timeouts
  const inspected = askOnce(['cloudhsm-cli', connectMs], () =>
    inspectCli(env, connectMs, transcript),
  )
  // The first session reports a missing program.
  inspected.catch(() => undefined)
  const hostConfig = await installedConfig('cloudhsm-cli', env)
  const installed = hostConfig?.document
  const seen = new SeenHsms()
  const rejected = new Set<ConfigOption>()
  let isConfigIgnored: Promise<boolean> | undefined
  const chooseOption = () => CONFIG_OPTIONS.find((option) => !rejected.has(option)) ?? 'none'

  const start = (
    { program, option, targets, signal }: Start,
    routed: readonly (Target & Member)[],
    limits = timeouts,
  ) => {
    // That check protects new keys, and a session creates none.
    const clusters = routed.map(({ clusterId, hsms }) =>
      withoutKeyAvailabilityCheck(clusterElement(clusterId, hsms, installed, surroundings())),
    )
    const folder = new SessionFolder()
    const config = folder.write(
      'session.cfg',
      JSON.stringify(sessionConfig(installed, clusters, folder), null, 2),
    )
    const args = interactiveArguments(option, config, targets)
    const terminal = startInTerminal(program, {
      args,
      cwd: folder.path,
      ignoredSignals: ['HUP', 'INT', 'TERM'],
    })
    const dialog: CliDialog = new Dialog(new TerminalDriver(terminal, { findPrompt, withoutLog }), {
      ...limits,
      folder,
      signal,
      port: CLI_PORT,
      surroundings,
      config: hostConfig,
      routed,
      mainPrompt: 'command',
      logLines: () => loggedErrors(folder.path),
    })
    return { dialog, args }
  }

  /** If the words of a usage error don't say its cause, a start without `--config` does. */
  const blamesConfig = async (request: Start, run: ProgramRun): Promise<boolean> => {
    if (rejectsConfig(run)) return true
    if (run.exitCode !== USAGE_ERROR) return false
    const { dialog, args } = start({ ...request, option: 'none' }, [])
    await dialog.read(request.targets, () => dialog.begin()).catch(() => undefined)
    const { exitCode } = runOf(request.program, args, dialog.driver)
    await dialog.close()
    return exitCode !== USAGE_ERROR
  }

  /**
   * A program that ignored `--config` could send every cluster's commands to one, and nothing in its
   * answers would say so. So it gets a config without clusters, and is asked for a cluster that it
   * has just reached.
   */
  const connectsWithoutClusters = async (request: Start): Promise<boolean> => {
    const { targets, signal, startedAt } = request
    // A connection would take about as long as the last one. No HSM is to blame for a longer silence.
    const ms = Math.min(connectMs, SILENT_AFTER_MS + 2 * (performance.now() - startedAt))
    const { dialog } = start(request, [], {
      connectMs: ms,
      responseMs: ms,
      onSilence: () => () => {},
    })
    dialog.driver.note('this config has no clusters, so the program is expected to fail')
    try {
      await dialog.read(targets, () => dialog.begin())
      for (const target of targets.slice(0, 1))
        await dialog.read([target], () => new HsmCheck(dialog, new SeenHsms()).connect(target))
      return true
    } catch (error) {
      if (signal.aborted || !(error instanceof HsmFailure) || error.kind === 'busy') throw error
      return false
    } finally {
      await dialog.close()
    }
  }

  /** One session finds that out for all. If it's interrupted, the next one does. */
  const ignoresConfig = (request: Start): Promise<boolean> => {
    const find = () => connectsWithoutClusters(request)
    isConfigIgnored = isConfigIgnored?.catch(find) ?? find()
    return isConfigIgnored
  }

  const connect = async (
    program: CliProgram,
    targets: readonly Target[],
    signal: AbortSignal,
  ): Promise<CliSession> => {
    const option = chooseOption()
    if (option === 'none') await requireFixedConfig(env, targets, surroundings())
    const routed = await Promise.all(
      targets.map((target) => chooseRoute(installed, target, surroundings())),
    )
    const request = { program, option, targets, signal, startedAt: performance.now() }
    const { dialog, args } = start(request, routed)
    const check = new HsmCheck(dialog, seen)
    try {
      const explain = async (error: unknown) => {
        const run = runOf(program, args, dialog.driver)
        if (option !== 'none' && (await blamesConfig(request, run))) {
          rejected.add(option)
          throw error
        }
        const notStarted = noSession(run, OWN_OUTPUT)
        if (notStarted === null) throw (await startFailure(dialog, targets)) ?? error
        // Unknown words may also be the program's own, about HSMs that it can't reach.
        const unreachable = run.exitCode === null ? null : await dialog.probe(targets)
        throw cannotRun(run) ?? unreachable ?? notStarted
      }
      await dialog.read(targets, () => dialog.begin()).catch(explain)
      for (const target of targets) await dialog.read([target], () => check.connect(target))
      if (option !== 'none' && (await ignoresConfig(request))) {
        rejected.add('after-interactive').add('before-interactive')
        throw dialog.failure('not-understood', 'cloudhsm-cli ignores --config')
      }
      await dialog.requireOwnAddresses()
      return new CliSession(dialog, check, program, targets)
    } catch (error) {
      await dialog.close()
      if (rejected.has(option) && !signal.aborted) return connect(program, targets, signal)
      throw error
    }
  }

  return {
    utility: 'cloudhsm-cli',
    responseTimeoutMs: timeouts.responseMs,
    version: async () => (await inspected).version,
    async requireKeyListing(targets) {
      if (chooseOption() === 'none') await requireKeyListing(env, targets)
    },
    async open(targets, signal) {
      // Every command names its cluster.
      for (const { clusterId } of targets) oneWord(clusterId)
      // Another family may have inspected it.
      const program = { ...(await inspected), transcript }
      return retryBusyFailure(() => connect(program, targets, signal), signal)
    },
  }
}

const chooseRoute = async (
  installed: CliConfigDocument | undefined,
  target: Target,
  surroundings: Surroundings,
) => {
  const { hostnames } = inheritFromCli(installed, target, surroundings)
  const hsms = await chooseAddresses(target.hsms, {
    port: CLI_PORT,
    hostnames,
    listed: surroundings.listed,
  })
  return { ...target, hsms }
}

/**
 * The host's log file may not be writable, and then the program prints its log among its answers.
 */
const sessionConfig = (
  installed: CliConfigDocument | undefined,
  clusters: CliConfigDocument['clusters'],
  folder: SessionFolder,
): CliConfigDocument => ({
  ...installed,
  clusters,
  logging: {
    log_type: 'file',
    log_file: sessionLog(folder.path),
    log_level: 'error',
    log_interval: 'never',
  },
})

const interactiveArguments = (
  configOption: ConfigOption,
  config: string,
  [first]: readonly Target[],
): string[] => [
  ...(configOption === 'before-interactive' ? ['--config', config] : []),
  ...['interactive', '--cluster-id', first?.clusterId ?? ''],
  ...(configOption === 'after-interactive' ? ['--config', config] : []),
]

/** The failure with the program's own message, if it exited before its first prompt. */
const startFailure = async (
  dialog: CliDialog,
  targets: readonly Target[],
): Promise<HsmFailure | null> => {
  const text = dialog.driver.hasEnded ? errorLine(dialog.driver.lastOutput()) : ''
  return text === '' ? null : connectFailure(dialog, text, targets)
}
