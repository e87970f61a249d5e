// The plan that the operator sees before confirming a change, and that `--dry-run` prints.

import { formatDuration, formatList, formatMinute, shortenList } from '../../common/text.js'
import { USUAL_HSM_MS } from '../../dr/cold-start.js'
import type { StartPlan } from '../../dr/start-plan.js'
import type { FamilySettings } from '../../family/settings.js'
import type { PlanSummary, RegionSummary, StageRegion } from '../../rotation/change.js'
import { indented, type Line } from '../lines.js'
import { joinText, paint, type Text } from '../style.js'
import { columns, type Row } from '../table.js'
import { KIND_VIEWS, planHeadline, startHeadline } from './plan-wording.js'

type Settings = Pick<FamilySettings, 'hooks'>

/** A plan makes no login, so it can't know whether a person has changed the password. */
const REPLACES_BY_HAND =
  'This replaces any password that was set by hand, and stops a Region that refuses its password.'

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
  const facts = plan.maySet ? consequencesOf(plan, settings) : []
  return [
    paint('heading', `${plan.family}: ${planHeadline(plan)}`),
    ...(plan.risk ? [describeRisk(plan.risk), ''] : []),
    ...(rows.length > 0 ? [...columns([head, ...rows]), ''] : []),
    ...columns([
      ...plan.regions.flatMap((region) => rowsBelowTable(region, plan)),
      ...facts,
      accountRow([plan]),
      ['Stored in', plan.storedIn],
      ...(plan.setsKnownPassword ? [[paint('warning', 'Note'), REPLACES_BY_HAND]] : []),
      ...[...plan.notes, ...(plan.wait ? [plan.wait] : [])].map((note) => [
        paint('warning', 'Note'),
        note,
      ]),
      ...plan.killedRuns.map((holder) => [
        paint('warning', 'Killed run'),
        describeOtherRun(holder, settings),
      ]),
      ...plan.takesOver.map((holder) => [
        paint('warning', 'Other run'),
        describeOtherRun(holder, settings),
      ]),
    ]),
  ]
}

/** Renders plans as paragraphs. Of several, those that expect to change nothing get only their headline. */
export function renderPlans(
  plans: readonly PlanSummary[],
  settingsOf: (family: string) => Settings,
  verbose = false,
): Line[][] {
  const isBrief = !verbose && plans.length > 1
  const quiet = plans.filter(
    ({ stages, notes, wait, takesOver, blocker }) =>
      isBrief && !wait && !blocker && stages.length + notes.length + takesOver.length === 0,
  )
  const headlines = quiet.map((plan) => paint('heading', `${plan.family}: ${planHeadline(plan)}`))
  const others = plans.filter((plan) => !quiet.includes(plan))
  return [
    quiet.length > 0 ? [...headlines, ...columns([accountRow(quiet)])] : [],
    ...others.map((plan) => renderPlan(plan, settingsOf(plan.family), verbose)),
  ]
}

/** Renders what `--start` would do for a cluster. */
export function renderStartPlan(start: StartPlan, { hooks }: Settings): Line[] {
  const { family, simulated, creates, restores, backupAt } = start
  const backup = backupAt
    ? `from ${formatMinute(backupAt)}. The cluster will lack every key that is newer.`
    : 'lockstep found none, so AWS will probably refuse'
  const applications = hooks['after-change']
    ? 'keep them stopped. If the backup has another password, your hooks then start them.'
    : 'keep them stopped until lockstep says that the Region works, or they lock their user'
  const rows: (Row | false)[] = [
    restores && ['Backup', backup],
    creates > 0 && [
      'Time',
      `about ${formatDuration(USUAL_HSM_MS)} for each HSM. If this run ends early, run it again.`,
    ],
    creates > 0 && ['Cost', 'AWS charges for each HSM by the hour, until you delete it'],
    ['Applications', applications],
    ['Admin', "lockstep then logs in with the admin's password of that backup"],
    simulated && ['Account', paint('warning', 'SIMULATOR')],
  ]
  return [
    paint('heading', `${family}: ${startHeadline(start)}`),
    ...columns(rows.filter((row) => row !== false)),
  ]
}

function accountRow(plans: readonly PlanSummary[]): Row {
  const accounts = new Set(
    plans.flatMap(({ regions }) => regions.flatMap(({ account }) => account ?? [])),
  )
  const simulator = plans.some(({ simulated }) => simulated) ? [paint('warning', 'SIMULATOR')] : []
  const words = [...simulator, ...accounts]
  return ['Account', words.length > 0 ? joinText(words) : 'not known']
}

