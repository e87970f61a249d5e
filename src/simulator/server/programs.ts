import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { saidAtOnce } from '../cloudhsm-cli/run.js'
import { type CliSettings, CONFIG_VARIABLE } from '../cloudhsm-cli/settings.js'
import { UNCONFIGURED } from '../cloudhsm-cli/texts.js'
import type { FleetBehaviour } from '../fleet/schema.js'
import { IGNORED_SIGNALS } from '../host.js'
import { packageRoot } from '../package-root.js'
import { Problem } from '../problem.js'

/** The programs that stand in for those of AWS, as wrappers in the simulator's folder. */
export interface Programs {
  readonly managementUtility: string
  readonly cloudhsmCli: string
  /** Environment that names them. */
  readonly env: Readonly<Record<string, string>>
  /** Removes what was written. */
  readonly remove: () => void
}

/**
 * Writes wrappers that need nothing from their environment, the settings they pass on, and the configuration that the
 * package of CloudHSM CLI brings along, still without an address.
 * @throws {Problem} the folder cannot be written to
 */
export const writePrograms = (dir: string, behaviour: FleetBehaviour): Programs => {
  const settings = join(dir, 'programs.settings.json')
  const cliConfigPath = join(dir, 'cloudhsm-cli.cfg')
  const wrappers = {
    managementUtility: { path: join(dir, 'cloudhsm_mgmt_util'), program: 'cmu' },
    cloudhsmCli: { path: join(dir, 'cloudhsm-cli'), program: 'cloudhsm-cli' },
  }
  const root = packageRoot()
  try {
    const written = { ...behaviour, cliConfigPath }
    writeFileSync(settings, JSON.stringify(written))
    writeFileSync(cliConfigPath, PACKAGED_CONFIG)
    for (const { path, program } of Object.values(wrappers)) {
      const words = [process.execPath, join(root, 'dist/app/simulator', program, 'main.js'), settings]
        .map(quoted)
        .join(' ')
      const first = program === 'cloudhsm-cli' ? answersOf(written) : ''
      writeFileSync(path, `#!/bin/sh\n${first}${FIND_IGNORED}exec ${words} "$@"\n`, { mode: 0o755 })
    }
  } catch (error) {
    throw new Problem('DIR_UNUSABLE', `cannot write into ${dir}: ${(error as NodeJS.ErrnoException).code}`, [], 2)
  }
  const paths = Object.values(wrappers).map(({ path }) => path)
  return {
    managementUtility: wrappers.managementUtility.path,
    cloudhsmCli: wrappers.cloudhsmCli.path,
    env: {
      LOCKSTEP_CMU: wrappers.managementUtility.path,
      LOCKSTEP_CLOUDHSM_CLI: wrappers.cloudhsmCli.path,
      [CONFIG_VARIABLE]: cliConfigPath,
    },
    remove: () => {
      for (const file of [settings, cliConfigPath, ...paths]) rmSync(file, { force: true })
    },
  }
}

/** A shell can't trap a signal that was ignored when it started, so a trap that doesn't run shows that. */
const FIND_IGNORED = `for signal in HUP INT TERM; do
  caught=; trap caught=1 $signal; kill -s $signal $$; trap - $signal
  [ -n "$caught" ] || export ${IGNORED_SIGNALS}="$${IGNORED_SIGNALS} SIG$signal"
done
`

/** The configuration as the package brings it. */
const PACKAGED_CONFIG = JSON.stringify(
  {
    clusters: [
      {
        type: 'hsm1',
        cluster: {
          hsm_ca_file: '/opt/cloudhsm/etc/customerCA.crt',
          servers: [{ hostname: UNCONFIGURED, port: 2223, enable: true }],
        },
      },
    ],
    logging: {
      log_type: 'file',
      log_file: '/opt/cloudhsm/run/cloudhsm-cli.log',
      log_level: 'info',
      log_interval: 'daily',
    },
  },
  null,
  2,
)

/** What a caller asks the program before it starts a session. */
const ASKED_FIRST = ['--version', '--help', 'interactive --help']

/** Lines of a shell that answer these at once, as the real program does: a start of Node takes longer than the answer. */
const answersOf = (settings: CliSettings): string => {
  const cases = ASKED_FIRST.map(
    (line) => `${quoted(line)}) printf %s ${quoted(saidAtOnce(line.split(' '), settings) ?? '')}; exit ;;`,
  )
  return `case "$*" in\n${cases.join('\n')}\nesac\n`
}

/** A word for a shell. */
const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`
