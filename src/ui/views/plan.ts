import { formatUsers } from '../../common/hsm-user.js'
import {
  counted,
  cutShort,
  firstLine,
  formatDuration,
  formatList,
  formatMinute,
} from '../../common/text.js'
import type { FamilySettings } from '../../family/family.js'
import type { PlanSummary, RegionSummary } from '../../rotation/change.js'
import { paint } from '../style.js'
import { columns } from '../table.js'

type Settings = Pick<FamilySettings, 'hooks' | 'state' | 'adminState' | 'stateKey' | 'secret'>

const PASSWORDS = {
  new: 'a new password',
  current: 'the current password',
  served: "each Region's own password",
}

/** Renders a plan on one screen. With `verbose`, it names every HSM. */
export function renderPlan(plan: PlanSummary, settings: Settings, verbose = false): string {
  const stages = plan.stages.flatMap(({ stage, region, clusterId, hsmIds, command }) => [
    [stage, region, clusterId, counted(hsmIds.length, 'HSM'), command],
    ...(verbose ? hsmIds.map((hsmId) => ['', '', paint('detail', hsmId)]) : []),
  ])
  const facts = plan.obstacle === null ? consequencesOf(plan, settings) : []
  const accounts = new Set(plan.regions.flatMap(({ account }) => account ?? []))
  const state = (plan.ofAdmins && settings.adminState) || settings.state
  const simulator = plan.simulated ? [paint('warning', 'SIMULATOR')] : []
  return [
    paint('heading', headlineOf(plan)),
    ...(stages.length > 0 ? [...columns(stages), ''] : []),
    ...columns([
      ...plan.regions.flatMap(remarksOn),
      ...facts,
      ['Account', [...simulator, ...accounts].join(' ') || 'not known'],
      ['State', `${state.kind}:${state.value}`],
      ...plan.notes.map((note) => [paint('warning', 'Note'), note]),
      ...plan.takesOver.map((holder) => [
        paint('warning', 'In use'),
        `by ${holder}. If you take over, a hook of that run may still finish, and stop applications again.`,
      ]),
    ]),
  ].join('\n')
}

/** Returns the question that follows a plan. */
export function questionOf({ action, takesOver }: PlanSummary): string {
  if (takesOver.length > 0) return "Take over, although the other run's hook may still finish?"
  if (action === 'rollback') return 'Roll back?'
  return action === 'rotate' ? 'Change the password?' : 'Set the password?'
}

function headlineOf({ family, users, password, stages, obstacle }: PlanSummary): string {
  if (obstacle !== null) return `${family} can't be changed yet`
  const which =
    typeof password === 'string'
      ? PASSWORDS[password]
      : `the password of ${formatMinute(password.createdAt)}`
  const hsms = counted(stages.flatMap(({ hsmIds }) => hsmIds).length, 'HSM')
  return `${family}: ${formatUsers(users)} ${users.length === 1 ? 'gets' : 'each get'} ${which} on ${hsms}`
}

function remarksOn({ region, state, obstacle }: RegionSummary): string[][] {
  if (obstacle !== null) return [[paint('failed', region), firstLine(obstacle.message)]]
  if (state === 'skipped')
    return [['Skipped', `${region} is left alone, with its clusters and its secret`]]
  if (state === 'cold') return [['Cold', `${region} has no HSMs. Repair it when you start it.`]]
  return []
}

function consequencesOf(
  plan: PlanSummary,
  { hooks, state, stateKey, secret }: Settings,
): string[][] {
  const rows = [['Downtime', describeDowntime(plan, hooks)]]
  if (plan.users.length > 2) rows.unshift(['Users', plan.users.join(', ')])
  if (plan.bakeTimeMs > 0)
    rows.push(['Bake time', `${formatDuration(plan.bakeTimeMs)} after the canary`])
  if (plan.pauseBefore !== null) rows.push(['Pause', `before the ${plan.pauseBefore}`])
  const publishing = plan.regions.filter(({ publishes }) => publishes.length > 0)
  const secrets = [...new Set(publishing.flatMap(({ publishes }) => publishes))]
  if (secrets.length > 0) rows.push(['Publish', `${cutShort(secrets)} in ${namesOf(publishing)}`])
  const needsPrompt = state.kind === 'file' && stateKey.kind === 'prompt'
  if (needsPrompt && hooks['after-change'] && secret === undefined && !plan.ofAdmins) {
    rows.push([
      paint('warning', 'Note'),
      'If after-change runs "password get", set state-key first: a hook can\'t answer a prompt.',
    ])
  }
  return rows
}

function describeDowntime(
  { action, regions, ofAdmins }: PlanSummary,
  hooks: Settings['hooks'],
): string {
  if (ofAdmins) return "none for applications. Don't log in as either admin until it has ended."
  const stopping = namesOf(regions.filter(({ stops, state }) => stops && state === 'running'))
  if (stopping === '') return "none, unless a cluster refuses the applications' password"
  if (hooks['before-change']) return `before-change stops the applications in ${stopping}`
  // A failover sets what is served, so a login decides where applications block the write.
  if (action === 'failover') return `stop the applications in ${stopping} first, unless they work`
  return `stop the applications in ${stopping} first`
}

function namesOf(regions: readonly RegionSummary[]): string {
  return formatList(regions.map(({ region }) => region))
}
