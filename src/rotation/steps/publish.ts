import { allSettled } from '../../common/all-settled.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import type { Login } from '../../common/password.js'
import { formatList } from '../../common/text.js'
import type { OpenFamily } from '../../family/family.js'
import type { ServedSecret } from '../regions/served-secret.js'
import { loginFor } from '../regions/slots.js'
import type { Goal } from './decide.js'
import type { Leases } from './leases.js'
import { waitFor } from './waits.js'

const VISIBLE_WITHIN_MS = 60_000
const POLL_MS = 500

/** Gives a Region's applications the passwords that were set: first in the state, then in these secrets. */
export async function publish(
  family: OpenFamily,
  leases: Leases,
  { region: { state }, generation, logins }: Goal,
  secrets: readonly ServedSecret[],
): Promise<void> {
  // Another tool may have edited a secret's other keys since the run began.
  await allSettled(secrets.map((secret) => secret.refresh()))
  const outdated = secrets.filter((secret) => !secret.servesOneOf(logins))
  if (outdated.length === 0 && state.document.serving === generation.id) return

  // This comes first, so that a run that follows a kill knows that applications must be restarted.
  await state.update((draft) => {
    draft.serving = generation.id
    draft.changing = { generation: generation.id, stopped: !family.settings.ofAdmins }
  })
  await allSettled(
    outdated.map(async (served) => {
      const login = loginFor(served.slot, logins)
      if (login === undefined) return
      if (served.description.primaryRegion === null)
        await writeSecret(family, leases, served, login)
      else await awaitLogin(family, served, login)
      family.operator.report({
        type: 'published',
        region: state.region,
        secret: served.secret.name,
      })
    }),
  )
}

async function writeSecret(
  family: OpenFamily,
  leases: Leases,
  served: ServedSecret,
  login: Login,
): Promise<void> {
  await leases.confirm()
  try {
    const leftovers = await served.put(login)
    if (leftovers.length > 0) {
      const message = `In ${served.secret.label}, the old password is still part of ${formatList(leftovers)}.`
      family.operator.report({ type: 'warning', message })
    }
    await awaitLogin(family, served, login)
  } catch (error) {
    if (!hasCode(error, 'AWS_DENIED')) leases.expectLateWrite(family.clock.now())
    throw error
  }
}

/** Applications that start before AWSCURRENT has the new password would lock the user with the old one. */
async function awaitLogin(family: OpenFamily, served: ServedSecret, login: Login): Promise<void> {
  const { secret, description } = served
  async function isOver(): Promise<boolean> {
    await served.refresh()
    return served.servesOneOf([login])
  }
  const wait = {
    what: secret.label,
    limitMs: VISIBLE_WITHIN_MS,
    poll: { everyMs: POLL_MS, isOver },
  }
  if ((await isOver()) || (await waitFor(family, wait))) return
  throw new LockstepError(
    'SECRET_UNUSABLE',
    `${secret.label} doesn't show the password after a minute`,
    {
      hints: [
        secret.commandLine('describe-secret', description.primaryRegion ?? secret.place.region),
      ],
    },
  )
}
