/**
 * Texts of CloudHSM CLI that have a source: the AWS CloudHSM User Guide (`cloudhsm_cli-*`,
 * `troubleshoot-sdk5-*`) or published output of hsm2m.medium.
 */
export const CLI_TEXTS = {
  prompt: 'aws-cloudhsm > ',
  /** The prompt after a login, which is used only if the config has several clusters. */
  loggedInPrompt: (logins: string): string => `${logins} > `,
  enterPassword: 'Enter password:',
  confirmPassword: 'Confirm password:',
  signedTokenFile: 'Enter signed token file path (press enter if same as the unsigned token file):',
  tokensDeleted: 'Deletion of quorum token(s) successful',
  quorumFailed: 'Quorum Failed',
  badApproval: 'Invalid username-signature pair for quorum authorization',
  logoutSuccessful: 'Logout successful',
  userReplicated: 'Successfully replicated user',
  keyShared: 'Key shared successfully',
  keyUnshared: 'Key unshared successfully',
  keyDeleted: 'Key deleted successfully',
  keyReplicated: 'Successfully replicated key',
  keyInconsistent: 'The selected key is not synchronized throughout the cluster',
  keyReplicateFailed: (failures: number, connections: number): string =>
    `Key replicate failed on ${failures} of ${connections} connections`,
  keyNotAvailable:
    'Cannot perform the requested key operation as the key must be available on at least 2 HSMs',
  noSuchUser: 'Specified user does not exist',
  userExists: 'User already exists',
  userInconsistent: 'Specified user is inconsistent across the cluster',
  quorumRequired: 'Quorum approval is required for this operation',
  replicateFailed: (failures: number, connections: number): string =>
    `User replicate failed on ${failures} of ${connections} connections`,
  severalClusters: 'multiple clusters provided in configuration file. Please specify `cluster-id`',
  hostnameInvalid: 'Config key hostname has invalid value',
  cannotConnect: 'Failed to initialize hsm1 context',
  disconnected: 'HSM is disconnected',
  busy: 'Received error response code from Server. Response Code: 187',
  fileMissing: (key: string): string =>
    `Could not read configuration-referenced file ${key} at location : No such file or directory`,
} as const

/** Texts without a source. If you have output of the real program, correct them here. */
export const ASSUMED_CLI_TEXTS = {
  version: (version: string): string => `cloudhsm-cli ${version}\n`,
  continuation: '> ',
  passwordsDiffer: 'Passwords do not match',
  noTerminal: 'No terminal to ask for a password',
  inputEnded: 'Input ended while a password was asked',
  loginFailed: 'Authentication failed',
  mfaMissing: 'A signed token is required to log in',
  tokenExists: 'A token is active for this service',
  noCursor: 'The terminal did not report its cursor position',
  tokensFull: 'No room for another token',
  tokenUnwritable: (path: string): string => `Could not write token file at location ${path}`,
  tokenUnreadable: (path: string): string => `Could not read token file at location ${path}`,
  alreadyLoggedIn: 'A user is already logged in',
  notLoggedIn: 'No user is logged in',
  adminNeeded: 'An Admin must be logged in to perform this operation',
  loginNeeded: 'A user must be logged in to perform this operation',
  wrongRoleVariable: (name: string): string => `${name} must be admin or crypto-user`,
  wrongPinVariable: (name: string): string => `${name} must be <username>:<password>`,
  invalidUsername: (character: string): string => `Invalid character '${character}'`,
  usernameLength: 'Username must have 1 to 31 characters',
  passwordLength: 'Password must have 8 to 32 characters',
  passwordColon: "Password must not contain ':'",
  full: 'No room for another user',
  limitedWrite: 'User management is not available while the cluster is in limited-write mode',
  /** The error for a partial failure, worded by analogy with the replicate commands. */
  changeFailed: (command: string, failures: number, connections: number): string =>
    `${command} failed on ${failures} of ${connections} connections`,
  configMissing: (path: string): string => `Could not read configuration file at location ${path}`,
  configMalformed: (reason: string): string => `Could not parse configuration file: ${reason}`,
  unknownCluster: (id: string): string => `Cluster ${id} is not in the configuration file`,
  sameCluster: 'Source and destination cluster are the same',
  multiClusterTooOld: 'Only one cluster is supported',
  invalidFilter: (condition: string): string => `Invalid filter '${condition}'`,
  notANumber: (text: string): string => `'${text}' is not a number`,
  noSuchKey: 'No key matches the filter',
  /** The error for an ambiguous filter. Its last three words have a source. */
  severalKeys: (count: number): string =>
    `${count} keys match the filter. Refine selection criteria`,
  notSimulated: 'This command is not available in the simulator',
} as const

/** The address in the config that AWS's package installs. */
export const UNCONFIGURED_HOSTNAME = '%%HSM_IP_ADDRESS%%'
