import { isSimulator } from '../../aws/endpoint.js'
import { groupBy } from '../../common/group-by.js'
import { formatUsers } from '../../common/hsm-user.js'
import { counted, cutShort, formatDuration } from '../../common/text.js'
import { columns } from '../../host/terminal/look.js'
import { formatWhere } from '../../hsm/target.js'
import type { Plan, RollbackVerdict } from '../../rotation/plan.js'
import type { Store } from '../../store/store.js'

export interface PlanContext {
  readonly store?: Pick<Store, 'description' | 'onThisMachine'> | undefined
  readonly bakeMs?: number | undefined
  /** `--endpoint-url`, which tells the simulator from AWS. */
  readonly endpointUrl?: string | undefined
}

const ROLLBACK: Readonly<Record<RollbackVerdict['reason'], string>> = {
  'old-password-known': 'possible',
  'nothing-written': "NOT POSSIBLE after the first change: the old password isn't known",
  'old-password-unknown': "NOT POSSIBLE: the old password isn't known",
  'too-late': 'NOT POSSIBLE',
  ended: 'NOT POSSIBLE',
  'not-checked': 'not checked: rotate start verifies the old password',
}

/** What a rotation will do, to read before you confirm it. */
export const renderPlan = (plan: Plan, context: PlanContext = {}): string => {
  const users = plan.users.map(({ user }) => user)
  const hsms = plan.groups.flatMap(({ targets }) => targets.flatMap((target) => target.hsms)).length
  const password = plan.repeat ? "the store's current password" : 'a new password'
  const order = plan.groups.flatMap(({ targets }, index) =>
    [...groupBy(targets, ({ clusterId }) => clusterId)].map(([clusterId, some]) => [
      String(index + 1),
      some[0].region,
      clusterId,
      counted(some.flatMap((target) => target.hsms).length, 'HSM'),
    ]),
  )
  const facts = Object.entries(factsOf(plan, context)).flatMap(([label, lines]) =>
    lines.map((line, index) => `${(index === 0 ? label : '').padEnd(11)}${line}`),
  )
  return [
    `${formatUsers(users)} ${users.length === 1 ? 'gets' : 'get'} ${password} on ${counted(hsms, 'HSM')}:`,
    ...columns(order),
    '',
    ...facts,
  ].join('\n')
}

const factsOf = (plan: Plan, { store, bakeMs = 0, endpointUrl }: PlanContext): Record<string, readonly string[]> => {
  const accounts = plan.clusters.map(
    ({ account, profile }) => `${account ?? 'not known'}${profile === null ? '' : ` (profile ${profile})`}`,
  )
  const missing = [...groupBy(plan.missing, ({ user }) => user)]
  const quorums = [...groupBy(plan.quorums, ({ needed }) => needed)].map(
    ([needed, some]) => `${needed} admins sign each change on ${cutShort(some.map(({ where }) => formatWhere(where)))}`,
  )
  const mfa = plan.users.filter((user) => user.mfa).map(({ user }) => `${user} signs its logins (MFA)`)
  const signatures = [...quorums, ...mfa]
  return {
    Users:
      plan.users.length > 2
        ? [
            cutShort(
              plan.users.map(({ user }) => user),
              ', ',
              20,
            ),
          ]
        : [],
    Creates: missing.map(([user, some]) => `${user} on ${cutShort(some.map(({ where }) => formatWhere(where)))}`),
    Skipped: plan.skipped.map(({ clusterId, hsmId, reason }) => `${hsmId ?? clusterId}${reason ? ` (${reason})` : ''}`),
    Signatures: signatures.length > 0 ? [...signatures, 'A rollback needs the same signatures again.'] : [],
    'Bake time': bakeMs > 0 ? [`${formatDuration(bakeMs)} between groups`] : [],
    Rollback: [ROLLBACK[plan.rollback.reason]],
    Account: isSimulator(endpointUrl) ? [`SIMULATOR (${endpointUrl})`] : [...new Set(accounts)],
    Passwords:
      store === undefined
        ? []
        : [store.description, ...(store.onThisMachine ? ['kept on this host only: back it up'] : [])],
  }
}