function describeRisk({ stops, down, hasTraffic }: NonNullable<PlanSummary['risk']>): Text {
  const risk = hasTraffic
    ? `This stops the applications in ${formatList(stops)}, where your traffic has failed over to.`
    : `${formatList(down)} may be down, and this stops the applications in ${formatList(stops)}.`
  return joinText([
    paint('warning', 'Warning:'),
    `${risk} For a while, you may have no Region that works.`,
  ])
}

function describeOtherRun(holder: string, { hooks }: Settings): string {
  if (!hooks['before-change']) return `${holder}.`
  return `${holder}. If its before-change hook is still running, that can stop applications again.`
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
  if (change.isDegraded && hooks['before-change']) return 'stop if needed'
  if ((plan.restartsAll || publishes.length > 0) && hooks['after-change']) return 'restart'
  return clusters.length > 0 ? 'keep running' : '-'
}

/**
 * Tells whether the plan can't know yet which Regions must stop. A repair reads
 * `--current-password` only after the plan is confirmed, so it doesn't know which Regions already
 * use that password.
 */
function isDowntimeUnknown({ password, restartsAll }: PlanSummary): boolean {
  return password === 'current' && !restartsAll
}

function rowsBelowTable({ region, state, blocker }: RegionSummary, plan: PlanSummary): Row[] {
  if (blocker !== null) return [[paint('failed', region), blocker.text.headline]]
  if ((state === 'skipped' || state === 'lost') && !KIND_VIEWS[plan.kind].listsSkipped) return []
  if (state === 'lost') return [['Lost', `${region} is left out until you fail back`]]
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
  if (isChanged || plan.blocker !== null) return []
  return [['Left alone', `${region}, as long as it accepts its password`]]
}

function consequencesOf(plan: PlanSummary, { hooks }: Settings): string[][] {
  const rows = [['Downtime', describeDowntime(plan, hooks)]]
  if (plan.users.length > 2) rows.unshift(['Users', plan.users.join(', ')])
  if (typeof plan.password === 'object')
    rows.unshift([
      'Password',
      `the ${plan.password.name} one, which dates from ${formatMinute(plan.password.createdAt)}`,
    ])
  if (plan.bakeTimeMs > 0 && plan.stages.length > 0)
    rows.push([
      'Bake time',
      `${formatDuration(plan.bakeTimeMs)} after each stage that changes the password`,
    ])
  if (plan.copiesKeys)
    rows.push(['Keys', 'lockstep then lists the missing ones, and offers to copy them'])
  if (plan.pauseBefore !== null) rows.push(['Pause', `before ${plan.pauseBefore}`])
  const publishing = plan.stages.flat().filter(({ publishes }) => publishes.length > 0)
  const secrets = [...new Set(publishing.flatMap(({ publishes }) => publishes))]
  if (plan.password === 'generated') {
    const get = plan.hasApplications ? 'password get' : 'password get --admin'
    const place =
      secrets.length > 0
        ? `It will be in the secret ${shortenList(secrets)} in ${namesOf(publishing)}.`
        : `It will be in the state, where "${get}" finds it.`
    rows.unshift(['Password', `lockstep generates it, and doesn't show it. ${place}`])
  } else if (secrets.length > 0)
    rows.push(['Secret', `${shortenList(secrets)} gets the password in ${namesOf(publishing)}`])
  return rows
}

function describeDowntime(plan: PlanSummary, hooks: Settings['hooks']): string {
  const { kind, pauseBefore } = plan
  if (!plan.hasApplications)
    return "none for applications. Don't log in as either admin until it has ended."
  const stages = stoppingStages(plan)
  const [first, second] = stages
  if (first === undefined && plan.restartsAll)
    return 'only as long as your after-change hook takes to restart the applications'
  if (first === undefined)
    return plan.setsKnownPassword
      ? 'none expected'
      : 'none, unless an HSM refuses the current password'
  if (isDowntimeUnknown(plan))
    return 'none in Regions whose applications already work with the password that you give'
  if (hooks['before-change']) {
    if (second === undefined) return `before-change stops the applications in ${namesOf(first)}`
    return 'one stage at a time. The other Regions keep working meanwhile.'
  }
  const demand = `you must stop the applications in ${namesOf(stages.flat())} first`
  if (!KIND_VIEWS[kind].offersPause || second === undefined || pauseBefore !== null) return demand
  return `${demand}. To stop them one stage at a time, let a before-change hook stop them, or rotate this family with --pause-before ${second[0]?.region}.`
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
