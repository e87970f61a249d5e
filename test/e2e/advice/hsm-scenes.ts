import { chmod, rm } from 'node:fs/promises'
import { ADMIN_PASSWORD, OLD_PASSWORD } from '../../helpers/families.js'
import { APPROVERS, keyOf, openssl, QUORUM_AND_MFA, signingFlags } from '../../helpers/signers.js'
import { EU, EU_1, EU_2, US_1, USER } from '../../helpers/site.js'
import {
  COMPLETED,
  GENERATED,
  ROLLED_BACK,
  resumeWith,
  type Scene,
  SOURCE_ONLY,
  type Stage,
  startFamily,
  startWith,
  UNCHANGED,
} from './scene.js'
import { resumeBesideStranger } from './stranger.js'

/** Continue, skip, or roll back. */
const THREE_WAYS = [COMPLETED, SOURCE_ONLY, ROLLED_BACK]
const IN_EU = '--region eu-west-1'
const WITH_MFA = { type: 'CU', name: 'app_crypto', password: OLD_PASSWORD, mfaKey: 'generate' }
const AS_ADMIN = { type: 'CO', name: 'app_crypto', password: OLD_PASSWORD }
const ADMIN_WITH_MFA = { type: 'CO', name: 'admin', password: ADMIN_PASSWORD, mfaKey: 'generate' }

const keysOf = (dir: string, names: readonly string[]) =>
  names.map((name) => `${name}=${keyOf(dir, name, 'pem')}`)

/** A start after a fault that no one repairs: the printed commands have to work despite it. */
const startDespite = (fault: string) => async (site: Stage) => {
  await site.fleet.fault(...fault.split(' '))
  return site.start()
}

/** A resume whose utility prints nonsense in eu-west-1. */
const resumeWithBrokenUtility = async (site: Stage) => {
  await site.start(['--pause-before=canary'])
  const marker = await site.write('broken', '')
  site.beforePasting(() => rm(marker))
  const script = [
    '#!/bin/sh',
    `if [ -e ${marker} ] && grep -qs ${EU} session.cfg; then`,
    `  while printf 'aws-cloudhsm > '; read -r line; do echo '{"error_code": 0, "data": 42}'; done`,
    'fi',
    `exec ${site.env['LOCKSTEP_CLOUDHSM_CLI']} "$@"`,
  ]
  const utility = await site.write('utility', script.join('\n'))
  await chmod(utility, 0o755)
  Object.assign(site.env, { LOCKSTEP_CLOUDHSM_CLI: utility })
  return site.resume()
}

