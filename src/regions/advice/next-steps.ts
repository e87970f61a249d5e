// What to do next about a family. A Region that is skipped or silent may be down, so these hints
// never lead to stopping another Region meanwhile.
import { type Hint, hasCode } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { Skip } from '../../common/skip.js'
import { formatList } from '../../common/text.js'
import type { OpenFamily } from '../../family/family.js'
import { countsAsStopped, type Generation, unlessExpired } from '../../state/document.js'
import { awaitsDecidedChange, rollbackToSuggest, wantedGeneration } from '../../state/history.js'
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
interface ReadFamily {
  readonly family: OpenFamily
  readonly allRegions: RegionsByName
  readonly skip: Skip
}

/** Returns the hints that end a family's status. */
export function nextSteps(read: ReadFamily, need: Need): Hint[] {
  const { family, allRegions } = read
  const silent = unansweredRegions(allRegions)
  if (silent.length === family.settings.regions.length)
    return ["No Region answers, so check this host's network and HTTPS_PROXY first."]
  return [...failoverHints(family, mayBeLost(read)), ...stepsFor(read, need)]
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
  read: ReadFamily,
  purpose: string,
  command: string,
  generation: Generation | undefined,
): Hint[] {
  const { family, skip } = read
  const away = awayRegions(read)
  const onlyHsms = new Skip([], skip.hsms)
  if (away.length === 0 || !stopsWorkingRegion(read, generation))
    return [`To ${purpose}:`, family.commandLine(command, ...onlyHsms.withRegions(away).flags)]
  return [
    `To ${purpose}, once you can use ${formatList(away)} again:`,
    family.commandLine(command, ...onlyHsms.flags),
  ]
}

function stepsFor(read: ReadFamily, need: Need): Hint[] {
  const { family, allRegions } = read
  const history = historyOf(readableRegions(allRegions))
  const wanted = wantedGeneration(history)
  switch (need) {
    case 'finish': {
      const isHeld = readableRegions(allRegions).some(({ state }) =>
        unlessExpired(state.document.lease, family.clock.now()),
      )
      const purpose = isHeld ? 'finish the change, if that run was killed' : 'finish the change'
      const resume = changeHints(read, purpose, 'rotate resume', wanted)
      const previous = rollbackToSuggest(history)
      // After a repair has paused, a rollback would undo a rotation that ended long ago.
      const isRepair = readableRegions(allRegions).every(
        ({ state }) => !awaitsDecidedChange(state.document),
      )
      if (!previous || isRepair) return resume
      const back = 'go back to the previous password instead'
      return [...resume, ...changeHints(read, back, 'rotate rollback', previous)]
    }
    case 'repair': {
      const purpose = 'set the latest password on every HSM, and give it to the applications'
      return changeHints(read, purpose, 'repair', wanted)
    }
    case 'first-rotation':
      return changeHints(read, 'rotate for the first time', 'rotate start', undefined)
    case 'skipped-hsms':
      return [
        `When you no longer need to skip ${formatList(read.skip.hsms)}:`,
        family.commandLine('repair'),
      ]
    case 'new-hsms':
    case 'nothing':
      if (awayRegions(read).length > 0)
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
function mayBeLost(read: ReadFamily): RegionName[] {
  const { allRegions } = read
  const isAnyStopped = readableRegions(allRegions).some(({ state }) =>
    countsAsStopped(state.document),
  )
  return isAnyStopped ? awayRegions(read) : unansweredRegions(allRegions)
}

function unansweredRegions(allRegions: RegionsByName): RegionName[] {
  return [...allRegions.keys()].filter((name) => hasCode(allRegions.get(name), 'AWS_UNREACHABLE'))
}

function awayRegions({ family, allRegions }: ReadFamily): RegionName[] {
  const silent = unansweredRegions(allRegions)
  return family.settings.regions.filter((name) => !allRegions.has(name) || silent.includes(name))
}

function stopsWorkingRegion(
  { family: { settings }, allRegions }: ReadFamily,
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
