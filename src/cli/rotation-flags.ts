import { Flags } from '@oclif/core'
import { usageError } from '../domain/errors.js'
import { type HsmId, isHsmId, isRotationId, type RotationId } from '../domain/ids.js'
import type { RotationFacts } from '../domain/rotation/journal-entry.js'
import { DEFAULT_LOCKOUT_LIMIT } from '../domain/rotation/login-budget.js'
import { SPREADS } from '../domain/rotation/plan.js'
import { REPAIR } from '../domain/rotation/procedures/repair.js'
import { ROLLBACK_STAGES, STAGES, type Stage } from '../domain/rotation/stage.js'
import type { UtilityName } from '../domain/utility/utility.js'
import type { RunOptions } from '../use-cases/rotation/ports.js'
import { FAMILY_NAMES } from './families/family-arg.js'
import { repeatable, utilityChoiceFlag } from './flags.js'
import { hookFlags } from './hook-flags.js'
import { notifyFlags } from './notify-flags.js'
import { parseTime } from './parse-time.js'
import { signingFlags } from './signing-flags.js'

/**
 * How long a utility may be silent while it connects and while it runs a command, in seconds. The banner of
 * cloudhsm_mgmt_util says that connecting may take long; a user command is a matter of milliseconds there. cloudhsm-cli
 * tries again by itself: a blocked operation was measured to take 87 s before its error appeared.
 */
const SILENCE_S: Readonly<Record<UtilityName, { readonly startup: number; readonly command: number }>> = {
  cmu: { startup: 120, command: 30 },
  'cloudhsm-cli': { startup: 180, command: 180 },
}

/** How long the utility may be silent, in milliseconds. */
export const silenceLimits = (
  flags: { readonly 'silence-timeout'?: number | undefined },
  utility: UtilityName,
): { readonly startupMs: number; readonly commandMs: number } => ({
  startupMs: (flags['silence-timeout'] ?? SILENCE_S[utility].startup) * 1000,
  commandMs: (flags['silence-timeout'] ?? SILENCE_S[utility].command) * 1000,
})

/** Flags of every command that talks to HSMs. */
export const utilityFlags = {
  'silence-timeout': Flags.integer({
    description: `How many seconds the utility may be silent before the HSM counts as not answering. Without it: ${SILENCE_S.cmu.startup} while cmu connects and ${SILENCE_S.cmu.command} while it runs a command; ${SILENCE_S['cloudhsm-cli'].command} for cloudhsm-cli.`,
    helpValue: 'SECONDS',
    min: 1,
    max: 3600,
  }),
}

/** What the journal is told for whoever reads it later. */
export const reasonFlags = {
  reason: Flags.string({
    description: 'Why it is done, or why an HSM or a cluster may stay behind; kept in the journal.',
    helpValue: 'TEXT',
  }),
  ticket: Flags.string({
    description: 'The change or incident that it belongs to, e.g. CHG0042; kept in the journal.',
    helpValue: 'ID',
  }),
}

/** Which clusters and users a rotation is about. */
export const planFlags = {
  ...utilityChoiceFlag,
  source: Flags.string({ description: 'Cluster that is changed first.', helpValue: 'CLUSTER' }),
  destination: Flags.string({
    description: 'Cluster that follows; may be given several times. Without it the source is rotated by itself.',
    helpValue: 'CLUSTER',
    ...repeatable,
  }),
  user: Flags.string({
    description: 'User to rotate, e.g. CU:app_crypto; may be given several times.',
    helpValue: 'CU:NAME',
    ...repeatable,
  }),
  'leave-out': Flags.string({
    description:
      'Member of the clone family that stays on the old credential. One that is lost, or is left out with --reason, is a debt.',
    helpValue: 'CLUSTER',
    ...repeatable,
  }),
  reason: reasonFlags.reason,
  'create-missing': Flags.boolean({ description: 'Copy a user to HSMs on which it does not exist.' }),
  'lockout-limit': Flags.integer({
    description: 'The failed login that locks a user.',
    helpValue: 'N',
    default: DEFAULT_LOCKOUT_LIMIT,
    min: 3,
    max: 50,
  }),
}

