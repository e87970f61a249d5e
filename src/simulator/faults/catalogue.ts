/** Options of the fault command, beside those that say where, `--off`, `--dir` and `--json`. */
export interface FaultOptions {
  readonly user?: string
  readonly operation?: string
  readonly nth?: string
  readonly from?: string
  readonly ms?: string
  readonly count?: string
  readonly times?: string
  readonly action?: string
  readonly 'copy-to'?: string
  readonly state?: string
  readonly users?: string
  readonly password?: string
  readonly executes?: boolean
  readonly counted?: boolean
  readonly 'aws-too'?: boolean
}

export type FaultOption = keyof FaultOptions

/** Where a fault strikes: at all that is named, HSMs by the ID they had at start or have now. */
export interface FaultPlaces {
  readonly hsms: readonly string[]
  readonly clusters: readonly string[]
  readonly regions: readonly string[]
}

/** What a kind of fault takes. */
export interface FaultKind {
  /** What it strikes: HSMs, whole clusters, or the AWS calls to a Region. */
  readonly target: 'hsm' | 'cluster' | 'aws'
  /** Whether it has to be said where it begins, or cannot be; else nothing named means everywhere. */
  readonly place?: 'needed' | 'none'
  readonly takes: readonly FaultOption[]
  /** Needed to switch it on. */
  readonly needs?: readonly FaultOption[]
  readonly does: string
}

