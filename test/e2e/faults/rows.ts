import type { FaultName } from '../../../src/simulator/faults/catalog.js'
import { EU, EU_2, USER } from '../../helpers/site.js'

/** Who changes the password on the HSMs and in the secret. */
export type Change = 'rotation' | 'other-tool'

/** One fault of the simulator in eu-west-1, what `check` says, and what ends that. */
export interface Row {
  /** The flags of `lockstep-sim fault`. `OTHER` stands for a password that nobody else has. */
  readonly flags: string
  /** The exit code, the state of eu-west-1, and the codes of the findings. */
  readonly says: string
  /**
   * Steps after which the family is ready. A pattern pastes the printed commands that it matches.
   * `OFF` is what only a person or AWS can do.
   */
  readonly end?: readonly (RegExp | typeof OFF)[]
  /** The password changes before the fault begins. */
  readonly earlier?: Change
  /** It changes while the fault lasts, before the check. */
  readonly meanwhile?: Change
  readonly checkFlags?: string
  readonly utility?: 'cmu'
}

export const OFF = 'off'
const REPAIR = /^lockstep repair/
const RETRY = /^lockstep check.*--retry/
const REPLACE_REPLICA = /^aws secretsmanager (remove|replicate)/

const HSM = `--hsm ${EU_2}`
const CLUSTER = `--cluster ${EU}`
const REGION = '--region eu-west-1'
const OF_USER = `--user ${USER}`
const IMPATIENT = '--response-timeout=3s'

const NO_AWS = '3 unknown REGION_NOT_RESPONDING STORE_UNREADABLE'
const NO_ANSWER = '6 not-ready HSM_NOT_RESPONDING'
const REFUSED = '6 not-ready LOGIN_REFUSED'

const row = (flags: string, says: string, ...end: NonNullable<Row['end']>): Row => ({
  flags,
  says,
  end,
})
const cmu = (row: Row): Row => ({ ...row, utility: 'cmu' })
const following = (earlier: Change, row: Row): Row => ({ ...row, earlier })
const during = (meanwhile: Change, row: Row): Row => ({ ...row, meanwhile })
const withFlags = (checkFlags: string, row: Row): Row => ({ ...row, checkFlags })

/** It's in the way of a change, or of nothing. Applications log in, and so does a check. */
const harmless = (flags: string): Row => row(flags, '0 ready')

