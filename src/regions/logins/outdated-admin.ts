// Tells an admin's password that is outdated on some HSMs from a typo. Asking again would only cost
// another failed login, so these errors aren't `MistypedPassword`s.

import type { CommandScope } from '../../advice/set-password-step.js'
import { setPasswordStep, userFlagOf } from '../../advice/set-password-step.js'
import { chooseUtility } from '../../client-config/installation.js'
import { hsmIdsOf } from '../../clusters/cluster.js'
import { LockstepError, type Message, orError } from '../../common/errors.js'
import type { Operator } from '../../common/operator.js'
import type { Credential } from '../../common/password.js'
import { Skip } from '../../common/skip.js'
import { formatList } from '../../common/text.js'
import type { AdminPasswords } from '../../family/admin-passwords.js'
import type { OpenFamily } from '../../family/family.js'
import { type HsmSession, readListings, speaksOfPassword } from '../../hsm/hsm-client.js'
import { targetIdsOf } from '../../hsm/listed-users.js'
import { formatTarget, type Target } from '../../hsm/target.js'
import { includesCredential } from '../slots.js'
import type { FailedLogin } from './login.js'

/** What an admin's login needs to know about its command. */
export interface AdminScope extends CommandScope {
  readonly operator: Operator
  readonly adminPasswords: AdminPasswords
}

/** A login that `target` has just refused. `targets` are all of that cluster that were to be tried. */
interface Refusal extends FailedLogin {
  readonly targets: readonly Target[]
  readonly credential: Credential
  readonly text: Message
}

/**
 * Returns the scope of a family's run, for a login on one cluster. What the run leaves out, the
 * commands that it suggests must skip: the Regions that it hasn't listed, and that cluster's other
 * HSMs.
 */
export function scopeOfRun(
  family: OpenFamily,
  { clusterId, targets }: { clusterId: string; targets: readonly Target[] },
): AdminScope {
  const { settings, operator, adminPasswords } = family
  const seen = family.seenClusters()
  const regions = new Set(settings.members.map(({ region }) => region))
  const own = seen.filter((cluster) => cluster.clusterId === clusterId)
  const skip = new Skip(
    [...regions].filter((region) => !seen.some((cluster) => cluster.region === region)),
    hsmIdsOf(own).filter((hsmId) => !hsmIdsOf(targets).includes(hsmId)),
  )
  const utility = chooseUtility(settings, own)
  const command = family.command.bind(family)
  return { family, operator, adminPasswords, utility, skip, command }
}

/**
 * Returns the error that names the repair of this admin, if another target has accepted the same
 * login during this command. Otherwise it may be a typo, and the result is null.
 */
export async function outdatedAdminError(
  scope: AdminScope,
  session: HsmSession,
  { target, words, targets, credential, text }: Refusal,
): Promise<LockstepError | null> {
  const accepting = answersTo(scope, credential).find(
    (one) => !one.failure && one.target.id !== target.id,
  )
  if (accepting === undefined) return null
  const message = text.withDetails(
    `${formatTarget(accepting.target)} has accepted the same password, so it's no typo.`,
  )
  if (!speaksOfPassword(words)) return new LockstepError('ADMIN_REFUSED', message)
  // The cluster's remaining HSMs weren't tried, and may refuse too.
  const listed = await orError(readListings(session, targets.slice(targets.indexOf(target))))
  const [first, ...others] = listed instanceof LockstepError ? [] : listed
  if (first === undefined) return new LockstepError('ADMIN_REFUSED', message)
  const where = formatList(targetIdsOf([first, ...others]))
  const purpose = `Unless ${credential.user.name} has another password there on purpose, replace it on ${where} with the one that was accepted`
  const step = setPasswordStep(scope, credential.user, [first, ...others], purpose)
  return new LockstepError('ADMIN_REFUSED', message, step)
}

/**
 * Checks that a person hasn't typed the same password again that one of these targets has just
 * refused. That happens if the first target is the one whose password is outdated.
 * @throws {LockstepError} `ADMIN_REFUSED`
 */
export function requireOtherPassword(
  scope: AdminScope,
  targets: readonly Target[],
  credential: Credential,
): void {
  const failure = answersTo(scope, credential).find(
    (one) => one.failure && targets.some(({ id }) => id === one.target.id),
  )?.failure
  if (!failure) return
  throw new LockstepError(
    'ADMIN_REFUSED',
    failure.withDetails("You typed the same password twice, so lockstep didn't try it again."),
    {
      instruction: "To see whether other HSMs accept it, at one failed login on each that doesn't:",
      command: scope.command('users verify', {
        user: userFlagOf(credential.user),
        skip: scope.skip.names,
      }),
    },
  )
}

/** Returns the answers that this login has got during the command. */
function answersTo(
  { adminPasswords }: AdminScope,
  credential: Credential,
): AdminPasswords['answers'] {
  return adminPasswords.answers.filter((answer) =>
    includesCredential([answer.credential], credential),
  )
}
