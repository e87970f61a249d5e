import { existsSync, readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { quote } from 'shlex'
import {
  isRunning,
  notRunningError,
  requestPasswordCheck,
  requestShell,
  requestState,
} from '../control/client.js'
import { SimulatorError, simulatorUsageError, suggestNames } from '../core/errors.js'
import { packageRoot } from '../core/package-root.js'
import { parseFaultUser } from '../faults/options.js'
import { type Fleet, FleetError } from '../fleet/fleet.js'
import {
  BOOLEAN,
  formatTable,
  parseFlags,
  print,
  readPasswordOption,
  requireFlagValue,
  TEXT,
} from './io.js'

// Each command returns its exit code.

/** Runs a fleet until SIGTERM, SIGINT or SIGHUP. */
export async function runStartCommand(args: readonly string[]): Promise<number> {
  const { values } = parseFlags(args, { fleet: TEXT })
  const dir = resolve(requireFlagValue(values.dir, 'dir'))
  const fleet = await loadFleet(findFleet(values.fleet ?? 'two-regions'))
  const { runSimulator } = await import('../server/run-simulator.js')
  const stopped = new Promise((stop) => {
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.once(signal, stop)
  })
  const running = await runSimulator(fleet, dir)
  try {
    await print(JSON.stringify(running.ready))
    await stopped
  } finally {
    await running.stop()
  }
  return 0
}

/** Returns the path of the sample fleet with this name, or the name itself if it's a path. */
function findFleet(name: string): string {
  const folder = join(packageRoot(), 'fixtures/fleets')
  const samples = readdirSync(folder).flatMap((file) => /^(.+)\.yaml$/.exec(file)?.[1] ?? [])
  if (samples.includes(name)) return join(folder, `${name}.yaml`)
  if (/[./]/.test(name) || existsSync(name)) return name
  const message = `no file or sample is named ${name}. The samples are ${samples.join(', ')}`
  throw new SimulatorError('FLEET_INVALID', message, [], 2)
}

async function loadFleet(path: string): Promise<Fleet> {
  // Imported here, so that the other commands start without the YAML parser.
  const { readFleet } = await import('../fleet/read-fleet.js')
  try {
    return readFleet(path)
  } catch (error) {
    throw error instanceof FleetError
      ? new SimulatorError('FLEET_INVALID', `${path}: ${error.message}`, [], 2)
      : error
  }
}

const WAIT_TIMEOUT_MS = 30_000
/** The variables that `env` unsets, because they would override the simulator's credentials. */
const UNSET_VARIABLES = ['AWS_PROFILE', 'AWS_SESSION_TOKEN']

const posix = {
  set: (name: string, value: string) => `export ${name}=${quote(value)}`,
  unset: (name: string) => `unset ${name}`,
  prependPath: (folder: string) => `export PATH=${quote(folder)}:"$PATH"`,
}

const fish: typeof posix = {
  set: (name, value) => `set -gx ${name} ${fishQuote(value)}`,
  unset: (name) => `set -e ${name}`,
  prependPath: (folder) => `set -gx PATH ${fishQuote(folder)} $PATH`,
}

const SHELLS = new Map(Object.entries({ sh: posix, bash: posix, zsh: posix, fish }))

/** Prints the shell commands that point lockstep and AWS's clients at a running simulator. */
export async function runEnvCommand(args: readonly string[]): Promise<number> {
  const { values } = parseFlags(args, { host: TEXT, shell: TEXT, wait: BOOLEAN })
  const dir = resolve(requireFlagValue(values.dir, 'dir'))
  const shellName = values.shell ?? 'sh'
  const shell = SHELLS.get(shellName)
  if (!shell)
    throw simulatorUsageError(
      `unknown shell "${shellName}"`,
      ...suggestNames(shellName, [...SHELLS.keys()]),
    )
  const deadline = Date.now() + WAIT_TIMEOUT_MS
  while (!(await isRunning(dir))) {
    if (!values.wait || Date.now() >= deadline) throw notRunningError(dir)
    await sleep(100)
  }
  const { variables, folder } = await requestShell(dir, values.host ?? null)
  const lines = [
    ...UNSET_VARIABLES.map(shell.unset),
    ...Object.entries(variables).map(([name, value]) => shell.set(name, value)),
    shell.prependPath(folder),
  ]
  await print(values.json ? JSON.stringify({ env: variables }) : lines.join('\n'))
  return 0
}

/** Prints the users of every HSM, and the messages that SNS has received. */
export async function runStateCommand(args: readonly string[]): Promise<number> {
  const { values } = parseFlags(args, { counters: BOOLEAN })
  const result = await requestState(requireFlagValue(values.dir, 'dir'), values.counters)
  if (values.json) {
    await print(JSON.stringify(result))
    return 0
  }
  const sections = result.hsms.map(({ clusterId, eniIp, hsmId, region, users }) => {
    const rows = users.map(({ id, type, name, failures, locked, sessions }) => [
      id,
      `${type}:${name}`,
      locked ? `${failures} (locked)` : failures,
      sessions,
    ])
    const table = formatTable(['ID', 'USER', 'FAILED LOGINS', 'SESSIONS'], rows)
    return `${region}  ${clusterId}  ${hsmId}  ${eniIp}\n${table.replace(/^/gm, '  ')}`
  })
  const messages = result.messages?.map(({ to, subject }) => [to, subject])
  if (messages) sections.push(formatTable(['SNS TOPIC', 'SUBJECT'], messages))
  await print(sections.join('\n\n'))
  return 0
}

/** Prints which HSMs have a password. It doesn't log in, so it can't lock the user. */
export async function runCheckCommand(args: readonly string[]): Promise<number> {
  const { values } = parseFlags(args, { user: TEXT, password: TEXT })
  const dir = requireFlagValue(values.dir, 'dir')
  const user = parseFaultUser(requireFlagValue(values.user, 'user'))
  const { hsms } = await requestPasswordCheck(
    dir,
    user,
    readPasswordOption(requireFlagValue(values.password, 'password')),
  )
  const rows = hsms.map(({ clusterId, hsmId, match }) => [clusterId, hsmId, formatMatch(match)])
  await print(
    values.json ? JSON.stringify({ hsms }) : formatTable(['CLUSTER', 'HSM', 'MATCH'], rows),
  )
  return hsms.every(({ match }) => match) ? 0 : 6
}

function formatMatch(match: boolean | null): string {
  if (match === null) return 'no such user'
  return match ? 'yes' : 'no'
}

function fishQuote(word: string): string {
  return `'${word.replace(/[\\']/g, '\\$&')}'`
}
