// The plans and results of `users sync` and `users set-password`.

import { hsmIdsOf } from '../../clusters/cluster.js'
import { formatUser } from '../../common/hsm-user.js'
import { counted } from '../../common/text.js'
import { hasSeveralHsms, isCluster, type Target } from '../../hsm/target.js'
import { type UserPlan, type UserResult, writtenTargets } from '../../users/change-user.js'
import type { SyncPlan } from '../../users/sync-user.js'
import { type Line, marked } from '../lines.js'
import { joinText, paint, type Text } from '../style.js'
import { columns, type Row } from '../table.js'
import { describeUser, nameHsm } from './users.js'

const NO_ROLLBACK = "The password that is overwritten is lost, and you can't roll back."
const NOT_KNOWN = paint('unknown', 'password not known')
const MAY_DIFFER = paint('unknown', 'password not known, and its HSMs may now have different ones')
const PASSED_OVER = paint('warning', 'left out, because the user is missing')

/** Renders what a sync will do to each HSM. */
export function renderSyncPlan(plan: SyncPlan): Line[] {
  const { user, from, to } = plan
  const actions = {
    create: 'create',
    overwrite: paint('warning', isCluster(from) ? 'create if missing; may overwrite' : 'overwrite'),
    keep: 'has the user already',
  }
  return [
    paint('heading', `Copy ${formatUser(user)}, with its password, to ${countHsms(plan)}`),
    ...columns([
      ...hsmRows(plan, from, 'source'),
      ...to.flatMap(({ target, action }) => hsmRows(plan, target, actions[action])),
    ]),
    '',
    ...renderFacts(plan, ['At the source', describeUser(user)]),
  ]
}

/**
 * Renders the result of a sync for each HSM. For an existing user it says only "success reported",
 * because the user is listed the same whether or not its password was copied.
 */
export function renderSyncResult({ plan, sent, error }: UserResult): Line[] {
  const rows = plan.to.flatMap(({ target, action }) => {
    if (sent[target.id] === undefined) return hsmRows(plan, target, 'not sent')
    if (sent[target.id] === 'unknown') return hsmRows(plan, target, NOT_KNOWN)
    return hsmRows(plan, target, action === 'create' ? 'created' : 'success reported')
  })
  return [
    error === null
      ? marked('ok', `${plan.command} reported success for ${formatUser(plan.user)}`)
      : marked('failed', `${formatUser(plan.user)} wasn't copied to every HSM`),
    ...columns(rows),
  ]
}

/** Renders where `users set-password` will write. */
export function renderPasswordPlan(plan: UserPlan): Line[] {
  const rows = plan.to.map(({ target, action }) =>
    targetRow(plan, target, action === 'keep' ? PASSED_OVER : 'overwrite and unlock'),
  )
  return [
    paint('heading', `Set the password of ${formatUser(plan.user)} on ${countHsms(plan)}`),
    ...columns(rows),
    '',
    ...renderFacts(plan),
  ]
}

/** Renders a line for each target of `users set-password`. */
export function renderPasswordResult({ plan, sent, error }: UserResult): Line[] {
  const texts = {
    unknown: NOT_KNOWN,
    confirmed: paint('unknown', 'success reported, but not verified'),
    verified: 'set, and login succeeded',
    accepted: 'the user is logged in, but the password already works',
  }
  const rows = plan.to.map(({ target, action }) => {
    const result = sent[target.id]
    if (result === 'unknown' && hasSeveralHsms(target)) return targetRow(plan, target, MAY_DIFFER)
    if (result) return targetRow(plan, target, texts[result])
    return targetRow(plan, target, action === 'keep' ? PASSED_OVER : 'not sent')
  })
  const user = formatUser(plan.user)
  const written = writtenTargets(plan)
  const where = counted(written.length, written.some(isCluster) ? 'cluster' : 'HSM')
  return [
    error === null
      ? marked('ok', `${where} accepted the password of ${user}`)
      : marked('failed', `Stopped before the password of ${user} was verified everywhere`),
    ...columns(rows),
  ]
}

function renderFacts(plan: UserPlan, ...more: Row[]): Line[] {
  const { command, to, serverIds, clientConfig, account, simulated, notes } = plan
  const hasServerIds = Object.values(serverIds).some((serverId) => serverId !== null)
  const overwrites = to.some(({ action }) => action === 'overwrite')
  const warnings = overwrites ? [NO_ROLLBACK, ...notes] : notes
  return columns([
    ['Command', command],
    ...(hasServerIds ? [['Server IDs', `as in ${clientConfig}`]] : []),
    ...more,
    [
      'Account',
      joinText([...(simulated ? [paint('warning', 'SIMULATOR')] : []), account ?? 'not known']),
    ],
    ...warnings.map((note) => [paint('warning', 'Note'), note]),
  ])
}

function countHsms(plan: UserPlan): string {
  return counted(hsmIdsOf(writtenTargets(plan)).length, 'HSM')
}

function hsmRows({ serverIds }: UserPlan, target: Target, text: Text): Row[] {
  const { id, region, clusterId, hsms } = target
  return hsms.map(({ hsmId }) => [region, clusterId, nameHsm(hsmId, serverIds[id]), text])
}

/** A cluster gets a single row, because its login may not speak for each of its HSMs. */
function targetRow({ serverIds }: UserPlan, { id, region }: Target, text: Text): Row {
  return [region, nameHsm(id, serverIds[id]), text]
}
