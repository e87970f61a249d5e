// The next step after a failback that has run, whether it has ended the outage or has paused.

import { LockstepCommand } from '../../core/errors/command.js'
import { LockstepError, type Message } from '../../core/errors/errors.js'
import type { Step } from '../../core/errors/step.js'
import { afterTraffic, canRotate, rotate } from '../../family/next-step/change-steps.js'
import type { StepInputs } from '../../family/next-step/facts.js'
import type { Status } from '../../family/regions/status.js'
import type { CommandResult } from '../../family/results/command-result.js'

/** A step names at most this many keys in `--except`. */
const MAX_EXCEPTED = 10

/** Pauses a failback for keys that aren't there. */
export class UnsyncedKeysError extends LockstepError {
  /**
   * @param references those of the keys that couldn't be copied. Empty if keys couldn't be listed, and
   *   null if a person has declined.
   * @param lacksOwner whether the inactive alternating user owns one, and can't log in
   */
  constructor(
    message: string | Message,
    readonly references: readonly string[] | null = [],
    readonly lacksOwner = false,
  ) {
    super('KEYS_MISSING', message)
  }
}

/** Completes the family's next step with what only the failback knows. */
export function stepAfterFailback(
  inputs: StepInputs,
  { outcome, error, next, findings, status }: CommandResult & { readonly status: Status },
): Step | null {
  // A password that has fallen due meanwhile is left to the next job.
  if (outcome === 'done' || next === null) return null
  const { command } = next
  if (!(command instanceof LockstepCommand)) return next
  if (command.name === 'dr failback' && error instanceof UnsyncedKeysError)
    return {
      ...(rotateForOwner(inputs, error) ?? next),
      alternative: error.references ? leaveKeys(inputs, command, error.references) : undefined,
    }
  if (error?.code === 'USAGE' && command.flags['except']) {
    const instruction = 'To see the missing keys, fail back again, and decline to copy them:'
    return { instruction, command: command.withFlags({ except: false }) }
  }

  // A rollback is for one family, so it's no alternative to a resume of all.
  const step =
    command.flags['all'] && command.name === 'rotate resume'
      ? { ...next, alternative: undefined }
      : next
  // Only a switch of alternating users has findings about one Region, and they are about its keys.
  const lacksKeys = findings.some(({ region }) => region !== null)
  // The step of a resume waits for the traffic already.
  const mayStop = command.name === 'repair' || command.name === 'rotate start'
  if (status.outage || lacksKeys || !mayStop) return step
  return { ...step, instruction: afterTraffic(step.instruction) }
}

/** A rotation gives the inactive user a password, which the next failback brings to the other Regions. */
function rotateForOwner(inputs: StepInputs, { lacksOwner }: UnsyncedKeysError): Step | null {
  const remaining = {
    ...inputs,
    regions: inputs.regions.filter((one) => !inputs.answering.includes(one)),
  }
  if (!lacksOwner || !canRotate(remaining)) return null
  return rotate(
    remaining,
    "Rotate, which gives the keys' owner a new password. Then fail back again:",
  )
}

function leaveKeys(
  { family }: StepInputs,
  { flags }: LockstepCommand,
  references: readonly string[],
): Step {
  const except = [flags['except'] || [], references].flat().map(String)
  const isFew = references.length > 0 && references.length <= MAX_EXCEPTED
  return {
    instruction: 'If no application needs those keys, go on without them:',
    command: family.command('dr failback', {
      ...flags,
      ...(isFew ? { except } : { 'no-keys': true }),
      all: false,
    }),
  }
}
