// The screens of `init`, in the order in which they appear.

import { stepLines } from '../../advice/step.js'
import type { LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/maps.js'
import { counted, formatList, shortenList } from '../../common/text.js'
import type { AddedFamily } from '../../setup/add-family.js'
import type { ListedSecret, PreparedSecrets } from '../../setup/prepare-secrets.js'
import type { AdminOffer } from '../../setup/store-admin-password.js'
import { indented, type Line, marked } from '../lines.js'
import { paint } from '../style.js'
import { columns } from '../table.js'
import { clusterRows } from './clusters.js'

const PURPOSES: Record<ListedSecret['key'], string> = {
  state: "lockstep's state",
  secret: 'applications',
  'admin-password': "the admin's password",
  'admin-state': "the admins' state",
}

/** Renders the file that was written, and the new family's clusters. */
export function renderAddedFamily({ path, isNewFile, name, clusters }: AddedFamily): Line[] {
  return [
    marked('ok', `${isNewFile ? 'Wrote' : 'Added a family to'} ${path}`),
    paint('heading', `Family ${name}`),
    ...clusterRows(clusters, false),
  ]
}

/** Renders the secrets that `init` asks to create. */
export function renderMissingSecrets(family: string, missing: readonly ListedSecret[]): Line[] {
  const head = ['REGION', 'ACCOUNT', 'SECRET', 'FOR'].map((title) => paint('detail', title))
  const rows = missing.map(({ region, account, name, key }) => {
    return [region, account ?? 'not known', name, PURPOSES[key]]
  })
  const unread = new Set(missing.filter(({ key }) => key === 'secret').map(({ name }) => name))
  const warning = `No application reads the new secret ${shortenList([...unread])} yet. Applications that get their password elsewhere can't log in after a rotation.`
  return [
    paint('heading', `Secrets Manager lacks ${counted(missing.length, 'secret')} of ${family}`),
    ...columns([head, ...rows]),
    ...(unread.size > 0 ? [marked('warning', warning)] : []),
  ]
}

/** Renders what stands above the prompt for the admin's password. */
export function renderAdminOffer({ name, regions, cluster }: AdminOffer): Line[] {
  return [
    `The secret ${name} is empty in ${formatList(regions)}. If you type the admin's password, lockstep tries it on ${cluster}, and then stores it in that secret.`,
  ]
}

/** Renders what was done about the secrets, what wasn't, and the next step. */
export function renderPreparedSecrets(family: string, prepared: PreparedSecrets): Line[] {
  const { created, filled, errors, next } = prepared
  const canceled = created.length > 0 ? 'Canceled.' : 'Canceled. No secret was created.'
  const lines = [
    ...placesOf(created).map((place) => marked('ok', `Created ${place}`)),
    ...placesOf(filled).map((place) => marked('ok', `Stored the admin's password in ${place}`)),
    ...errors.flatMap((error) =>
      error.code === 'INTERRUPTED' ? canceled : renderSecretError(error),
    ),
  ]
  if (lines.length === 0) lines.push(marked('ok', `No secret of ${family} is missing`))
  return [...lines, '', ...stepLines(next)]
}

/** Returns a phrase for each name, such as `hsm/app in us-east-1 and eu-west-1`. */
function placesOf(secrets: PreparedSecrets['filled']): string[] {
  return [...groupBy(secrets, ({ name }) => name)].map(
    ([name, same]) => `${name} in ${formatList(same.map(({ region }) => region))}`,
  )
}

/** Leaves out a remedy that has a command, since the screen ends with the only one. */
function renderSecretError({ text, remedy }: LockstepError): Line[] {
  const remedyLines = remedy?.command ? [] : stepLines(remedy)
  return [marked('failed', text.headline), ...indented([...text.details, ...remedyLines])]
}
