import { existsSync } from 'node:fs'
import { refOf, showClusterRef } from '../domain/cluster.js'
import { isSecretHook } from '../domain/notification/notify-form.js'
import type { RotationLedger } from '../domain/rotation/ledger.js'
import type { Setting, Settings } from '../domain/settings.js'
import { withAbsolutePaths } from './absolute-paths.js'
import { ALL_OPTIONS, optionNamed } from './options/table.js'

/**
 * How flags are set, to be kept in the journal.
 * @param flags as oclif hands them over
 * @param folder what relative paths are relative to
 * @param family name of the family that it is about; null where it has none
 */
export const lastingSettings = (
  flags: Readonly<Record<string, unknown>>,
  folder: string,
  family: string | null = null,
): Settings => {
  const notify = (flags['notify'] as readonly string[] | undefined)?.filter((text) => !isSecretHook(text))
  const lasting = { ...flags, notify: notify?.length === 0 ? undefined : notify }
  const set = ALL_OPTIONS.filter(({ remembered }) => remembered).flatMap(({ name }) => {
    const value = lasting[name as keyof typeof lasting] as Setting | undefined
    return value === undefined || value === false || value === '' ? [] : [[name, value] as const]
  })
  const variables = ['new-password', 'current-password'].flatMap((name) =>
    [flags[name] ?? []].flat().flatMap((text) => /(?:^|=)(env:\w+)$/.exec(String(text))?.[1] ?? []),
  )
  const known = variables.length === 0 ? {} : { [VARIABLES]: variables }
  return { ...withAbsolutePaths(Object.fromEntries(set), folder), ...known, ...(family === null ? {} : { family }) }
}

/** No flag: variables with passwords that nobody needs any more, and that children are not to see either. */
const VARIABLES = 'secret-variables'

/**
 * Without a file of accounts that is gone: where the clusters are stands in the plan as well, and it must keep nobody from going
 * back.
 */
export const withoutLostAccounts = (settings: Settings): Settings => {
  const { accounts, ...others } = settings
  return typeof accounts === 'string' && !existsSync(accounts) ? others : settings
}

/** What the last rotation of the same clusters says of officer, store and the way there. */
export const sameClustersDefaults = (ledger: RotationLedger): Settings => {
  const settings = withoutLostAccounts(rotationDefaults(ledger))
  return Object.fromEntries(
    Object.entries(settings).filter(([name]) => name === VARIABLES || optionNamed(name)?.remembered === 'clusters'),
  )
}

/** What the journal of a rotation says of the flags of a command that goes on with it, or repairs what it is about. */
export const rotationDefaults = ({ facts, plan, settings }: RotationLedger): Settings => ({
  source: showClusterRef(refOf(plan.source)),
  destination: plan.destinations.map((cluster) => showClusterRef(refOf(cluster))),
  user: plan.users.map(({ key }) => key),
  utility: facts.config.utility,
  ...(facts.store === null ? {} : { store: facts.store }),
  ...settings,
})
