import pLimit from 'p-limit'
import { LockstepError } from '../../common/errors.js'
import type { RotationId } from '../../common/ids.js'
import { readDue } from '../../rotation/due.js'
import type { RotationFilter } from '../../rotation/history/history.js'
import { optionalSecrets } from '../../secrets/secret-source.js'
import { wordsFor } from '../catalog/catalog.js'
import { type ErrorReport, type NextStep, nextSteps } from '../error-report.js'
import { currentAws, withSource } from '../inputs/aws.js'
import { openStore } from '../inputs/open-store.js'
import { rotationFilterOf, scheduleOf } from '../inputs/rotation-filter.js'
import { sourceOf } from '../inputs/source-access.js'
import { flagsOf } from '../options/flags.js'
import { withDefaults } from '../options/settings.js'
import type { Family } from './families.js'
import { commandWithFile } from './family-arg.js'

/** One family in the JSON of `families list`. Times are UTC, ISO 8601. */
export interface ListedFamily extends Omit<RotationFilter, 'rotationId'> {
  readonly name: string
  /** Of its oldest password; null if the store doesn't show the age of every password. */
  readonly changedAt: string | null
  /** Null without `every` or `changedAt`. */
  readonly dueAt: string | null
  readonly open: readonly RotationId[]
  /** Whether `next` has something to do; null if `error` says why that isn't known. */
  readonly due: boolean | null
  readonly next: readonly NextStep[]
  readonly error: ErrorReport | null
}

const FAMILIES_AT_ONCE = 20
const KEY_TIMEOUT_MS = 30_000

/**
 * Reads the store of each family, with that family's identity. It never prompts for a store's key.
 */
export const listFamilies = (path: string, families: readonly Family[]) =>
  pLimit(FAMILIES_AT_ONCE).map(families, async (family): Promise<ListedFamily> => {
    const { name } = family
    const { clusterIds, users } = rotationFilterOf(family.settings)
    try {
      const { changedAt, dueAt, isDue, open, behind } = await readStore(family)
      const step = (text: string, words: string) => [
        { text: `${name} ${text}`, command: commandWithFile(words, path) },
      ]
      const nextOf = () => {
        if (open !== null)
          return step('has an unfinished rotation. Continue it', `rotate resume ${name}`)
        if (behind.length > 0)
          return step(
            'has skipped HSMs. Catch them up',
            `rotate start ${name} --new-password current`,
          )
        return isDue ? step('is due. Change its password', `rotate start ${name}`) : []
      }
      const next = nextOf()
      const facts = { changedAt, dueAt, open: open === null ? [] : [open.rotationId] }
      return { name, clusterIds, users, ...facts, due: next.length > 0, next, error: null }
    } catch (error) {
      if (!(error instanceof LockstepError) || error.code === 'INTERRUPTED') throw error
      const [message, ...advice] = wordsFor(error.problem)
      const doctor = commandWithFile(`doctor ${name}`, path)
      const next = [
        {
          text: `Can't tell whether ${name} is due: ${message.split('\n')[0]}. Check it`,
          command: doctor,
        },
      ]
      const facts = { changedAt: null, dueAt: null, open: [] }
      return {
        name,
        clusterIds,
        users,
        ...facts,
        due: null,
        next,
        error: { code: error.code, message, next: nextSteps(advice, () => doctor) },
      }
    }
  })

const readStore = async ({ name, settings, everyMs }: Family) => {
  const flags = withDefaults(flagsOf('rotate start'), {}, settings)
  const schedule = scheduleOf(settings, everyMs)
  const secrets = optionalSecrets(currentAws(), KEY_TIMEOUT_MS)
  const use = {
    family: name,
    users: schedule.users,
    mayCreate: false,
    mayPrompt: false,
    secrets,
    note: () => {},
  }
  const store = await withSource(await sourceOf(flags, () => []), () =>
    openStore(flags, use),
  ).catch((error) => {
    // As for `rotate start`, a file that doesn't exist yet is an empty store.
    if (error.code === 'STORE_MISSING' && String(flags['store']).startsWith('file:')) return null
    throw error
  })
  if (store === null)
    return { changedAt: null, dueAt: null, isDue: everyMs !== null, open: null, behind: [] }
  const users = schedule.users.length > 0 ? schedule.users : await store.users()
  return readDue(store, { ...schedule, users }, new Date())
}