/** In which order HSMs follow; a part of the plan, which whoever takes a rotation up finds in its journal. */
export const spreadFlag = {
  spread: Flags.option({
    description:
      'Whether the rest follows Region after Region once the canary holds the password, or all of it at once. The plan says how long either is.',
    options: SPREADS,
    default: 'one-region-at-a-time',
  })(),
}

/** What a rotation gives. */
export const newPasswordFlag = {
  'new-password': Flags.string({
    description: 'New password, for every user or per user; generate makes one for each.',
    helpValue: '[USER=]SECRET|generate',
    ...repeatable,
  }),
}

/** Where credentials are kept. */
export const storeFlags = {
  store: Flags.string({
    description: 'Where credentials are kept: file:PATH, secretsmanager:ID or command:CMD.',
    helpValue: 'STORE',
  }),
  'store-passphrase': Flags.string({
    description: 'Passphrase of a file store.',
    helpValue: 'SECRET',
  }),
  'store-recipient': Flags.string({
    description: 'age recipient a file store is encrypted to; may be given several times.',
    helpValue: 'KEY',
    ...repeatable,
  }),
  'store-identity': Flags.string({
    description: 'age identity that reads a store encrypted to recipients.',
    helpValue: 'SECRET',
  }),
}

/** A lock that other machines see, and what they know of refused logins. */
export const lockFlags = {
  lock: Flags.string({
    description: 'Lock, and count of refused logins, that other machines see as well, beside those of this machine.',
    env: 'LOCKSTEP_LOCK',
    helpValue: 'dynamodb:TABLE',
  }),
}

/** Who does the work, and how. */
export const runFlags = {
  ...lockFlags,
  events: Flags.string({
    description:
      'Write what happens to a file or a pipe while it does, a line of JSON each; - is stdout. docs/events.md names them.',
    helpValue: 'FILE|-',
  }),
  officer: Flags.string({
    description: 'Crypto officer who does the work; with CLUSTER= on that cluster alone. May be given several times.',
    helpValue: '[CLUSTER=]NAME',
    ...repeatable,
  }),
  'officer-password': Flags.string({
    description: "The officer's password; with CLUSTER= on that cluster alone. May be given several times.",
    helpValue: '[CLUSTER=]SECRET',
    ...repeatable,
  }),
  ...signingFlags,
  'retry-officer': Flags.boolean({ description: "Try the officer's password although it was refused before." }),
  'current-password': Flags.string({
    description: 'Current password, for every user or per user; proved on each HSM and kept as a way back.',
    helpValue: '[USER=]SECRET',
    ...repeatable,
  }),
  'accept-no-way-back': Flags.boolean({ description: 'Go on although nothing could give the old credential back.' }),
  'overwrite-other': Flags.boolean({
    description: 'Write also where somebody else has changed the password meanwhile.',
  }),
  'pause-before': Flags.string({ description: 'Pause before this stage.', helpValue: 'STAGE' }),
  'wait-for-drain': Flags.string({
    description: 'How long to wait for a user that is logged in somewhere, e.g. 90s, 10m, 1h.',
    helpValue: 'TIME',
    default: '0s',
  }),
  'allow-unreachable': Flags.string({
    description:
      'HSM that may stay behind if it cannot be reached; the rotation then completes with debt. A rollback leaves an HSM that was written behind only with a whole cluster of which none answers.',
    helpValue: 'HSM',
    dependsOn: ['reason'],
    ...repeatable,
  }),
  ...reasonFlags,
  bake: Flags.string({
    description:
      'How long to wait before each wave and watch whether clients still use the old password, e.g. 5m; the run pauses where one does.',
    helpValue: 'TIME',
  }),
  ...hookFlags,
  ...notifyFlags,
  'accept-new-serials': Flags.string({
    description:
      'Cluster whose HSMs may show other serial numbers than before, because AWS has replaced some under their IDs.',
    helpValue: 'CLUSTER',
    ...repeatable,
  }),
  yes: Flags.boolean({ description: 'Answer the question before the first change with yes.', char: 'y' }),
}

