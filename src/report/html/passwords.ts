import { formatUsers } from '../../common/hsm-user.js'
import type { PasswordState } from '../../rotation/state.js'
import type { Report } from '../report.js'
import { formatClock } from '../times.js'
import { formatState, STATE_MEANINGS, type UserGroup } from '../user-groups.js'
import { limited, type Markup, markup, section, table } from './markup.js'

/** Each state has its own shape, so that color isn't needed to tell them apart. */
const SHAPES: Readonly<Record<PasswordState, Markup>> = {
  new: markup`<circle cx="8" cy="8" r="7" class="fill"/><path d="M4.6 8.3l2.3 2.3 4.6-4.9" class="cut"/>`,
  old: markup`<circle cx="8" cy="8" r="6" class="line"/>`,
  unchanged: markup`<circle cx="8" cy="8" r="6" class="line" stroke-dasharray="1 3.7"/>`,
  missing: markup`<path d="M3.5 3.5l9 9m0-9l-9 9" class="line"/>`,
  unknown: markup`<path d="M5 5.6a3 3 0 113.9 2.9c-.6.2-.9.6-.9 1.2v.6M8 13v.6" class="line"/>`,
}

export const passwordsSection = ({ userGroups, summary }: Report): Markup => {
  const states = [...new Set(summary.hsmUsers.map(({ state }) => state))]
  const legend = states.map((state) => markup`<div><dt>${state}</dt><dd>${STATE_MEANINGS[state]}</dd></div>`)
  return section('passwords', 'Which HSM has which password', [
    limited(userGroups, 'the JSON report', (shown) => shown.map((group) => groupTable(group, summary.startedAt))),
    markup`<dl class="legend">${legend}</dl>`,
  ])
}

const groupTable = ({ users, rows }: UserGroup, startedAt: string): Markup => {
  const cells = rows.map((row) => [
    markup`<b>${row.region}</b> <code>${row.clusterId}</code>`,
    row.hsmIds.map((hsmId) => markup`<code>${hsmId}</code> `),
    markup`<svg class="shape ${row.state}" viewBox="0 0 16 16" aria-hidden="true">${SHAPES[row.state]}</svg><b>${formatState(row)}</b>`,
    row.verifiedAt !== null && formatClock(row.verifiedAt, startedAt),
  ])
  return markup`<div class="passwords"><h3>${formatUsers(users)}</h3>
${table(['Cluster', 'HSMs', 'Password', 'Verified'], cells)}
${users.length > 2 && markup`<p class="note">${users.join(', ')}</p>`}</div>`
}