/** Every kind there is. */
export const FAULTS = {
  unreachable: { target: 'hsm', takes: [], does: 'connections are refused, open ones are cut' },
  silent: { target: 'hsm', takes: [], does: 'connections are accepted and nothing is ever answered' },
  slow: { target: 'hsm', takes: ['ms'], needs: ['ms'], does: 'every operation takes --ms longer' },
  limited: { target: 'hsm', takes: [], does: 'limited commands mode: the end-to-end channel cannot be set up' },
  'refuse-login': {
    target: 'hsm',
    takes: ['user', 'nth', 'from', 'counted'],
    does: 'right passwords are refused too, from the --from-th login on if given; with --counted as failed logins',
  },
  refuse: {
    target: 'hsm',
    takes: ['operation', 'nth', 'user'],
    needs: ['operation'],
    does: 'the operation fails, only the --nth call if given',
  },
  drop: {
    target: 'hsm',
    takes: ['operation', 'nth', 'user', 'executes'],
    does: 'the connection is lost in the middle of a change, or of --operation; with --executes after carrying it out',
  },
  'die-after': {
    target: 'hsm',
    takes: ['operation', 'nth', 'user'],
    does: 'a change, or --operation, is carried out and never answered',
  },
  late: {
    target: 'hsm',
    takes: ['operation', 'nth', 'user', 'ms'],
    does: 'a change, or --operation, is carried out --ms after the client has gone',
  },
  'logged-in': { target: 'hsm', takes: ['user'], needs: ['user'], does: 'a session of --user is open elsewhere' },
  'stale-clients': {
    target: 'hsm',
    takes: ['user'],
    needs: ['user'],
    does: 'applications keep the password that --user has now: once it is another, and was used, they lock the user',
  },
  'missing-user': {
    target: 'hsm',
    takes: ['user'],
    needs: ['user'],
    does: '--user is not on the HSM; --off brings it back',
  },
  failures: {
    target: 'hsm',
    takes: ['user', 'count'],
    needs: ['user', 'count'],
    does: '--user has failed to log in --count times; from the lockout limit on it is locked',
  },
  'set-password': {
    target: 'hsm',
    takes: ['user', 'password'],
    needs: ['user', 'password'],
    does: 'the password of --user was changed by hand to --password SECRET; --off restores the last one',
  },
  'sync-refuse': { target: 'hsm', takes: [], does: 'syncUser refuses a user that exists' },
  'wrong-masking-key': { target: 'hsm', takes: [], does: 'masked objects of the family cannot be opened' },
  busy: {
    target: 'hsm',
    takes: ['times'],
    does: 'requests are turned away because the HSM has too much to do, --times requests if given',
  },
  full: { target: 'hsm', takes: [], does: 'no room for another user' },
  quorum: { target: 'hsm', takes: ['count'], does: 'user management needs --count approvals, 2 if not given' },
  'tokens-expire': {
    target: 'hsm',
    takes: ['ms'],
    does: 'what officers were asked to approve is void at once, and what they are asked from now on after --ms if given',
  },
  'left-token': {
    target: 'hsm',
    takes: ['user'],
    needs: ['user'],
    does: 'a quorum token of an earlier login of --user is there still',
  },
  'other-key': {
    target: 'hsm',
    takes: ['user'],
    needs: ['user'],
    does: 'the signatures of --user are refused: another public key is registered',
  },
  degraded: { target: 'hsm', takes: ['state'], does: 'AWS reports the HSM as DEGRADED, or as --state' },
  replaced: {
    target: 'hsm',
    takes: ['aws-too', 'users'],
    does: 'another HSM answers under the address; AWS reports the old one unless --aws-too; --users original: as from an old backup',
  },
  added: {
    target: 'cluster',
    place: 'needed',
    takes: ['users'],
    does: 'the cluster gains an HSM, with the users of a sibling or, with --users original, of the first backup',
  },
  'cluster-state': {
    target: 'cluster',
    place: 'needed',
    takes: ['state'],
    needs: ['state'],
    does: 'AWS reports the cluster in --state',
  },
  'limited-write': {
    target: 'cluster',
    place: 'needed',
    takes: [],
    does: 'a migration is in progress: its HSMs refuse to change users, AWS reports MODIFY_IN_PROGRESS',
  },
  partial: {
    target: 'cluster',
    place: 'needed',
    takes: ['operation', 'count', 'nth'],
    needs: ['operation', 'count'],
    does: 'the operation fails on --count HSMs of the cluster, the first ones; only their --nth call if given',
  },
  'backed-up': {
    target: 'cluster',
    place: 'needed',
    takes: ['copy-to', 'ms'],
    does: 'AWS makes a backup of the cluster, dated --ms from now, and copies it to the Region --copy-to; --off deletes what was made so',
  },
  joining: {
    target: 'cluster',
    place: 'needed',
    takes: [],
    does: 'an HSM is being added with the users of now; --off completes it, without what changed meanwhile',
  },
  throttle: { target: 'aws', takes: ['times'], does: 'calls are throttled, --times calls if given' },
  'aws-error': { target: 'aws', takes: ['times'], does: 'calls fail with an internal error' },
  'aws-html': {
    target: 'aws',
    takes: ['times'],
    does: 'calls are answered with status 500 and a page of HTML',
  },
  'aws-truncated': { target: 'aws', takes: ['times'], does: 'answers end in the middle' },
  'aws-reset': { target: 'aws', takes: ['times'], does: 'connections are reset' },
  'aws-delay': { target: 'aws', takes: ['ms'], needs: ['ms'], does: 'calls take --ms longer' },
  'expired-credentials': { target: 'aws', takes: ['times'], does: 'the credentials have expired' },
  'region-denied': { target: 'aws', place: 'needed', takes: [], does: 'a policy denies the Region' },
  'region-not-enabled': {
    target: 'aws',
    place: 'needed',
    takes: [],
    does: 'the Region does not know the credentials',
  },
  'action-denied': {
    target: 'aws',
    takes: ['action'],
    needs: ['action'],
    does: 'a policy denies --action, e.g. DescribeBackups',
  },
  'aws-clock': {
    target: 'aws',
    place: 'none',
    takes: ['ms'],
    needs: ['ms'],
    does: 'the clock of AWS is --ms ahead; what is signed more than five minutes off is refused',
  },
} as const satisfies Record<string, FaultKind>

export type FaultName = keyof typeof FAULTS

export const isFaultName = (text: string): text is FaultName => Object.hasOwn(FAULTS, text)

/** One use of the fault command. */
export interface FaultRequest extends FaultPlaces {
  readonly kind: FaultName
  readonly off: boolean
  readonly options: FaultOptions
}

/** What it did: the HSMs concerned, by the ID they answer with now. */
export interface FaultReport {
  readonly kind: FaultName
  readonly off: boolean
  readonly hsms: readonly string[]
}
