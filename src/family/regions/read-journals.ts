import { catchExpected, LockstepError } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { FamilyContext } from '../context/family.js'
import { type JournalContent, mergeJournals, parseJournal } from '../state/journal.js'

/** The merged journals of some Regions, and why any of those is missing. */
export interface JournalsRead extends JournalContent {
  readonly errors: ReadonlyMap<RegionName, LockstepError>
}

/** Reads and merges the journals of these Regions. A Region that has none yet isn't an error. */
export async function readJournals(
  { states }: FamilyContext,
  regions: readonly RegionName[],
): Promise<JournalsRead> {
  async function read(region: RegionName): Promise<JournalContent> {
    const journal = parseJournal(await states.backendOf(region).labeled('log').read())
    if (!journal.isDamaged) return journal
    throw new LockstepError('STATE_UNUSABLE', 'it is damaged, and the next change replaces it')
  }
  const results = await Promise.all(
    regions.map(async (region) => [region, await catchExpected(read(region))] as const),
  )
  const journals: JournalContent[] = []
  const errors = new Map<RegionName, LockstepError>()
  for (const [region, result] of results) {
    if (result instanceof LockstepError) errors.set(region, result)
    else journals.push(result)
  }
  return { ...mergeJournals(journals), errors }
}
