/**
 * Which flags stand together in `--help` and in the manual pages, in the order in which an operator thinks of them: what
 * cannot be left out is first in its group. A flag that is in none stands under `MORE`.
 */
export const FLAG_GROUPS: Readonly<Record<string, readonly string[]>> = {
  WHAT: [
    ...['plan', 'rotation', 'source', 'destination', 'user', 'cluster', 'stage', 'from'],
    ...['to-current', 'since', 'due', 'out', 'to', 'base', 'file', 'leave-out', 'create-missing'],
    ...['accept-unproven-clone', 'skip-inactive', 'hsm-ca-cert', 'force', 'print-policy'],
  ],
  WHO: ['officer', 'officer-password', 'as', 'key', 'key-passphrase'],
  SECRETS: [
    ...['new-password', 'password', 'current-password', 'store', 'store-passphrase', 'store-recipient'],
    'store-identity',
  ],
  HOW: ['dry-run', 'yes', 'spread', 'lock'],
  WHEN: ['wait-for-drain', 'pause-before', 'bake'],
  'COMMANDS OF YOURS': ['before-change', 'after-change'],
  'WHO IS TOLD': ['notify', 'notify-secret'],
  'WHEN IT FAILS': [
    ...['allow-unreachable', 'retry-officer', 'overwrite-other'],
    ...['accept-new-serials', 'accept-no-way-back', 'lockout-limit'],
  ],
  'FOR THE RECORD': ['reason', 'ticket'],
  'SIGNATURES OF OTHERS': [
    ...['approver', 'approver-key', 'officer-mfa', 'user-mfa', 'wait-for-approval', 'allow-self-approval'],
  ],
  AWS: ['region', 'profile', 'role-arn', 'accounts', 'endpoint-url'],
  UTILITY: ['utility', 'silence-timeout'],
  OUTPUT: ['json', 'events', 'format', 'watch'],
}

/** Title of what is in no group. */
const MORE = 'MORE'

/**
 * The names of a command's flags by group; groups without any are left out.
 * @param names in any order
 */
export const inGroups = (names: readonly string[]): readonly (readonly [title: string, names: readonly string[]])[] => {
  const known = new Set(Object.values(FLAG_GROUPS).flat())
  const groups = { ...FLAG_GROUPS, [MORE]: names.filter((name) => !known.has(name)) }
  return Object.entries(groups)
    .map(([title, members]) => [title, members.filter((name) => names.includes(name))] as const)
    .filter(([, members]) => members.length > 0)
}
