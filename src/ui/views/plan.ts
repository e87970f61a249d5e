// The plan that the operator sees before confirming a change, and that `--dry-run` prints.

import { summarizeUsers } from '../../common/hsm-user.js'
import {
  counted,
  formatDuration,
  formatList,
  formatMinute,
  shortenList,
} from '../../common/text.js'
import type { FamilySettings } from '../../family/settings.js'
import type { PlanSummary, RegionSummary, StageRegion } from '../../rotation/change.js'
import { indented, type Line } from '../lines.js'
import { joinText, paint, type Text } from '../style.js'
import { columns, type Row } from '../table.js'

type Settings = Pick<FamilySettings, 'hooks' | 'state' | 'adminState'>

/** Renders a plan on one screen. With `verbose`, it names every cluster and HSM. */
export function renderPlan(plan: PlanSummary, settings: Settings, verbose = false): Line[] {
  const rows = plan.stages.flatMap((stage, index) =>
    stage.flatMap((region) =>
      rowsOfRegion(index + 1, region, describeApplications(region, plan, settings), verbose),
    ),
  )
  const head = ['STAGE', 'REGION', 'HSMS', 'COMMAND', 'APPLICATIONS'].map((title) =>
    paint('detail', title),
  )
  const facts = plan.stages.length > 0 || isIdleFailback(plan) ? consequencesOf(plan, settings) : []
  const accounts = new Set(plan.regions.flatMap(({ account }) => account ?? []))
  const state = (plan.ofAdmins && settings.adminState) || settings.state
  const simulator = plan.simulated ? [paint('warning', 'SIMULATOR')] : []
  const account = [...simulator, ...accounts]
  return [
    paint('heading', `${plan.family}: ${headlineOf(plan)}`),
    ...(plan.risk ? [describeRisk(plan.risk), ''] : []),
    ...(rows.length > 0 ? [...columns([head, ...rows]), ''] : []),
    ...columns([
      ...plan.regions.flatMap((region) => remarksOn(region, plan)),
      ...facts,
      ['Account', account.length > 0 ? joinText(account) : 'not known'],
      ['Stored in', `${state.kind}:${state.value}`],
      ...plan.notes.map((note) => [paint('warning', 'Note'), note]),
      ...plan.takesOver.map((holder) => [
        paint('warning', 'Other run'),
        describeOtherRun(holder, plan, settings),
      ]),
    ]),
  ]
}

/** Returns the question that follows a plan. */
export function questionOf({ action, takesOver, stages, restart, finishes }: PlanSummary): string {
  if (takesOver.length > 0)
    return 'Another run was interrupted, or is still going. Take over from it?'
  if (stages.length === 0) return 'Continue?'
  if (restart) return 'Restart the applications?'
  if (action === 'rollback') return 'Roll back?'
  if (action === 'rotate') return 'Change the password?'
  return finishes ? 'Finish the change?' : 'Set the password?'
}

/** Names a plan's action in one line. */
export function headlineOf(plan: PlanSummary): string {
  const { action, stages, finishes, restart } = plan
  if (plan.obstacle !== null) return "Can't change anything yet"
  if (isIdleFailback(plan)) return 'Fail back, and change no password unless a login fails'
  if (stages.length === 0) return 'Take over from any other run or job, and change no password'
  const users = summarizeUsers(plan.users)
  const hsms = counted(stages.flat().flatMap(hsmsOf).length, 'HSM')
  const where = `${namesOf(stages.flat())} (${hsms})`
  if (action === 'rotate') return `Change the password of ${users} on ${hsms}`
  if (action === 'rollback') return `Roll ${users} back to the previous password on ${hsms}`
  if (plan.isFailback) return `Fail back, and set the latest password of ${users} in ${where}`
  if (finishes === 'rollback') return `Finish the interrupted rollback in ${where}`
  if (finishes) return `Finish the interrupted password change in ${where}`
  if (restart) return `Rehearse the hooks: restart the applications of ${users}`
  if (action === 'failover') return `Set the applications' password again in ${where}`
  if (plan.password === 'current') return `Repair ${users}: set the current password on ${hsms}`
  return `Repair ${users}: set its latest password on ${hsms}`
}

function isIdleFailback({ isFailback, stages, obstacle }: PlanSummary): boolean {
  return isFailback && stages.length === 0 && obstacle === null
}

function describeRisk({ stops, down }: NonNullable<PlanSummary['risk']>): Text {
  return joinText([
    paint('warning', 'Warning:'),
    `${formatList(down)} may be down, and this stops the applications in ${formatList(stops)}. For a while, you may have no Region that works.`,
  ])
}

function describeOtherRun(holder: string, plan: PlanSummary, { hooks }: Settings): string {
  const sentences = [`${holder}.`]
  if (plan.isFailback) sentences.push('It may be the run that the outage interrupted.')
  if (hooks['before-change'])
    sentences.push('If its before-change hook is still running, that can stop applications again.')
  return sentences.join(' ')
}

