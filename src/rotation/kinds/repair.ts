// A repair, `repair` or `rotate resume`: sets the desired password again in every Region. It decides
// nothing, unless it adopts a current password, which means that it stores it as the desired one.

import { LockstepError } from '../../core/errors/errors.js'
import type { Credential } from '../../core/model/password.js'
import type { UserPasswordFlag } from '../../family/context/given-passwords.js'
import {
  credentialsOf,
  emptySlots,
  includesCredential,
  oneForEachSlot,
} from '../../family/secrets/credentials.js'
import {
  desiredGeneration,
  generationWith,
  isKnown,
  isUnfinished,
  newGeneration,
} from '../../family/state/history.js'
import {
  type Choice,
  desiredEverywhere,
  type GivenPasswords,
  type LoginSituation,
  nothingToSet,
  type Situation,
  storedHistory,
  withOwnDecision,
} from '../model/change-context.js'
import type { ChangeKind } from '../model/change-kind.js'
import {
  currentRefusedError,
  currentSources,
  publishedInSituation,
  requireNotSetByHand,
  tryCurrentPassword,
  wasTyped,
} from '../model/current-passwords.js'
import { stepForRefusedPassword, stepForUnknownPassword } from '../model/remedies.js'
import { USUAL_KIND } from './base.js'

const SURE =
  "If you're sure of this password, type it as the new one, and leave the prompt for the current one empty:"

export interface RepairOptions {
  readonly currentPasswords?: readonly UserPasswordFlag[] | undefined
}

/** A resume is a repair. But a person who has lost their terminal must learn that its change has ended. */
export function resumeKind(): ChangeKind {
  const note = 'No change is unfinished, so this is only a repair'
  return {
    ...repairKind(),
    notes: ({ regions }) =>
      regions.some(({ region }) => isUnfinished(region.state.document)) ? [] : [note],
  }
}

export function repairKind({ currentPasswords = [] }: RepairOptions = {}): ChangeKind {
  return {
    ...USUAL_KIND,
    name: 'repair',
    password: 'stored',
    setsInactiveUser: true,
    sources: (situation) => ({ current: currentSources(situation, currentPasswords), next: [] }),
    requireReady,
    confirmCurrent,
    choose,
  }
}

/** `repair --restart`: a repair that runs the hooks in every Region, also where the password works. */
export function rehearsalKind(options: RepairOptions = {}): ChangeKind {
  const plain = repairKind(options)
  return {
    ...plain,
    applicationsStop: 'everywhere',
    requireReady(situation, given) {
      requireAfterChange(situation)
      plain.requireReady(situation, given)
    },
    // `rotate resume` wouldn't run the hooks in the remaining Regions.
    toRepeat: { kind: 'rehearsal' },
  }
}

/** Returns the passwords to set: those that a person gave, or else the desired or the published ones. */
function credentialsToSet(situation: Situation, given: GivenPasswords): Credential[] {
  const { settings } = situation.family
  const desired = credentialsOf(settings, desiredGeneration(storedHistory(situation)))
  return oneForEachSlot(settings, [
    ...given.current,
    ...desired,
    ...publishedInSituation(situation),
  ])
}

function requireReady(situation: Situation, given: GivenPasswords): void {
  const { family } = situation
  const credentials = credentialsToSet(situation, given)
  const [user] = emptySlots(family.settings, credentials).flat()
  if (user !== undefined) {
    throw new LockstepError(
      'PASSWORD_UNKNOWN',
      `lockstep doesn't know the password of ${user.name} yet`,
      stepForUnknownPassword(situation, user),
    )
  }
  requireNotSetByHand(situation, given, 'repair', credentials)
}

function requireAfterChange({ family: { settings } }: Situation): void {
  if (settings.hooks['after-change'] !== undefined) return
  throw new LockstepError(
    'USAGE',
    `--restart needs after-change, which ${settings.name} lacks`,
    'docs/applications.md has hooks for the usual kinds of application.',
  )
}

/**
 * A repair adopts a password only if two of these three agree on it: a person, a secret and an HSM.
 * That way neither a typo nor a write to the secret can choose the HSMs' password.
 */
async function confirmCurrent(
  situation: LoginSituation,
  given: GivenPasswords,
): Promise<Credential[]> {
  const { regions } = situation
  const history = storedHistory(situation)
  const published = publishedInSituation(situation)
  const clusters = regions.flatMap((listed) => listed.clusters)
  const unknown = credentialsToSet(situation, given).filter(
    (credential) => !isKnown(history, credential),
  )
  for (const credential of unknown) {
    if (includesCredential(given.current, credential) && includesCredential(published, credential))
      continue
    const message = await tryCurrentPassword(situation, given, clusters, credential)
    if (message === null) continue
    // Typing a secret's password would confirm it without a login. If the person has just typed this
    // one, only setting it as a new password is left.
    const otherWay = wasTyped(given, credential)
      ? stepForRefusedPassword(situation, credential.user, SURE)
      : stepForUnknownPassword(situation, credential.user)
    throw currentRefusedError(situation, given, credential, message, otherWay)
  }
  return unknown
}

function choose(situation: Situation, given: GivenPasswords): Choice {
  const credentials = credentialsToSet(situation, given)
  if (credentials.length === 0) return nothingToSet(situation)
  const history = storedHistory(situation)
  const stored = generationWith(history, credentials)
  const generation = stored ?? newGeneration(credentials, 'given', situation.family.clock.now())
  // This adds no decision if the generation is the desired one already.
  const decided = withOwnDecision(situation, history, generation, { kind: 'adopt' })
  return desiredEverywhere(situation, decided, stored ? undefined : generation)
}
