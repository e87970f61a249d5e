// The plan and the final screen of `keys sync`.

import { groupBy } from '../../common/maps.js'
import { foreignText } from '../../common/printable.js'
import { counted, formatList } from '../../common/text.js'
import { hasArrived, type KeySync, type SyncedKey } from '../../keys/sync-keys.js'
import { renderErrorMessage } from '../errors.js'
import { type Line, marked, paragraphs } from '../lines.js'
import { paint, type Verdict } from '../style.js'
import { columns } from '../table.js'
import { renderFindings, withOwnRemedies } from './check.js'
import type { EndingView } from './ending.js'
import { wasCarriedOut } from './ending.js'

/** Renders the plans of all families, with every key. The sums come last, next to the question. */
export function renderKeyPlan(plans: readonly KeySync[]): Line[] {
  const head = ['LABEL', 'CLASS', 'REFERENCE', 'OWNER', 'SHARED WITH'].map((title) =>
    paint('detail', title),
  )
  const copies = new Set(
    plans
      .flatMap(({ keys }) => keys)
      .filter(({ shareWith }) => shareWith === null)
      .map(({ to, reference }) => `${to} ${reference}`),
  )
  const lists = plans.flatMap(({ family, keys }) =>
    [...groupBy(keys, (key) => `${routeOf(key)} ${key.reason} ${key.repeatsLabel}`).values()].map(
      (alike) => {
        const [first] = alike
        const shown = alike.filter(
          ({ shareWith, reference, to }) => shareWith === null || !copies.has(`${to} ${reference}`),
        )
        const action = first.shareWith === null ? 'Copy' : 'Share'
        const title = first.reason === null ? action : 'Hold back'
        return [
          paint('heading', `${family}: ${title} ${counted(alike.length, 'key')} ${routeOf(first)}`),
          ...explain(first),
          ...(shown.length < alike.length
            ? [`That includes ${alike.length - shown.length} of the keys above.`]
            : []),
          ...(shown.length > 0 ? columns([head, ...shown.map(cellsOfSync)]) : []),
        ]
      },
    ),
  )
  const simulator = plans.some(({ simulated }) => simulated) ? [paint('warning', 'SIMULATOR')] : []
  const warning =
    "A key that was deleted on purpose would come back. lockstep can't tell such a key from a new one, and can't delete it again."
  return paragraphs([
    ...lists,
    [...simulator, ...plans.map((plan) => `${plan.family}: ${keyPlanHeadline(plan)}`), warning],
  ])
}

/** Says why a key is held back, or why a person should think twice before it's copied. */
function explain({ reason, repeatsLabel }: SyncedKey): Line[] {
  if (reason !== null) return [`That is because ${reason}.`]
  const warning = "These labels wouldn't be unique there, so applications may find the wrong key."
  return repeatsLabel ? [marked('warning', warning)] : []
}

/** Says in one line what a family's plan would do. */
export function keyPlanHeadline({ keys }: KeySync): string {
  const sums = describeSums(
    keys.filter(({ result }) => result === 'planned'),
    'copy',
    'share',
  )
  const heldBack = keys.filter(({ result }) => result === 'held-back').length
  return `${sums}${heldBack > 0 ? `, and hold back ${heldBack}` : ''}`
}

/** Returns the question that follows the plans. */
export function keyQuestion(plans: readonly KeySync[]): string {
  const planned = plans.flatMap(({ keys }) => keys).filter(({ result }) => result === 'planned')
  const copies = planned.filter(({ shareWith }) => shareWith === null).length
  if (copies === 0) return `Share ${counted(planned.length, 'key')}?`
  return `Copy ${counted(copies, 'key')}${copies < planned.length ? `, and share ${planned.length - copies}` : ''}?`
}

export const KEYS_VIEW: EndingView<KeySync> = {
  details(result, isOneOfSeveral) {
    const prefix = isOneOfSeveral ? `${result.family}: ` : ''
    const findings = withOwnRemedies(result.findings, result.next, false).map((one) => ({
      ...one,
      message: one.message.withPrefix(prefix),
    }))
    return [renderFindings(findings), result.error ? renderErrorMessage(result.error, prefix) : []]
  },
  verdict(result) {
    const { tone, text } = verdictOnSync(result)
    return [marked(tone, `${result.family}: ${text}`)]
  },
  columns: ['DETAIL'],
  cells: (result) => [wasCarriedOut(result) ? verdictOnSync(result).text : 'nothing has changed'],
}

function verdictOnSync({ outcome, from, to, keys }: KeySync): Verdict {
  const copied = keys.filter(hasArrived)
  const arrived = `${describeSums(copied, 'copied', 'shared')}, as a listing confirms`
  if (outcome !== 'done')
    return {
      tone: 'failed',
      text: `the sync isn't complete${copied.length > 0 ? `, but it ${arrived}` : ''}`,
    }
  if (from.length === 0)
    return {
      tone: 'warning',
      text: 'left alone, since it has no two running clusters in these Regions',
    }
  if (copied.length > 0) return { tone: 'ok', text: arrived }
  return {
    tone: 'ok',
    text: `no key of ${formatList(from, 'or')} is missing in ${formatList(to, 'or')}`,
  }
}

/** Writes `copy 40 keys to us-east-1/cluster-a and share 2 keys with app_b on eu-west-1/cluster-b`. */
function describeSums(keys: readonly SyncedKey[], copy: string, share: string): string {
  const sums = [...groupBy(keys, ({ to, shareWith }) => `${to} ${shareWith}`).values()].map(
    (alike) => {
      const [first] = alike
      const count = counted(alike.length, 'key')
      return first.shareWith === null
        ? `${copy} ${count} to ${first.to}`
        : `${share} ${count} ${routeOf(first)}`
    },
  )
  return formatList(sums)
}

function routeOf({ from, to, shareWith }: SyncedKey): string {
  return shareWith === null ? `from ${from} to ${to}` : `with ${shareWith} on ${to}`
}

function cellsOfSync({ label, keyClass, reference, owner, sharedUsers }: SyncedKey): string[] {
  return [
    foreignText(label) || '-',
    keyClass,
    reference,
    owner ?? '-',
    sharedUsers.join(', ') || '-',
  ]
}
