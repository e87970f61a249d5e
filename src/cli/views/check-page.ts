// The readiness page for auditors. It begins with an overview, and has the blocks of the screen
// below that.

import type { FamilyCheck } from '../../check/check-family.js'
import { userName } from '../../core/model/hsm-user.js'
import type { GlobalFlags } from '../../core/steps/global-flags.js'
import { formatDay, formatDuration, formatMinute } from '../../core/text/format.js'
import { stepsOfUrgentFamilies } from '../../next-step/several-families.js'
import type { Row } from '../render/blocks.js'
import { Facts, Table } from '../render/blocks.js'
import { renderReport, section, toHtml } from '../render/html.js'
import { paint } from '../render/style.js'
import type { CheckReport } from './check.js'
import {
  checkedRegionsTable,
  LOGIN_CELLS,
  outdatedRegions,
  READINESS,
  renderProblems,
  verdictOnChecks,
  worstLast,
} from './check.js'
import { changesTable } from './history.js'
import { describePasswordAge } from './status.js'
import { renderSteps } from './step.js'

const TERMS = new Facts(
  [
    'Ready',
    'As far as the check could tell, each Region could have carried on without the others.',
  ],
  ['Not ready', 'The check found a problem. The Regions may still have worked.'],
  [
    'Login',
    "lockstep logged in with the password that the Region's applications get. CloudHSM CLI logs in to a whole cluster, and CMU to each HSM.",
  ],
  [
    'Cold',
    'A standby without HSMs. It would start from its last backup, and lack all newer keys. Its recovery point (RPO) may be older than that backup, because a drill makes a new backup even if no key was copied there.',
  ],
  [
    'Out of date',
    'A cold standby lacked a key, had a deleted one, or has missed a password that a failover would not set.',
  ],
  [
    'Keys',
    'How many keys the users had. A key pair counts as two. For a cold standby, this is from its last listing.',
  ],
)

/** Renders a check as one HTML file. */
export function renderCheckPage(
  { checkedAt, families }: CheckReport,
  globalFlags: GlobalFlags,
  isSubset = false,
): string {
  const sorted = worstLast(families.toReversed()).reverse()
  function listDistinct(key: 'family' | 'by' | 'accounts'): string {
    return [...new Set(families.flatMap((family) => family[key]))].join(', ') || 'not known'
  }
  const overview = [
    verdictOnChecks(families),
    new Facts(
      ['Checked', formatMinute(checkedAt)],
      ['By', listDistinct('by')],
      ['Account', listDistinct('accounts')],
    ),
    new Table(
      ['Family', 'State', 'Source', 'Standby', "Standby's login", "Standby's last backup"],
      sorted.flatMap((family) => standbyRows(family, checkedAt)),
    ),
  ]
  const findings = [
    ...renderProblems(sorted, true),
    ...renderSteps(...stepsOfUrgentFamilies(worstLast(families), isSubset)),
  ]
  const details = sorted.map((check) => {
    return section(families.length > 1 ? verdictOnChecks([check]) : 'Regions and history', [
      `Users: ${check.users.map(userName).join(', ') || 'not known'}`,
      checkedRegionsTable(check, true),
      check.password ? describePasswordAge(check.password) : '',
      changesTable(check.history),
    ])
  })
  const simulated = families.some((family) => family.simulated)
  const about = { kind: 'readiness check', names: listDistinct('family'), at: checkedAt, simulated }
  return renderReport(
    about,
    [toHtml(overview), section('Findings and notes', findings, globalFlags), details],
    TERMS,
  )
}

/** Returns a row for each of a family's standbys, which are all Regions but the source's. */
function standbyRows(check: FamilyCheck, checkedAt: string): Row[] {
  const { family, state, regions } = check
  const outdated = outdatedRegions([check])
  const [source, ...standbys] = regions
  const { tone, text } = READINESS[state]
  const familyCells = [paint('heading', family), paint(tone, text), source?.region ?? '-']
  if (standbys.length === 0) return [[...familyCells, source ? 'none' : '-']]
  return standbys.map(({ region, condition, backupAt }, index) => [
    ...familyCells.map((cell) => (index === 0 ? cell : '')),
    outdated.includes(region) ? paint('warning', `${region} (out of date)`) : region,
    condition === 'cold' ? 'cold' : LOGIN_CELLS[condition],
    backupAt
      ? `${formatDuration(Date.parse(checkedAt) - Date.parse(backupAt))} old, from ${formatDay(backupAt)}`
      : 'none found',
  ])
}
