import { hasCode, LockstepError, waitForAll } from '../../common/errors.js'
import type { Login } from '../../common/password.js'
import { formatList } from '../../common/text.js'
import type { OpenFamily } from '../../family/family.js'
import type { ServedSecret } from '../../regions/secrets/served-secret.js'
import { includesLogins, loginFor } from '../../regions/slots.js'
import type { RegionGoal } from './goal.js'
import type { StageRun } from './run.js'
import { changingTo } from './state-writes.js'
import { waitFor } from './waits.js'

const VISIBLE_WITHIN_MS = 60_000
const POLL_MS = 500

/** Writes the passwords that were set in a Region to its applications' secrets. */
export async function publish(stage: StageRun, goal: RegionGoal): Promise<void> {
  const { region, generation, logins, served } = goal
  // Another tool may have edited a secret's other keys since the run began.
  await waitForAll(region.secrets.map((secret) => secret.refresh()))
  const outdated = region.secrets.filter((secret) => !secret.servesOneOf(logins))
  if (outdated.length === 0 && includesLogins(served, logins)) return

  // Write the state before the secrets. If this run is killed in between, `stopped` makes the next
  // run restart the applications. Admins have no applications to restart.
  await region.state.update((draft) => {
    draft.serving = generation.id
    draft.changing = changingTo(goal, { stopped: stage.rules.hasApplications })
  })
  stage.progress.needNoRestart.delete(region.name)
  await waitForAll(outdated.map((secret) => publishSecret(stage, secret, logins)))
}

async function publishSecret(
  { family, leases }: StageRun,
  served: ServedSecret,
  logins: readonly Login[],
): Promise<void> {
  const { name, scope, label } = served.secret
  const login = loginFor(served.slot, logins)
  if (login === undefined) return
  await leases.confirm([scope.region])
  try {
    const leftovers = await served.put(login)
    if (leftovers.length > 0) {
      const message = `In ${label}, the previous password is still part of ${formatList(leftovers)}.`
      family.operator.report({ type: 'warning', message })
    }
    await awaitLogin(family, served, login)
  } catch (error) {
    // Unless AWS has denied the put, it may still take effect, and overwrite what the next run
    // writes.
    if (!hasCode(error, 'AWS_DENIED')) leases.expectLateCommand(scope.region, family.clock.now())
    throw error
  }
  family.operator.report({ type: 'published', region: scope.region, secret: name })
}

/**
 * Waits until reading the secret's AWSCURRENT returns the new password. Applications that started
 * earlier would get the old password, and lock the user with it.
 */
async function awaitLogin(family: OpenFamily, served: ServedSecret, login: Login): Promise<void> {
  const { secret } = served
  async function isOver(): Promise<boolean> {
    await served.refresh()
    return served.servesOneOf([login])
  }
  const wait = { what: secret.label, limitMs: VISIBLE_WITHIN_MS, pollMs: POLL_MS, isOver }
  // Read once more at the end, in case this process was frozen while it waited for an answer.
  if ((await isOver()) || (await waitFor(family, wait)) || (await isOver())) return
  throw new LockstepError(
    'SECRET_UNUSABLE',
    `${secret.label} doesn't show the password after a minute`,
    {
      instruction: 'To see its versions:',
      command: secret.awsCommand('describe-secret'),
    },
  )
}
