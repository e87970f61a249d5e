// The screens of `init`, in the order in which they appear.

import { groupBy } from '../../core/collections.js'
import type { LockstepError } from '../../core/errors/errors.js'
import { formatCluster, isCold } from '../../core/model/cluster.js'
import { formatList, pluralize, shortenList } from '../../core/text/format.js'
import type { FamilySettings } from '../../family/settings/settings.js'
import type { AddedFamily } from '../../init/add-family.js'
import type { ListedSecret, PreparedSecrets } from '../../init/prepare-secrets.js'
import type { AdminPasswordOffer } from '../../init/store-admin-password.js'
import { hasStages } from '../../rotation/plan/stages.js'
import { type Block, Headline, paragraphs, problem, Table, warnings } from '../render/blocks.js'
import { clusterTable } from './clusters.js'
import { renderSteps } from './step.js'

const PURPOSES: Record<ListedSecret['key'], string> = {
  state: "lockstep's state",
  secret: 'applications',
  'admin-password': "the admin's password",
  'admin-state': "the admins' state",
}

/** Renders the file that was written, and the new family's clusters. */
export function renderAddedFamily(
  { path, isNewFile, name, clusters }: AddedFamily,
  settings: FamilySettings,
): Block[] {
  const running = new Set(
    clusters.filter((cluster) => !isCold(cluster)).map(({ region }) => region),
  )
  const inherited = settings.members.filter((member) =>
    clusters.every(({ clusterId }) => clusterId !== member.clusterId),
  )
  const stopTogether = running.size > 1 && !hasStages(settings) && !settings.alternate
  return paragraphs(
    new Headline('ok', `${isNewFile ? 'Wrote' : 'Added'} the family ${name} to ${path}`),
    clusterTable(clusters),
    inherited.length > 0 &&
      `From defaults, it also has ${formatList(inherited.map(formatCluster))}.`,
    warnings(
      stopTogether &&
        `A rotation would stop all Regions together. To change one at a time, set "secret" in ${path} to the secret that your applications read.`,
    ),
  )
}

/** Renders the secrets that `init` asks to create. */
export function renderMissingSecrets(family: string, missing: readonly ListedSecret[]): Block[] {
  const rows = missing.map(({ region, account, name, key }) => {
    return [region, account ?? 'not known', name, PURPOSES[key]]
  })
  const appSecrets = missing.filter(({ key }) => key === 'secret')
  const warning = `No application reads the new secret ${shortenList(describeLocations(appSecrets))} yet. Applications that get their password elsewhere can't log in after a rotation.`
  return paragraphs(
    new Headline(
      null,
      `Create ${pluralize(missing.length, 'secret')} of ${family} in Secrets Manager`,
    ),
    new Table(['Region', 'Account', 'Secret', 'For'], rows),
    appSecrets.length > 0 && problem('warning', warning),
  )
}

/** Renders what stands above the prompt for the admin's password. */
export function renderAdminOffer({ name, regions, cluster }: AdminPasswordOffer): Block[] {
  return [
    `The secret ${name} is empty in ${formatList(regions)}. If you type the admin's password, lockstep tries it on ${cluster}, and then stores it in that secret.`,
  ]
}

/** Renders what was done about the secrets, what wasn't, and the next step. */
export function renderPreparedSecrets(family: string, prepared: PreparedSecrets): Block[] {
  const { created, filled, errors, next } = prepared
  const lines = [
    ...describeLocations(created).map((location) => new Headline('ok', `Created ${location}`)),
    ...describeLocations(filled).map(
      (location) => new Headline('ok', `Stored the admin's password in ${location}`),
    ),
    ...errors.map((error) =>
      error.code === 'INTERRUPTED' ? 'Canceled.' : renderSecretError(error),
    ),
  ]
  if (lines.length === 0) lines.push(new Headline('ok', `All secrets of ${family} exist`))
  return paragraphs(lines, renderSteps(next))
}

/** Returns a phrase for each name, such as `hsm/app in us-east-1 and eu-west-1`. */
function describeLocations(secrets: PreparedSecrets['filled']): string[] {
  return [...groupBy(secrets, ({ name }) => name)].map(
    ([name, copies]) => `${name} in ${formatList(copies.map(({ region }) => region))}`,
  )
}

/**
 * Renders an error as a problem. A remedy with a command is left out, since the screen's only
 * command is its next step.
 */
function renderSecretError({ text, remedy }: LockstepError): Block {
  return problem('failed', text, remedy?.command ? null : remedy)
}