function rowsOfRegion(
  stage: number,
  change: StageRegion,
  applications: string,
  verbose: boolean,
): (Row | Line)[] {
  const { region, clusters, commands } = change
  const hsms = clusters.length > 0 ? String(hsmsOf(change).length) : 'cold'
  const row = [String(stage), region, hsms, commands.join(', ') || '-', applications]
  const details = clusters.map(({ clusterId, hsmIds }) =>
    paint('detail', `${clusterId}: ${hsmIds.join(', ')}`),
  )
  return verbose ? [row, ...indented(details, 'STAGE  '.length)] : [row]
}

function describeApplications(change: StageRegion, plan: PlanSummary, { hooks }: Settings): string {
  const { clusters, stops, publishes } = change
  if (stops && isDowntimeUnknown(plan)) return 'stop if needed'
  if (stops && hooks['before-change']) return 'stop, then restart'
  if (stops && clusters.length > 0) return 'must be stopped'
  if ((plan.restart || publishes.length > 0) && hooks['after-change']) return 'restart'
  return clusters.length > 0 ? 'keep running' : '-'
}

/**
 * Tells whether the plan can't know yet which Regions must stop. A repair reads
 * `--current-password` only after the plan is confirmed, so it doesn't know which Regions already
 * use that password.
 */
function isDowntimeUnknown({ action, password, restart }: PlanSummary): boolean {
  return action === 'repair' && password === 'current' && !restart
}

function remarksOn({ region, state, obstacle }: RegionSummary, plan: PlanSummary): Row[] {
  if (obstacle !== null) return [[paint('failed', region), obstacle.text.headline]]
  // A failover skips the lost Regions and those that already work, which needs no remark.
  if (state === 'skipped' && plan.action === 'failover') return []
  if (state === 'skipped')
    return [['Skipped', `${region} isn't contacted, and keeps the password that it has`]]
  if (state === 'cold')
    return [
      [
        'Cold',
        `${region} has no HSMs. When you start it, a repair or a failover sets its password.`,
      ],
    ]
  const isChanged = plan.stages.flat().some((change) => change.region === region)
  if (isChanged || plan.obstacle !== null) return []
  return [['Left alone', `${region} keeps its password, and its applications aren't touched`]]
}

function consequencesOf(plan: PlanSummary, { hooks }: Settings): string[][] {
  const rows = [['Downtime', describeDowntime(plan, hooks)]]
  if (plan.users.length > 2) rows.unshift(['Users', plan.users.join(', ')])
  if (typeof plan.password === 'object')
    rows.unshift([
      'Password',
      `the one that lockstep stored on ${formatMinute(plan.password.createdAt)}`,
    ])
  if (plan.bakeTimeMs > 0 && plan.stages.length > 0)
    rows.push([
      'Bake time',
      `${formatDuration(plan.bakeTimeMs)} after each stage that changes the password`,
    ])
  if (plan.pauseBefore !== null) rows.push(['Pause', `before ${plan.pauseBefore}`])
  const publishing = plan.stages.flat().filter(({ publishes }) => publishes.length > 0)
  const secrets = [...new Set(publishing.flatMap(({ publishes }) => publishes))]
  if (secrets.length > 0)
    rows.push(['Secret', `${shortenList(secrets)} gets the password in ${namesOf(publishing)}`])
  return rows
}

function describeDowntime(plan: PlanSummary, hooks: Settings['hooks']): string {
  const { action, ofAdmins, pauseBefore } = plan
  if (ofAdmins) return "none for applications. Don't log in as either admin until it has ended."
  const stages = stoppingStages(plan)
  const [first, second] = stages
  if (first === undefined && plan.restart)
    return 'only as long as your after-change hook takes to restart the applications'
  if (first === undefined) return "none, unless an HSM refuses the applications' password"
  if (isDowntimeUnknown(plan))
    return 'none in Regions whose applications already work with the password that you give'
  if (hooks['before-change']) {
    if (second === undefined) return `before-change stops the applications in ${namesOf(first)}`
    return 'one stage at a time. The other Regions keep working meanwhile.'
  }
  const demand = `you must stop the applications in ${namesOf(stages.flat())} first`
  if (action !== 'rotate' || second === undefined || pauseBefore !== null) return demand
  return `${demand}. To stop them one stage at a time, add --pause-before ${second[0]?.region}, or let a before-change hook stop them.`
}

/**
 * Returns the Regions that have HSMs and whose applications must stop, grouped by stage. Stages
 * without such a Region are left out, as are the stages from `--pause-before` on.
 */
function stoppingStages({ stages, pauseBefore }: PlanSummary): StageRegion[][] {
  const pause = stages.findIndex((stage) => stage.some(({ region }) => region === pauseBefore))
  return stages
    .slice(0, pause < 0 ? undefined : pause)
    .map((stage) => stage.filter(({ stops, clusters }) => stops && clusters.length > 0))
    .filter((stage) => stage.length > 0)
}

function hsmsOf({ clusters }: StageRegion): string[] {
  return clusters.flatMap(({ hsmIds }) => hsmIds)
}

function namesOf(regions: readonly StageRegion[]): string {
  return formatList(regions.map(({ region }) => region))
}