/** The compiler requires a row for each fault of the simulator. */
export const ROWS: Readonly<Record<FaultName, readonly [Row, ...Row[]]>> = {
  unreachable: [
    row(HSM, '6 not-ready HSM_UNREACHABLE', OFF),
    cmu(row(HSM, '6 not-ready HSM_UNREACHABLE', OFF)),
  ],
  silent: [withFlags(IMPATIENT, row(HSM, NO_ANSWER, OFF))],
  slow: [harmless(`${HSM} --ms 20`)],
  busy: [row(HSM, '3 unknown HSM_BUSY', OFF)],
  limited: [row(HSM, NO_ANSWER, OFF), cmu(row(HSM, '3 unknown UTILITY_FAILED', OFF))],
  mtls: [row(CLUSTER, NO_ANSWER, OFF)],
  'refuse-login': [
    row(`${HSM} ${OF_USER}`, REFUSED, OFF, RETRY),
    cmu(row(`${HSM} ${OF_USER}`, REFUSED, OFF, RETRY)),
  ],
  refuse: [row(`${HSM} --operation login`, REFUSED, OFF, RETRY)],
  drop: [row(`${HSM} --operation login`, NO_ANSWER, OFF)],
  'die-after': [withFlags(IMPATIENT, row(`${HSM} --operation login`, NO_ANSWER, OFF))],
  late: [withFlags(IMPATIENT, row(`${HSM} --operation login`, NO_ANSWER, OFF))],
  'logged-in': [harmless(`${CLUSTER} ${OF_USER}`)],
  'stale-clients': [
    during('rotation', row(`${CLUSTER} ${OF_USER}`, '6 not-ready USER_LOCKED', OFF, REPAIR)),
  ],
  'missing-user': [
    row(`${HSM} ${OF_USER}`, '6 not-ready USER_MISSING', REPAIR),
    row(`${CLUSTER} ${OF_USER}`, '6 not-ready USER_MISSING', REPAIR),
    row(`${CLUSTER} --user CU:app_batch`, '6 not-ready USER_DIFFERS', /^lockstep users sync/),
    row(`${CLUSTER} --user CO:admin`, '6 not-ready ADMIN_NOT_FOUND', OFF),
    cmu(row(`${HSM} ${OF_USER}`, '6 not-ready USER_MISSING', REPAIR)),
  ],
  failures: [
    row(`${HSM} ${OF_USER} --count 5`, '6 not-ready USER_LOCKED', REPAIR),
    cmu(row(`${HSM} ${OF_USER} --count 5`, '6 not-ready USER_LOCKED', REPAIR)),
    cmu(row(`${HSM} ${OF_USER} --count 3`, '3 unknown LOGIN_TOO_RISKY USER_DIFFERS', REPAIR)),
  ],
  'set-password': [
    row(`${HSM} ${OF_USER} --password OTHER`, REFUSED, REPAIR),
    row(`${CLUSTER} ${OF_USER} --password OTHER`, REFUSED, REPAIR),
    cmu(row(`${HSM} ${OF_USER} --password OTHER`, REFUSED, REPAIR)),
    withFlags(
      '--admin-login',
      row(
        `${CLUSTER} --user CO:admin --password OTHER`,
        '6 not-ready ADMIN_LOGIN_FAILED',
        OFF,
        RETRY,
      ),
    ),
  ],
  'sync-refuse': [harmless(CLUSTER)],
  'wrong-masking-key': [harmless(CLUSTER)],
  full: [harmless(CLUSTER)],
  quorum: [harmless(CLUSTER)],
  'tokens-expire': [harmless(CLUSTER)],
  'left-token': [harmless(`${CLUSTER} --user CO:admin`)],
  'other-key': [harmless(`${CLUSTER} --user CO:admin`)],
  'extra-key': [
    withFlags('--keys', row(`--region us-east-1 ${OF_USER}`, '6 not-ready KEYS_MISSING', /./)),
    withFlags(
      '--keys',
      row(`${HSM} ${OF_USER}`, '6 not-ready KEYS_MISSING KEYS_ON_SOME_HSMS', OFF),
    ),
    cmu(withFlags('--keys', row(`--region us-east-1 ${OF_USER}`, '3 unknown KEYS_NEED_CLI'))),
  ],
  degraded: [row(HSM, '6 not-ready HSM_NOT_ACTIVE', OFF)],
  replaced: [
    harmless(HSM),
    following('rotation', row(`${HSM} --aws-too --users original`, REFUSED, REPAIR)),
    cmu(row(HSM, '6 not-ready HSMS_CHANGED', OFF)),
  ],

  added: [following('rotation', row(`${CLUSTER} --users original`, REFUSED, REPAIR))],
  joining: [row(CLUSTER, '3 unknown HSM_NOT_ACTIVE', OFF)],
  'cluster-state': [row(`${CLUSTER} --state DEGRADED`, '6 not-ready CLUSTER_NOT_ACTIVE', OFF)],
  'limited-write': [row(CLUSTER, '6 not-ready CLUSTER_NOT_ACTIVE', OFF)],
  partial: [
    during(
      'rotation',
      row(
        `${CLUSTER} --operation change --count 1`,
        '6 unknown ROTATION_PAUSED',
        OFF,
        /^lockstep rotate resume/,
      ),
    ),
  ],
  'backed-up': [harmless(CLUSTER)],

  'region-lost': [row(`${REGION} --fast`, NO_AWS, OFF)],
  'region-cut-off': [harmless(`${REGION} --host another`)],

  throttle: [row(REGION, NO_AWS, OFF)],
  'aws-error': [row(REGION, NO_AWS, OFF)],
  'aws-html': [row(REGION, NO_AWS, OFF)],
  'aws-truncated': [row(REGION, NO_AWS, OFF)],
  'aws-reset': [row(REGION, NO_AWS, OFF)],
  'aws-delay': [harmless(`${REGION} --ms 20`)],
  'expired-credentials': [row(REGION, NO_AWS, OFF)],
  'region-denied': [row(REGION, NO_AWS, OFF)],
  'region-not-enabled': [row(REGION, NO_AWS, OFF)],
  'action-denied': [
    row(`${REGION} --action GetSecretValue`, '3 unknown STORE_UNREADABLE', OFF),
    row(`${REGION} --action DescribeBackups`, '3 unknown BACKUPS_NOT_LISTED', OFF),
  ],
  'aws-clock': [row('--ms 3600000', '3 unknown DISCOVERY_FAILED', OFF)],

  'replica-lag': [
    during('other-tool', row(`${REGION} --ms 600000`, '6 not-ready COPY_DIFFERS', OFF)),
  ],
  'replica-failed': [row(REGION, '6 not-ready REPLICA_FAILED', REPLACE_REPLICA)],
  'replica-stuck': [
    during(
      'other-tool',
      row(`${REGION} --state InSync`, '6 not-ready COPY_DIFFERS', REPLACE_REPLICA),
    ),
  ],
  'stale-reads': [
    during('other-tool', row(`${REGION} --ms 600000`, '6 not-ready COPY_DIFFERS', OFF)),
  ],
}
