import { expect, test } from '@jest/globals'
import { renderPlan } from '../../../src/cli/views/plan.js'
import type { EniIp } from '../../../src/common/ids.js'
import type { Plan } from '../../../src/rotation/plan.js'
import { groupsOf } from '../../../src/rotation/targets.js'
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
  repeat: false,
  missing: [],
  quorums: [],
  rollback: { possible: true, reason: 'old-password-known' },
}

test('a plan shows the order, the rollback, the account and the store', () => {
  expect(renderPlan(PLAN, { store: { description: 'passwords.age', onThisMachine: true } }).split('\n')).toEqual([
    'CU:app gets a new password on 4 HSMs:',
    '  1  us-east-1  cluster-a  2 HSMs',
    '  2  eu-west-1  cluster-b  2 HSMs',
    '',
    'Rollback   possible',
    'Account    111122223333 (profile prod)',
    'Passwords  passwords.age',
    '           kept on this host only: back it up',
  ])
})

test('a plan shows all that is unusual before you confirm it', () => {
  const plan: Plan = {
    ...PLAN,
    missing: [{ user: APP, where: EU }],
    skipped: [{ clusterId: EU.clusterId, hsmId: null, reason: 'outage' }],
    quorums: [{ where: US, needed: 2 }],
    rollback: { possible: false, reason: 'old-password-unknown' },
  }
  expect(renderPlan(plan, { bakeMs: 300_000, endpointUrl: 'http://127.0.0.1:80' }).split('\n').slice(4)).toEqual([
    'Creates    CU:app on cluster-b (eu-west-1)',
    'Skipped    cluster-b (outage)',
    'Signatures 2 admins sign each change on cluster-a (us-east-1)',
    '           A rollback needs the same signatures again.',
    'Bake time  5 min between groups',
    "Rollback   NOT POSSIBLE: the old password isn't known",
    'Account    SIMULATOR (http://127.0.0.1:80)',
  ])
})
