// What to do next about a family. A Region that is skipped or silent may be down, so these hints
// never lead to stopping another Region meanwhile.
import { type Hint, hasCode } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { Skip } from '../../common/skip.js'
import { formatList } from '../../common/text.js'
import type { OpenFamily } from '../../family/family.js'
import { countsAsStopped, type Generation, unlessExpired } from '../../state/document.js'
import { rollbackToSuggest, wantedGeneration } from '../../state/history.js'
import {
  historyOf,
  losesPassword,
  type RegionsByName,
  readableRegions,
  servedLogins,
} from '../region.js'
import { loginsOf } from '../slots.js'

/** What a family's states and secrets show to be necessary. */
export type Need =
  | 'finish'
  | 'repair'
  | 'first-rotation'
  | 'skipped-hsms'
  | 'new-hsms'
  | 'nothing'
  | 'unknown'

/** A family, and those of its Regions that a command hasn't skipped. */
interface Situation {
  readonly family: OpenFamily
  readonly allRegions: RegionsByName
  readonly skip: Skip
}

/** Returns the hints that end a family's status. */
export function nextSteps(situation: Situation, need: Need): Hint[] {
  const { family, allRegions } = situation
  const silent = unansweredRegions(allRegions)
  if (silent.length === family.settings.regions.length)
    return ["No Region answers, so check this host's network and HTTPS_PROXY first."]
  return [...failoverHints(family, mayBeLost(situation)), ...stepsFor(situation, need)]
}

/** Returns the hints for Regions that may be lost, or none if the family has no other Region. */
export function failoverHints(family: OpenFamily, regions: readonly RegionName[]): Hint[] {
  if (regions.length === 0 || regions.length === family.settings.regions.length) return []
  const flags = regions.map((region) => `--lost ${region}`)
  return [
    `If you have lost ${formatList(regions)}, fail over:`,
    family.commandLine('dr failover', ...flags),
  ]
}

/**
 * Returns the hints for a command that sets a generation. If the command would stop a working Region
 * while another is away, it comes without `--skip`, so it can't run before that Region is back.
 * @param purpose the words that follow "To", such as `finish the change`
 * @param generation undefined for a new password
 */
export function changeHints(
  situation: Situation,
  purpose: string,
  command: string,
  generation: Generation | undefined,
): Hint[] {
  const { family, skip } = situation
  const away = awayRegions(situation)
  const onlyHsms = new Skip([], skip.hsms)
  if (away.length === 0 || !stopsWorkingRegion(situation, generation))
    return [`To ${purpose}:`, family.commandLine(command, ...onlyHsms.withRegions(away).flags)]
  return [
    `To ${purpose}, once you can use ${formatList(away)} again:`,
    family.commandLine(command, ...onlyHsms.flags),
  ]
}

function stepsFor(situation: Situation, need: Need): Hint[] {
  const { family, allRegions } = situation
  const history = historyOf(readableRegions(allRegions))
  const wanted = wantedGeneration(history)
  switch (need) {
    case 'finish': {
      const isHeld = readableRegions(allRegions).some(({ state }) =>
        unlessExpired(state.document.lease, family.clock.now()),
      )
      const purpose = isHeld ? 'finish the change, if that run was killed' : 'finish the change'
      const resume = changeHints(situation, purpose, 'rotate resume', wanted)
      const previous = rollbackToSuggest(history)
      if (!previous) return resume
      const back = 'go back to the previous password instead'
      return [...resume, ...changeHints(situation, back, 'rotate rollback', previous)]
    }
    case 'repair': {
      const purpose = 'set the latest password on every HSM, and give it to the applications'
      return changeHints(situation, purpose, 'repair', wanted)
    }
    case 'first-rotation':
      return changeHints(situation, 'rotate for the first time', 'rotate start', undefined)
    case 'skipped-hsms':
      return [
        `When you no longer need to skip ${formatList(situation.skip.hsms)}:`,
        family.commandLine('repair'),
      ]
    case 'new-hsms':
    case 'nothing':
      if (awayRegions(situation).length > 0)
        return ['To include the skipped Regions later:', family.commandLine('repair')]
      if (need === 'nothing') return []
      return ['To set and verify the password on the new HSMs too:', family.commandLine('repair')]
    case 'unknown':
      return []
  }
}

/**
 * Returns the Regions for which to suggest a failover: those that don't answer. If a Region is
 * stopped, the skipped ones count too, since a failover starts it without stopping any other.
 */
function mayBeLost(situation: Situation): RegionName[] {
  const { allRegions } = situation
  const isAnyStopped = readableRegions(allRegions).some(({ state }) =>
    countsAsStopped(state.document),
  )
  return isAnyStopped ? awayRegions(situation) : unansweredRegions(allRegions)
}

function unansweredRegions(allRegions: RegionsByName): RegionName[] {
  return [...allRegions.keys()].filter((name) => hasCode(allRegions.get(name), 'AWS_UNREACHABLE'))
}

function awayRegions({ family, allRegions }: Situation): RegionName[] {
  const silent = unansweredRegions(allRegions)
  return family.settings.regions.filter((name) => !allRegions.has(name) || silent.includes(name))
}

function stopsWorkingRegion(
  { family: { settings }, allRegions }: Situation,
  generation: Generation | undefined,
): boolean {
  const running = readableRegions(allRegions).filter(
    ({ clusters, state }) =>
      clusters.some(({ hsms }) => hsms.length > 0) && !countsAsStopped(state.document),
  )
  if (generation === undefined) return running.length > 0 && !settings.alternate
  const next = loginsOf(settings, generation)
  return running.some((region) => losesPassword(region, servedLogins(settings, region), next))
}
