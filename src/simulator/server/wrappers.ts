import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { quote } from 'shlex'
import { helpOrVersion } from '../cloudhsm-cli/run.js'
import { CONFIG_VARIABLE, type SimulatedCliSettings } from '../cloudhsm-cli/runtime/config.js'
import { UNCONFIGURED_HOSTNAME } from '../cloudhsm-cli/runtime/texts.js'
import { SimulatorError } from '../core/errors.js'
import { packageRoot } from '../core/package-root.js'
import { CLIENT_PORT } from '../hsm/protocol.js'
import { IGNORED_SIGNALS_VARIABLE } from '../utility/process.js'
import type { Simulator } from './simulator.js'

/** The paths and variables of one host's wrapper scripts, which start the simulated utilities. */
export type Wrappers = ReturnType<typeof writeWrappers>

/**
 * Writes the shell scripts that start the simulated utilities, their settings, and CloudHSM CLI's
 * default config. The scripts need no environment variables.
 */
export function writeWrappers(dir: string, simulator: Simulator, hostAddress: string | null) {
  const settingsPath = join(dir, 'programs.settings.json')
  const cliConfigPath = join(dir, 'cloudhsm-cli.cfg')
  const managementUtility = join(dir, 'cloudhsm_mgmt_util')
  const cloudhsmCli = join(dir, 'cloudhsm-cli')
  function writeSettings(): SimulatedCliSettings {
    const fleetClusters = clustersOf(simulator)
    const settings = { ...simulator.fleet.switches, hostAddress, cliConfigPath, fleetClusters }
    // A utility may be starting, and must not read half a file. Nothing has to survive a crash.
    writeFileSync(`${settingsPath}.new`, JSON.stringify(settings))
    renameSync(`${settingsPath}.new`, settingsPath)
    return settings
  }
  try {
    mkdirSync(dir, { recursive: true, mode: 0o700 })
    const settings = writeSettings()
    writeFileSync(cliConfigPath, JSON.stringify(PACKAGED_CONFIG, null, 2))
    writeScript(managementUtility, 'cmu', settingsPath)
    writeScript(cloudhsmCli, 'cloudhsm-cli', settingsPath, helpAndVersionScript(settings))
  } catch (error) {
    throw unusableFolderError(dir, error)
  }
  return {
    managementUtility,
    cloudhsmCli,
    writeSettings,
    env: {
      LOCKSTEP_CMU: managementUtility,
      LOCKSTEP_CLOUDHSM_CLI: cloudhsmCli,
      [CONFIG_VARIABLE]: cliConfigPath,
      // Otherwise lockstep would ask a person to write simulated clusters into the real config.
      ...(!simulator.fleet.switches.cliConfigOption && {
        LOCKSTEP_CLOUDHSM_CLI_CONFIG: cliConfigPath,
      }),
    },
    files: [settingsPath, cliConfigPath, managementUtility, cloudhsmCli],
  }
}

function writeScript(path: string, program: string, settingsPath: string, prelude = ''): void {
  const main = join(packageRoot(), 'dist/src/simulator', program, 'main.js')
  const command = [process.execPath, main, settingsPath].map(quote).join(' ')
  const script = `#!/bin/sh\n${prelude}${FIND_IGNORED_SIGNALS}exec ${command} "$@"\n`
  writeFileSync(path, script, { mode: 0o755 })
}

function clustersOf(simulator: Simulator): SimulatedCliSettings['fleetClusters'] {
  return simulator.allClusters.map((cluster) => ({
    clusterId: cluster.clusterId,
    allowsOneHsm: true,
    hasClientCertificate: true,
    servers: simulator
      .serversOf(cluster)
      .map(({ address }) => ({ hostname: address, port: CLIENT_PORT })),
  }))
}

/** Returns the error for a `--dir` that can't be written. */
export function unusableFolderError(dir: string, cause: unknown): SimulatorError {
  return new SimulatorError(
    'DIR_UNUSABLE',
    `can't write to ${dir}: ${(cause as NodeJS.ErrnoException).code}`,
    [],
    2,
  )
}

/**
 * The part of a wrapper script that finds ignored signals. A shell can't trap a signal that was
 * ignored when it started, so a trap that doesn't run reveals one.
 */
const FIND_IGNORED_SIGNALS = `for signal in HUP INT TERM; do
  caught=; trap caught=1 $signal; kill -s $signal $$; trap - $signal
  [ -n "$caught" ] || export ${IGNORED_SIGNALS_VARIABLE}="$${IGNORED_SIGNALS_VARIABLE} SIG$signal"
done
`

/** The config that AWS's package installs, before an address is set. */
const PACKAGED_CONFIG = {
  clusters: [
    {
      type: 'hsm1',
      cluster: {
        hsm_ca_file: '/opt/cloudhsm/etc/customerCA.crt',
        servers: [{ hostname: UNCONFIGURED_HOSTNAME, port: 2223, enable: true }],
      },
    },
  ],
  logging: {
    log_type: 'file',
    log_file: '/opt/cloudhsm/run/cloudhsm-cli.log',
    log_level: 'info',
    log_interval: 'daily',
  },
}

/**
 * Returns the part of the wrapper script that answers `--help` and `--version`. The real program
 * answers these at once, so the script does too, without starting Node.
 */
function helpAndVersionScript(settings: SimulatedCliSettings): string {
  const cases = ['--version', '--help'].map(
    (option) => `${option}) printf %s ${quote(helpOrVersion([option], settings))}; exit ;;`,
  )
  return `case "$*" in\n${cases.join('\n')}\nesac\n`
}
