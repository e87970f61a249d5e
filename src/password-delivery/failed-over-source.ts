// Keeps `password get` from delivering the source's password by default, once the family has failed
// over from the source and has replaced that password. The source's own state knows of neither.

import { catchExpected, LockstepError, Message, throwIfInterrupted } from '../core/errors/errors.js'
import { withinMs } from '../core/io/clock.js'
import { rerunStep } from '../core/io/io.js'
import type { Credential } from '../core/model/password.js'
import { joinSteps } from '../core/steps/step.js'
import type { FamilyContext } from '../family/context/family.js'
import type { RegionState } from '../family/state/document.js'
import { generationById, hasCredential } from '../family/state/history.js'
import { currentOutage } from '../family/state/outages.js'
import { StoredState } from '../family/state/stored-state.js'

/** How long to wait for the other Regions' states. An application may be waiting to start. */
const OTHER_STATES_MS = 3_000

/**
 * Checks that no other Region has failed over from the source, and published another password since.
 * Only the caller knows which of the two it needs then. A state that can't be read quickly is passed
 * over in silence.
 * @param credential what the source has published
 * @throws {LockstepError} `USAGE`
 */
export async function requireNotSuperseded(
  family: FamilyContext,
  source: StoredState,
  credential: Credential,
): Promise<void> {
  const { settings, io } = family
  const serving = (await readOtherStates(family, source)).find(
    ({ document }) =>
      currentOutage([source.document, document])?.lost.includes(source.region) &&
      publishedDecisionTime(document) > publishedDecisionTime(source.document) &&
      !hasCredential(generationById(document, document.lastPublished), credential),
  )
  if (serving === undefined) return
  const [forServing = null, forSource = null] = [serving, source].map(({ region }) =>
    rerunStep(io, `If your applications use ${region}, get its password`, { region }),
  )
  throw new LockstepError(
    'USAGE',
    new Message(
      `${serving.region} has another password than ${source.region}`,
      `${settings.name} is failed over from ${source.region}, so you have to name a Region.`,
    ),
    joinSteps(forServing, forSource),
  )
}

/** Reads the states that have the source's profile. Another profile might ask for an MFA code. */
async function readOtherStates(family: FamilyContext, source: StoredState): Promise<StoredState[]> {
  const { profile } = family.scopeOf(source.region)
  const reads = family.settings.regions
    .filter((region) => region !== source.region && family.scopeOf(region).profile === profile)
    .map((region) =>
      withinMs(family.clock, OTHER_STATES_MS, catchExpected(family.states.read(region))),
    )
  const states = await Promise.all(reads)
  throwIfInterrupted(family.io.signal)
  return states.filter((state) => state instanceof StoredState)
}

/** Returns when a Region's published password was decided, in milliseconds since 1970, or else 0. */
function publishedDecisionTime({ decisions, lastPublished }: RegionState): number {
  const decision = decisions.findLast(({ generation }) => generation === lastPublished)
  return decision ? Date.parse(decision.at) : 0
}
