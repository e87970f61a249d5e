import { expect, test } from '@jest/globals'
import { renderPlan } from '../../../src/cli/views/plan.js'
import type { EniIp } from '../../../src/common/ids.js'
import { type Target, targetsOf, whereOf } from '../../../src/hsm/target.js'
import type { Plan } from '../../../src/rotation/record/plan.js'
import { groupsOf, repairGroupsOf } from '../../../src/rotation/record/targets.js'
import { APP, EU, US } from '../../helpers/events.js'

const targets = [US, EU].map((cluster) => ({
  ...cluster,
  id: cluster.clusterId,
  hsms: cluster.hsmIds.map((hsmId) => ({ hsmId, eniIp: '' as EniIp })),
  ignored: [],
}))

const PLAN: Plan = {
  utility: 'cloudhsm-cli',
  utilityVersion: null,
  users: [{ user: APP, userId: null, mfa: false }],
  clusters: [US, EU],
  skipped: [],
  rollout: 'all-at-once',
  groups: groupsOf('cloudhsm-cli', targets, 'all-at-once', () => false),
  repair: false,
  defects: [],
  alternate: false,
  missing: [],
  quorums: [],
  rollback: { possible: true, reason: 'old-password-known' },
}

const PROD = {
  account: '111122223333',
  profile: 'prod',
  roleArn: null,
  region: 'us-east-1',
  isSimulator: false,
}
const locations = {
  clusters: [US, EU].map(({ clusterId }) => ({ ...PROD, clusterId })),
  store: null,
  lock: null,
}

test('a plan shows the order, the rollback, the account, the store and the lock', () => {
  expect(renderPlan(PLAN, { locations, store: 'file:passwords.age' }).split('\n')).toEqual([
    'CU:app gets a new password on 4 HSMs:',
    '  1  source  us-east-1  cluster-a  2 HSMs  user change-password',
    '  2  canary  eu-west-1  cluster-b  2 HSMs  user change-password',
    '',
    'Downtime   applications must log out first, or the rotation pauses',
    'Rollback   possible until the rotation finishes',
    'Account    111122223333 (profile prod)',
    'Passwords  only on this host, back it up: passwords.age',
    'Lock       this host only: another host could rotate at the same time',
  ])
})

test('a plan for CMU names syncUser with the ID of the user, if every HSM has the same', () => {
  const hsms = targets.flatMap((cluster) => targetsOf('cmu', cluster))
  const groups = groupsOf('cmu', hsms, 'all-at-once', () => false)
  const linesWith = (userId: number | null) => {
    const users = [{ user: APP, userId, mfa: false }]
    return renderPlan({ ...PLAN, utility: 'cmu', groups, users }, { locations, store: '' }).split(
      '\n',
    )
  }
  expect(linesWith(6).slice(1, 3)).toEqual([
    '  1  source   us-east-1  cluster-a  1 HSM  changePswd',
    '  2  canary   eu-west-1  cluster-b  1 HSM  syncUser 6 1',
  ])
  expect(linesWith(null)[2]).toBe('  2  canary   eu-west-1  cluster-b  1 HSM  syncUser')
})

test.each([
  ['locked', 'changePswd'],
  ['refused', 'changePswd'],
  ['behind', 'syncUser'],
] as const)("a repair's plan for CMU says that an HSM that is %s gets %s", (reason, command) => {
  const hsms = targets.flatMap((cluster) => targetsOf('cmu', cluster))
  const isBroken = ({ clusterId }: Target) => clusterId === EU.clusterId
  const groups = repairGroupsOf('cmu', hsms, () => false, isBroken)
  const defects = hsms.filter(isBroken).map((hsm) => ({ user: APP, where: whereOf(hsm), reason }))
  const plan = { ...PLAN, utility: 'cmu', repair: true, groups, defects } as const
  const text = renderPlan(plan, { locations, store: '' })
  expect(text).toContain(`cluster-b  2 HSMs  ${command}`)
  expect(text.includes('syncUser')).toBe(command === 'syncUser')
})

test('a plan names the account of each cluster, of the secret and of the lock table if they differ', () => {
  const other = { ...PROD, account: '444455556666', profile: null, region: 'eu-west-1' }
  const separateAccounts = {
    clusters: [...locations.clusters.slice(0, 1), { ...other, clusterId: EU.clusterId }],
    store: other,
    lock: { ...PROD, isSimulator: true, table: 'us-east-1/locks' },
  }
  const store = 'secretsmanager:arn:aws:secretsmanager:eu-west-1:444455556666:secret:hsm'
  expect(renderPlan(PLAN, { locations: separateAccounts, store }).split('\n').slice(6)).toEqual([
    'Account    111122223333 (profile prod): cluster-a',
    '           444455556666: cluster-b',
    'Passwords  secretsmanager:hsm',
    '           in eu-west-1, account 444455556666',
    'Lock       dynamodb:us-east-1/locks, account SIMULATOR 111122223333 (profile prod)',
  ])
})

test('a plan shows all that is unusual before you confirm it', () => {
  const plan: Plan = {
    ...PLAN,
    missing: [{ user: APP, where: EU }],
    skipped: [{ clusterId: EU.clusterId, hsmId: null }],
    quorums: [{ where: US, needed: 2 }],
    rollback: { possible: false, reason: 'old-password-unknown' },
  }
  expect(
    renderPlan(plan, { locations, store: '', bakeMs: 300_000 }).split('\n').slice(4, 11),
  ).toEqual([
    'Creates    CU:app on cluster-b (eu-west-1)',
    'Skipped    cluster-b keeps its password',
    'Approvals  2 admins sign each change on cluster-a (us-east-1)',
    '           A rollback needs the same signatures again.',
    'Bake time  5 min between the numbered steps',
    'Downtime   applications must log out first, or the rotation pauses',
    'Rollback   NOT POSSIBLE without the old password (--current-password)',
  ])
})

test.each([
  ['source', 0, false],
  ['canary', 1, false],
  ['rollout', 2, true],
  ['finalize', 2, false],
] as const)('a plan marks the pause before %s after %i rows; it warns: %s', (pauseBefore, rows, warns) => {
  const text = renderPlan(PLAN, { locations, store: '', pauseBefore })
  expect(text.split('\n')[rows + 1]).toBe('  -- pause until you resume --')
  expect(text.includes('every HSM above changes before the pause')).toBe(warns)
})

test('the plan of a repair with an empty store says that the given password is stored and due', () => {
  const unstored = PLAN.users.map(({ user }) => user)
  const text = renderPlan({ ...PLAN, repair: true, unstored }, { locations, store: '' })
  expect(text).toMatch(/gets the given password.*the store has none.*counts as due/s)
})