/** @throws {OperatorError} `ROTATION_MALFORMED` (exit 2) */
export const parseRotationId = (text: string): RotationId => {
  if (isRotationId(text)) return text
  throw usageError('ROTATION_MALFORMED', `"${text}" is not the ID of a rotation`, ['lockstep rotate list'])
}

/** Nothing is written down before store-pending, so there is nothing to pause. */
const ROTATE_STAGES: readonly Stage[] = STAGES.filter((stage) => stage !== 'preflight')

export const REPAIR_STAGES: readonly Stage[] = [...new Set(REPAIR.map(({ stage }) => stage))]

/** The stages that a rotation which is taken up can be paused before. */
export const stagesOf = (procedure: RotationFacts['procedure'], goesBack: boolean): readonly Stage[] => {
  if (goesBack) return ROLLBACK_STAGES
  return procedure === 'repair' ? REPAIR_STAGES : ROTATE_STAGES
}

/** @throws {OperatorError} `UNKNOWN_STAGE` (exit 2) */
const parsePauseBefore = (text: string | undefined, stages: readonly Stage[]): Stage | null => {
  if (text === undefined) return null
  const stage = stages.find((candidate) => candidate === text)
  if (stage !== undefined) return stage
  throw usageError('UNKNOWN_STAGE', `there is no stage "${text}" to pause before`, [`stages: ${stages.join(', ')}`])
}

/**
 * The options of a run as its flags say them.
 * @param stages those that it can be paused before
 */
export const runOptions = (flags: RunFlagValues, stages: readonly Stage[] = ROTATE_STAGES): RunOptions => ({
  acceptNoWayBack: flags['accept-no-way-back'] ?? false,
  overwriteOther: flags['overwrite-other'] ?? false,
  pauseBefore: parsePauseBefore(flags['pause-before'], stages),
  drainMs: parseTime(flags['wait-for-drain'], '--wait-for-drain'),
  bakeMs: parseTime(flags.bake ?? '0s', '--bake'),
  mayStayBehind: { hsmIds: (flags['allow-unreachable'] ?? []).map(parseHsmId), reason: flags.reason ?? '' },
})

interface RunFlagValues {
  readonly bake?: string | undefined
  readonly 'accept-no-way-back'?: boolean
  readonly 'overwrite-other'?: boolean
  readonly 'pause-before'?: string | undefined
  readonly 'wait-for-drain': string
  readonly 'allow-unreachable'?: readonly string[] | undefined
  readonly reason?: string | undefined
}

const parseHsmId = (text: string): HsmId => {
  if (isHsmId(text)) return text
  throw usageError('BAD_HSM', `--allow-unreachable "${text}" is not the ID of an HSM`, [
    'lockstep clusters list --json',
  ])
}

/** A flag a command cannot do without, asked for in our own words. */
export const requireFlag = <T>(value: T | undefined, flag: string, example: string): T => {
  if (value !== undefined) return value
  throw missing([[flag, example]])
}

/**
 * Flags a command cannot do without, all that are missing at once.
 * @param examples how each is given, by its name
 * @throws {OperatorError} `FLAG_MISSING` (exit 2)
 */
export const requireFlags = (
  flags: Readonly<Record<string, unknown>>,
  examples: Readonly<Record<string, string>>,
): void => {
  const absent = Object.entries(examples).filter(([name]) => flags[name] === undefined)
  if (absent.length === 0) return
  throw missing(absent.map(([name, example]) => [`--${name}`, `--${name} ${example}`]))
}

const missing = (flags: readonly (readonly [flag: string, example: string])[]) => {
  const names = flags.map(([flag]) => flag)
  const [last, ...others] = names.toReversed()
  const message =
    others.length === 0 ? `${last} is missing` : `${others.toReversed().join(', ')} and ${last} are missing`
  const examples = flags.map(([, example]) => example).join(' ')
  return usageError('FLAG_MISSING', message, names.includes('--source') ? [FAMILY_NAMES, examples] : [examples])
}
