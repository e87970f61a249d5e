// The next step after a failover. The Regions that work have the traffic now, so it names another
// change only if a failover can't help.

import { followedBy, type Step } from '../../core/errors/step.js'
import { formatList } from '../../core/text/format.js'
import { verifiedCredentials } from '../keys/keys.js'
import { regionsWhere } from '../regions/status.js'
import {
  adoptDriftStep,
  canRotate,
  promptCurrentStep,
  replaceInactivePassword,
  rotate,
} from './change-steps.js'
import { failBackWhenBack, finishStart } from './during-outage.js'
import type { EndedFailover, StepInputs } from './facts.js'

export const CHECK_NETWORK =
  "No Region answers, so check this host's network and HTTPS_PROXY first."

export function stepAfterFailover(inputs: StepInputs, failover: EndedFailover): Step | null {
  if (!failover.isDone) return completeFailover(inputs, failover)
  return inputs.status.outage && (finishStart(inputs) ?? failBackWhenBack(inputs))
}

function completeFailover(inputs: StepInputs, failover: EndedFailover): Step {
  const { family, skip, unreachable, urgentRemedy = null } = inputs
  const { again, startable } = failover
  if (skip.regions.length + unreachable.length === family.settings.regions.length)
    return { instruction: `${CHECK_NETWORK} Also check which Regions you have named in --lost.` }

  const command = family.command('dr failover', { ...again, lost: [...again.lost, ...unreachable] })
  if (unreachable.length > 0)
    return { instruction: `If you have lost ${formatList(unreachable)} too, say so:`, command }
  if (startable.length > 0) {
    const instruction = `Start ${formatList(startable)}, and keep the applications there stopped meanwhile:`
    return { instruction, command }
  }
  const instruction = "Fail over again. Start a Region's applications only once it works:"
  // After a signal, the Regions weren't read again, so a repair may have cured what they showed.
  if (family.io.signal.aborted) return { instruction, command }
  return (
    adoptDriftStep(inputs) ??
    typeIfUnknown(inputs, failover) ??
    replaceInactivePassword(inputs) ??
    stepForKeyless(inputs) ??
    followedBy(urgentRemedy, { instruction, command })
  )
}

function typeIfUnknown(inputs: StepInputs, { lacksPassword }: EndedFailover): Step | null {
  const instruction = 'Type the password that your applications use:'
  const [user] = inputs.family.settings.users
  return lacksPassword ? promptCurrentStep(inputs, user, instruction) : null
}

/** The other alternating user probably owns the keys. With its password, lockstep can share them. */
function stepForKeyless(inputs: StepInputs): Step | null {
  const { family, regions, skip, status, isAnyBroken } = inputs
  const keyless = regionsWhere(status, (condition) => condition === 'without-keys')
  if (keyless.length === 0 || isAnyBroken) return null
  // With only one user, the keys can come from nowhere but the lost Region.
  if (!family.settings.alternate) return finishStart(inputs) ?? failBackWhenBack(inputs)
  const hasBothPasswords = regions
    .filter(({ name }) => keyless.includes(name))
    .every(({ clusters, state }) =>
      clusters.every(
        ({ clusterId }) =>
          verifiedCredentials(family.settings, state.document, clusterId).length > 1,
      ),
    )
  if (hasBothPasswords) {
    return {
      instruction: "Share the other user's keys, and then fail over again:",
      command: family.command('keys sync', { from: keyless, to: keyless, skip: skip.names }),
    }
  }
  const instruction =
    'The other user probably owns the keys. To give it to the applications, rotate:'
  return canRotate(inputs) ? rotate(inputs, instruction) : null
}
