/** Why an HSM refused a request: a code, and a text for a utility that has no words of its own. */
export interface HsmStatus {
  readonly code: number
  readonly text: string
}

/** The reply to a request that an HSM didn't carry out. */
export type HsmRefusal = { readonly ok: false; readonly status: HsmStatus }

/** An HSM's reply, which has the fields of `T` if it succeeded. */
export type HsmReply<T = object> = ({ readonly ok: true } & T) | HsmRefusal

/** A success without fields. */
export const OK = { ok: true } as const

/** Returns the reply that refuses a request with this status. */
export function refused(status: HsmStatus): HsmRefusal {
  return { ok: false, status }
}

/**
 * The reasons for which an HSM refuses a request. If you have a transcript of a real HSM, correct
 * the assumed values here.
 */
export const STATUS = {
  unknownUser: {
    code: 0x9d,
    text: "HSM Error: user isn't initialized or user with this name doesn't exist",
  },
  loginFailure: { code: 0xa3, text: 'HSM Error: RET_USER_LOGIN_FAILURE' },
  noSuchUser: { code: 0xce, text: "HSM Error: This user doesn't exist" },
  invalidUserType: { code: 0xdb, text: 'HSM Error: Invalid User Type.' },
  // The code is from AWS's page on throttling.
  busy: {
    code: 0xbb,
    text: 'HSM Error: HSM is already busy generating the keys(or random bytes) for another request.',
  },

  // These codes are assumed.
  loggedInElsewhere: {
    code: 0xd0,
    text: 'HSM Error: Deletion or Changing password of a logged in User is denied',
  },
  quorumRequired: { code: 0xd1, text: 'RET_MXN_AUTH_FAILED' },
  passwordLength: { code: 0xd2, text: 'min pswd len 7 and max pswd len 32' },
  invalidInput: { code: 0xda, text: 'Invalid input data/params' },
  // The text is from Azure's build of CMU. Version 3.4.4 has other words.
  alreadyCreated: { code: 0xd3, text: 'HSM Error: user already created, unable to insert object' },
  // The text was observed on key services.
  tooFewApprovals: { code: 0xe1, text: 'RET_MXN_AUTH_FAILED' },

  // These codes and texts are assumed.
  nameTaken: { code: 0xd4, text: 'HSM Error: user with this name already exists' },
  cannotUnmask: { code: 0xd5, text: 'HSM Error: masked object cannot be opened' },
  notPermitted: { code: 0xd6, text: 'HSM Error: operation is not permitted for this session' },
  sessionBusy: { code: 0xd7, text: 'HSM Error: another user is logged in on this session' },
  full: { code: 0xd8, text: 'HSM Error: no room for another user' },
  refusedByFault: { code: 0xd9, text: 'HSM Error: operation failed' },
  limited: { code: 0xdc, text: 'HSM Error: not available in limited commands mode' },
  attributesDiffer: {
    code: 0xdd,
    text: 'HSM Error: a user with this name and other attributes exists',
  },
  limitedWrite: { code: 0xde, text: 'HSM Error: users cannot be changed during a migration' },
  mfaMissing: { code: 0xdf, text: 'HSM Error: a signed token is needed to log in' },
  otherAdmin: { code: 0xe0, text: 'HSM Error: masked object was extracted by another officer' },
  tokenExists: { code: 0xe2, text: 'HSM Error: a token of this user and service is active' },
  tokensFull: { code: 0xe3, text: 'HSM Error: no room for another token' },
  noToken: { code: 0xe4, text: 'HSM Error: no such token' },
  badApproval: { code: 0xe5, text: 'HSM Error: approval cannot be verified' },
  cryptoUserNeeded: {
    code: 0xe6,
    text: 'A Crypto User must be logged in to perform this operation',
  },
  noSuchKey: { code: 0xe7, text: 'The key does not exist' },
  notOwner: { code: 0xe8, text: 'Only the owner of the key can perform this operation' },
  tooManyShares: { code: 0xe9, text: 'The key is shared with too many users' },
} as const satisfies Record<string, HsmStatus>
