import { requestFault } from '../control/client.js'
import { didYouMean, simulatorUsageError } from '../core/errors.js'
import {
  FAULTS,
  type FaultDefinition,
  type FaultName,
  type FaultRequest,
  isFaultName,
} from '../faults/catalog.js'
import { FAULT_FLAGS, type FaultFlag, type FaultOptions } from '../faults/options.js'
import { BOOLEAN, parseFlags, print, readPasswordOption, requireFlagValue } from './io.js'

const LIST = { type: 'string', multiple: true } as const
const SCOPE_FLAGS = {
  hsm: ['hsm', 'cluster', 'region'],
  cluster: ['cluster', 'region'],
  region: ['region'],
  aws: ['region'],
  secrets: ['region'],
}

const SEE_HELP = 'See all faults and their flags:\n  lockstep-sim fault --help'

/** Turns a fault on or off in a running simulator, and returns the exit code. */
export async function runFaultCommand(args: readonly string[]): Promise<number> {
  const { dir, json, request } = parseFault(args)
  const report = await requestFault(requireFlagValue(dir, 'dir'), request)
  const where = report.hsms.length > 0 ? ` for ${report.hsms.join(', ')}` : ''
  const sentence = `Turned ${report.kind} ${report.off ? 'off' : 'on'}${where}`
  await print(json ? JSON.stringify(report) : sentence)
  return 0
}

/**
 * Parses the arguments of `lockstep-sim fault` into a request. It checks only which flags are
 * present, and the running simulator checks their values.
 * @throws {SimulatorError} `USAGE`
 */
export function parseFault(args: readonly string[]) {
  const flags = { hsm: LIST, cluster: LIST, region: LIST, off: BOOLEAN, ...FAULT_FLAGS }
  const { positionals, values } = parseFlags(args, flags, true)
  const [kind, extra] = positionals
  if (kind === undefined) throw simulatorUsageError('missing fault name', SEE_HELP)
  if (!isFaultName(kind))
    throw simulatorUsageError(
      `unknown fault "${kind}"`,
      ...didYouMean(kind, Object.keys(FAULTS)),
      SEE_HELP,
    )
  if (extra !== undefined) throw simulatorUsageError(`unexpected argument "${extra}"`, SEE_HELP)
  const { dir, hsm = [], cluster = [], region = [], json = false, off = false, ...options } = values
  checkScope(kind, { hsm, cluster, region }, off)
  checkOptions(kind, options, off)
  if (options.password !== undefined) options.password = readPasswordOption(options.password)
  const request: FaultRequest = {
    kind,
    off,
    hsms: hsm,
    clusters: cluster,
    regions: region,
    options,
  }
  return { dir, json, request }
}

function checkScope(
  kind: FaultName,
  values: Readonly<Record<string, readonly string[]>>,
  off: boolean,
): void {
  const { scope, target }: FaultDefinition = FAULTS[kind]
  const presentFlags = Object.keys(values).filter((flag) => values[flag]?.length)
  const allowed = scope === 'global' ? [] : SCOPE_FLAGS[target]
  const unsupported = presentFlags.find((flag) => !allowed.includes(flag))
  if (unsupported)
    throw simulatorUsageError(`fault ${kind} doesn't accept --${unsupported}`, SEE_HELP)
  if (scope === 'required' && !off && presentFlags.length === 0) {
    throw simulatorUsageError(
      `fault ${kind} needs ${allowed.map((flag) => `--${flag}`).join(' or ')}`,
      SEE_HELP,
    )
  }
}

function checkOptions(kind: FaultName, options: FaultOptions, off: boolean): void {
  const { required = [], optional = [] }: FaultDefinition = FAULTS[kind]
  const unsupported = (Object.keys(options) as FaultFlag[]).find(
    (flag) => ![...required, ...optional].includes(flag),
  )
  if (unsupported)
    throw simulatorUsageError(`fault ${kind} doesn't accept --${unsupported}`, SEE_HELP)
  const missing = required.find((flag) => options[flag] === undefined)
  // Of the required flags, --off needs only --user and --host.
  if (missing && (!off || missing === 'user' || missing === 'host'))
    throw simulatorUsageError(`fault ${kind} needs --${missing}`, SEE_HELP)
}