/** Something is wrong with a target, its admin or its user. */
export const HSM_SCENES: readonly Scene[] = [
  {
    code: 'REGION_NOT_RESPONDING',
    when: 'start',
    stage: startWith(`aws-error ${IN_EU}`),
    results: [COMPLETED, SOURCE_ONLY],
  },
  { code: 'REGION_NOT_RESPONDING', stage: resumeWith(`aws-error ${IN_EU}`), results: THREE_WAYS },
  {
    code: 'CLUSTER_NOT_FOUND',
    site: {
      fleet: {
        accounts: [
          { account: '111122223333', accessKeyId: 'AKIATESTTESTTESTTEST' },
          { account: '444455556666', accessKeyId: 'AKIAOTHEROTHEROTHER2' },
        ],
      },
    },
    stage: async (site) => {
      await site.start(['--pause-before=canary'])
      return site.resume([], { env: { AWS_ACCESS_KEY_ID: 'AKIAOTHEROTHEROTHER2' } })
    },
    results: [COMPLETED, ROLLED_BACK],
  },
  {
    code: 'CLUSTER_NOT_ACTIVE',
    stage: resumeWith(`limited-write --cluster ${EU}`),
    results: THREE_WAYS,
  },
  {
    code: 'HSM_NOT_ACTIVE',
    site: { destination: 2 },
    stage: async (site) => {
      await site.fault(`unreachable --hsm ${EU_2}`)
      return startWith(`degraded --hsm ${EU_2}`)(site)
    },
    results: ['0 new new new', '6 new new old'],
  },
  {
    code: 'HSM_UNREACHABLE',
    when: 'start',
    stage: startWith(`unreachable ${IN_EU}`),
    results: [COMPLETED, SOURCE_ONLY],
  },
  { code: 'HSM_UNREACHABLE', stage: resumeWith(`unreachable ${IN_EU}`), results: THREE_WAYS },
  {
    code: 'HSM_UNREACHABLE',
    when: 'rollback',
    stage: async (site) => {
      await site.start(['--pause-before=finalize'])
      await site.fault(`unreachable ${IN_EU}`)
      return site.rollback()
    },
    results: [ROLLED_BACK, '6 old new'],
  },
  {
    code: 'HSM_NOT_RESPONDING',
    stage: resumeWith(`silent ${IN_EU}`, ['--response-timeout=10']),
    results: THREE_WAYS,
  },
  { code: 'ROUTE_NOT_CONFIRMED', stage: resumeBesideStranger, steps: 2, results: THREE_WAYS },
  { code: 'HSM_BUSY', stage: resumeWith(`busy ${IN_EU}`), results: THREE_WAYS },
  {
    code: 'HSMS_CHANGED',
    site: { utility: 'cmu' },
    stage: resumeWith(`replaced --hsm ${EU_1}`),
    results: THREE_WAYS,
  },
  { code: 'UTILITY_FAILED', stage: resumeWithBrokenUtility, results: THREE_WAYS },

  {
    code: 'ADMIN_NOT_FOUND',
    stage: startWith(`missing-user --user CO:admin ${IN_EU}`),
    results: [COMPLETED, SOURCE_ONLY],
  },
  {
    code: 'ADMIN_NEEDS_MFA',
    site: { users: [ADMIN_WITH_MFA] },
    stage: startFamily({}, (dir) => ({
      'admin-mfa': openssl(dir, 'admin'),
      'approver-key': keysOf(dir, ['admin']),
    })),
    results: [COMPLETED],
  },
  {
    code: 'ADMIN_LOGIN_FAILED',
    stage: (site) => site.start([], { env: { ADMIN: 'TEST-wrong' } }),
    results: [COMPLETED],
  },
  {
    code: 'LOCKOUT_RISK',
    when: 'admin',
    site: { utility: 'cmu' },
    stage: async (site) => {
      await site.fleet.fault('failures', '--user', 'CO:admin', '--count', '3')
      return site.start()
    },
    results: [COMPLETED],
  },
  {
    code: 'LOCKOUT_RISK',
    when: 'user',
    site: { utility: 'cmu' },
    stage: startDespite(`failures --user ${USER} --count 3`),
    // Without a rollback, or with one more login.
    results: [COMPLETED, COMPLETED],
  },
  {
    code: 'QUORUM_REQUIRED',
    site: { ...QUORUM_AND_MFA, users: QUORUM_AND_MFA.users.slice(1) },
    stage: startFamily({}, (dir) => ({
      approver: APPROVERS.map((name) => `${name}=${openssl(dir, name)}`),
      'approver-key': keysOf(dir, APPROVERS),
    })),
    results: [COMPLETED],
  },
  {
    code: 'TOKEN_IN_USE',
    site: QUORUM_AND_MFA,
    stage: async (site) => {
      await site.fault(`left-token --user CO:bob ${IN_EU}`)
      return site.start(signingFlags(site.fleet.dir))
    },
    results: [COMPLETED],
  },
  {
    code: 'NOT_APPROVED',
    site: QUORUM_AND_MFA,
    stage: async (site) => {
      for (const name of APPROVERS) await site.fault(`other-key --user CO:${name}`)
      return site.start(signingFlags(site.fleet.dir))
    },
    results: [COMPLETED, ROLLED_BACK],
  },

  {
    code: 'USER_NOT_FOUND',
    stage: (site) => site.start(['--user=CU:app_krypto']),
    results: [UNCHANGED],
  },
  { code: 'USER_NOT_ROTATABLE', stage: startFamily({ user: 'CO:admin' }), results: [COMPLETED] },
  {
    code: 'USER_MISSING',
    site: { destination: [{ users: [{ type: 'CU', name: 'app_crypto', absent: true }] }] },
    stage: (site) => site.start(),
    results: [COMPLETED, '6 new missing'],
  },
  {
    code: 'USER_NEEDS_MFA',
    site: { users: [WITH_MFA] },
    stage: startFamily({}, (dir) => ({
      'user-mfa': `${USER}=${openssl(dir, 'app_crypto')}`,
      'approver-key': keysOf(dir, ['app_crypto']),
    })),
    results: [COMPLETED],
  },
  {
    code: 'USER_INCONSISTENT',
    site: {
      destination: [{}, { users: [{ type: 'CU', name: 'app_crypto', absent: true }, AS_ADMIN] }],
    },
    stage: async (site) => {
      site.beforePasting(() =>
        site.fleet.fault('missing-user', '--user', 'CO:app_crypto', '--hsm', EU_2),
      )
      return site.start(['--create-missing'])
    },
    results: ['0 new new new', '6 new old missing'],
  },
  {
    code: 'USER_LOGGED_IN',
    stage: startWith(`logged-in --user ${USER} ${IN_EU}`),
    results: [COMPLETED, ROLLED_BACK],
  },
  {
    code: 'NOT_VERIFIED',
    stage: resumeWith(`refuse-login --user ${USER} ${IN_EU}`),
    results: [COMPLETED, '6 new new', ROLLED_BACK],
  },
  {
    code: 'USER_LOCKED',
    when: 'user',
    stage: startDespite(`failures --user ${USER} --count 5 ${IN_EU}`),
    results: [COMPLETED, SOURCE_ONLY],
  },
  {
    code: 'USER_LOCKED',
    when: 'user with a stored password',
    stage: async (site) => {
      await site.start()
      await site.fleet.fault('failures', '--user', USER, '--count', '5', '--region', 'eu-west-1')
      return site.startWithoutOld(['--new-password=generate'])
    },
    results: [COMPLETED, GENERATED, '6 other new'],
  },
  {
    code: 'USER_LOCKED',
    when: 'admin',
    stage: resumeWith(`failures --user CO:admin --count 5 ${IN_EU}`),
    results: THREE_WAYS,
  },
  {
    code: 'OLD_PASSWORD_REFUSED',
    when: 'typed',
    stage: (site) => site.start([], { env: { OLD: 'TEST-wrong' } }),
    results: [COMPLETED, COMPLETED],
  },
  {
    code: 'OLD_PASSWORD_REFUSED',
    when: 'stored',
    stage: async (site) => {
      await site.start([`--skip=${EU}`])
      return site.startWithoutOld(['--new-password=generate'])
    },
    // The last one is for an HSM that has been repaired by hand.
    results: [COMPLETED, GENERATED, '3 new old'],
  },
  {
    code: 'OLD_PASSWORD_REFUSED',
    when: 'in an earlier run of a job',
    stage: async (site) => {
      await site.start([], { env: { OLD: 'TEST-wrong' } })
      return site.start()
    },
    results: [COMPLETED, COMPLETED],
  },
  {
    code: 'CHANGE_FAILED',
    stage: startWith(`refuse --operation change --hsm ${US_1}`),
    results: [COMPLETED, GENERATED, '6 old new', ROLLED_BACK],
  },
]
