// The plans and results of `users sync`, `users set-password` and `users unlock`.

import { formatTargetCount, hasSeveralHsms, isCluster } from '../../hsm/api/target.js'
import type { UserPlan, UserResult } from '../../users/change-user.js'
import { writtenTargets } from '../../users/change-user.js'
import type { Block, Fact } from '../render/blocks.js'
import { Facts, Headline, paragraphs, Table, warnings } from '../render/blocks.js'
import type { Text } from '../render/style.js'
import { paint } from '../render/style.js'
import { accountFact } from './plan.js'
import { describeUser, formatHsmName, targetTitle } from './users.js'

const NO_ROLLBACK = "The password that is overwritten is lost, and you can't roll back"
const GIVE_CURRENT = 'Give the one that applications use. Any other would replace it.'
const NOT_KNOWN = paint('unknown', 'password not known')
const MAY_DIFFER = paint('unknown', 'password not known, and its HSMs may now have different ones')
const LEFT_OUT = paint('warning', 'left out: the user is missing')

/** Renders what a sync will do to each target. */
export function renderSyncPlan(plan: UserPlan): Block[] {
  const { user, from, serverIds } = plan
  const actions = {
    create: 'create the user',
    overwrite: paint(
      'warning',
      from && isCluster(from) ? 'create if missing; may overwrite' : 'overwrite the password',
    ),
    keep: 'has the user already',
  }
  const remark = describeUser(user)
  const id = user.userId === null ? '' : ` (ID ${user.userId})`
  return paragraphs(
    new Headline(null, `Copy ${user.name}${id}, with its password, to ${countWritten(plan)}`),
    targetTable(plan, 'What', ({ action }) => actions[action]),
    renderFacts(
      plan,
      ['From', from ? `${formatHsmName(from.id, serverIds[from.id])} in ${from.region}` : ''],
      ['At the source', remark === 'ok' ? '' : remark],
    ),
  )
}

/**
 * Renders the result of a sync. For an existing user it says only "success reported", because the
 * user is listed the same whether or not its password was copied.
 */
export function renderSyncResult({ plan, sent, error }: UserResult): Block[] {
  return paragraphs(
    error === null
      ? new Headline(
          'ok',
          `${plan.command} reported success for ${plan.user.name} on ${countWritten(plan)}`,
        )
      : new Headline('failed', `${plan.user.name} wasn't copied everywhere`),
    error !== null &&
      targetTable(plan, 'Result', ({ target, action }) => {
        if (sent[target.id] === undefined) return 'not sent'
        if (sent[target.id] === 'unknown') return NOT_KNOWN
        return action === 'create' ? 'created' : 'success reported'
      }),
  )
}

/** Renders where `users set-password` or `users unlock` will write. */
export function renderPasswordPlan(plan: UserPlan): Block[] {
  const { title, write } = wordingOf(plan)
  return paragraphs(
    new Headline(null, title),
    targetTable(plan, 'What', ({ action }) => (action === 'keep' ? LEFT_OUT : write)),
    renderFacts(plan, ['Password', plan.unlocks ? GIVE_CURRENT : '']),
  )
}

/** Renders the result of setting a password, with a row for each target unless all went well. */
export function renderPasswordResult({ plan, sent, error }: UserResult): Block[] {
  const texts = {
    unknown: NOT_KNOWN,
    confirmed: paint('unknown', 'success reported, but not verified'),
    verified: 'set, and login succeeded',
    accepted: 'the user is logged in, but the password already works',
  }
  const { done, stopped } = wordingOf(plan)
  return paragraphs(
    error === null ? new Headline('ok', done) : new Headline('failed', stopped),
    plan.to.some(({ target }) => sent[target.id] !== 'verified') &&
      targetTable(plan, 'Result', ({ target, action }) => {
        const result = sent[target.id]
        if (result === 'unknown' && hasSeveralHsms(target)) return MAY_DIFFER
        if (result) return texts[result]
        return action === 'keep' ? LEFT_OUT : 'not sent'
      }),
  )
}

/** Returns the texts in which an unlock differs from any other change of a password. */
function wordingOf(plan: UserPlan): Record<'title' | 'write' | 'done' | 'stopped', string> {
  const { name } = plan.user
  const targets = countWritten(plan)
  if (plan.unlocks)
    return {
      title: `Unlock ${name} on ${targets}`,
      write: 'set the password again',
      done: `Unlocked ${name} on ${targets}, and verified its login`,
      stopped: `Stopped, and ${name} may still be locked`,
    }
  return {
    title: `Set the password of ${name} on ${targets}`,
    write: 'overwrite the password',
    done: `Set and verified the password of ${name} on ${targets}`,
    stopped: `Stopped before the password of ${name} was verified everywhere`,
  }
}

function renderFacts(plan: UserPlan, ...leadingFacts: Fact[]): Block[] {
  const { command, to, serverIds, clientConfig, account, simulated, notes } = plan
  const hasServerIds = Object.values(serverIds).some((serverId) => serverId !== null)
  const overwrites = to.some(({ action }) => action === 'overwrite')
  return paragraphs(
    new Facts(
      ...leadingFacts,
      ['Command', command],
      hasServerIds && ['Server IDs', `as in ${clientConfig}`],
      !plan.hasSettings && [
        'Not checked',
        'whether a family has this user, since there is no lockstep.yaml',
      ],
      accountFact(simulated, [account ?? 'not known']),
    ),
    warnings(overwrites && !plan.unlocks && NO_ROLLBACK, ...notes),
  )
}

function countWritten(plan: UserPlan): string {
  return formatTargetCount(writtenTargets(plan).map(({ id }) => id))
}

function targetTable(
  { to, serverIds }: UserPlan,
  title: string,
  describe: (entry: UserPlan['to'][number]) => Text,
): Table {
  const rows = to.map((entry) => [
    entry.target.region,
    formatHsmName(entry.target.id, serverIds[entry.target.id]),
    describe(entry),
  ])
  return new Table(['Region', targetTitle(to.map(({ target }) => target)), title], rows)
}
