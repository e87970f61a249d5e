import { usageError } from '../domain/errors.js'
import { type HsmId, isHsmId } from '../domain/ids.js'
import type { RotationFacts } from '../domain/rotation/journal-entry.js'
import { REPAIR } from '../domain/rotation/procedures/repair.js'
import { ROLLBACK_STAGES, ROTATE_STAGES, type Stage } from '../domain/rotation/stage.js'
import type { UtilityName } from '../domain/utility/utility.js'
import type { RunOptions } from '../use-cases/rotation/ports.js'
import type { FlagValues, SomeFlagValues } from './options/flags.js'
import { parseTime } from './options/values.js'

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
  flags: SomeFlagValues<'silence-timeout'>,
  utility: UtilityName,
): { readonly startupMs: number; readonly commandMs: number } => ({
  startupMs: (flags['silence-timeout'] ?? SILENCE_S[utility].startup) * 1000,
  commandMs: (flags['silence-timeout'] ?? SILENCE_S[utility].command) * 1000,
})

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

type RunFlagValues = SomeFlagValues<'PACE' | 'FAILURES' | 'reason'> & FlagValues<'wait-for-drain'>

const parseHsmId = (text: string): HsmId => {
  if (isHsmId(text)) return text
  throw usageError('BAD_HSM', `--allow-unreachable "${text}" is not the ID of an HSM`, [
    'lockstep clusters list --json',
  ])
}
