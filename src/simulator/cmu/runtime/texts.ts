import { type HsmStatus, STATUS } from '../../hsm/status.js'

// `server` is an ID with a label, for example `0(10.0.2.9)`.

/**
 * Texts that CMU 3.4.4 has printed, with its typos and trailing spaces. The same goes for the texts
 * that stand in the commands' code. `fixtures/cmu` has recordings of most.
 */
export const CMU_TEXTS = {
  configMissing: (path: string): string => `Cannot access the config file ${path}\n`,
  configMalformed: (path: string): string => `The JSON format of the file ${path} got corrupted.\n`,
  keyMissing: (key: string, path: string): string => `Server "${key}" is missing from ${path}\n`,
  invalidEnable: 'Error server enable value should be yes/no \n',
  noServers: 'No servers enabled in config file\n',

  ignoringE2e: 'Ignoring E2E enable flag in the configuration file\n',
  banner:
    '\nConnecting to the server(s), it may take time\ndepending on the server(s) load, please wait...\n',
  connectionFailed: (label: string, hostname: string, port: number, reason: string): string =>
    `Connetion to server ${label}(${hostname}) on port ${port} failed:${reason}\n`,
  handshakeTimedOut: (hostname: string, serverId: number): string =>
    `server handshake failed for ${hostname}(${serverId}): request or response timed out\nServer Handshake failed\n`,
  oneServerFailed: 'Connection to one of servers failed, exiting...\n',
  e2eEnabled: (server: string): string => `E2E enabled on server ${server}\n`,
  e2eFailed: (server: string): string => `enabled_e2e failed on server ${server}\n`,
  e2eHandshakeFailed: 'SSL handshake error 1\nE2E failed: unable to establish ssl connection\n',
  ownerCertificateMissing: (path: string): string =>
    `${path},\npartition owner certificate not exist at given path\n`,
  e2eSetupFailed: `Error: partition owner certificate doesn't exist at given path.
Failed to create client ssl ctx
E2E Session failed: E2E setup failed
`,
  limitedMode: (server: string): string =>
    `Server ${server} is in unencrypted mode now...\nrunning in limited commands mode\n`,
  disconnecting: 'disconnecting from servers, please wait...\n',

  /** The reply to an unknown command, and to one that only the other mode has. */
  invalidCommand: (word: string): string =>
    `Invalid command "${word}". Use 'help' to see the supported commands.\n`,
  ambiguousCommand: (word: string, names: readonly string[]): string =>
    `Ambiguous command: "${word}"\nCommand could be either of the following\n${names.join('\n')}\n`,
  /** The real program goes on to describe the command. */
  usage: (syntax: string): string => `Command Usage:\n${syntax}\n`,

  enterPassword: 'Enter password: ',
  reenterPassword: 'Re-enter password: ',
  enterNewPassword: 'Enter new password: ',
  reenterNewPassword: 'Re-enter new password: ',
  passwordLength: 'Password length is not in range of min len 7 and max len 32.\n',
  passwordsDiffer: 'Password Mismatch\n',
  caution: [
    '*************************CAUTION********************************',
    'This is a CRITICAL operation, should be done on all nodes in the',
    'cluster. AWS does NOT synchronize these changes automatically with the ',
    'nodes on which this operation is not executed or failed, please ',
    'ensure this operation is executed on all nodes in the cluster.  ',
    '****************************************************************\n',
  ].join('\n'),
  continueQuestion: '\nDo you want to continue(y/n)?',
  invalidAnswer: "Invalid option, please type 'y' or 'n'\n",
  canceled: 'Operation cancelled.\n',
  retryIgnoreAbort: '\nRetry/Ignore/Abort?(R/I/A):',
  retryAbort: '\nRetry/Abort?(R/A):',
  invalidChoice: 'Invalid option\n',

  /** The instructions for signing the file of `-2fa`. */
  authenticationData: (path: string): string => `
Authentication data written to: "${path}"

Generate Base64-encoded signatures for SHA256 digests in the authentication data
file. To generate the signatures, use the RSA private key, which is the second factor of
authentication for this user. Paste the signatures into the authentication data file and
provide the file path below.

Leave this field blank to use the path initially provided.
`,
  enterFilename: 'Enter filename: ',
  signatureMissing: 'loginHSM failed: Invalid signature length: 0. Expected: 256\n.\n\n',
} as const

/** The reason that CMU gives for the first request that finds its connection closed. */
export const READ_FAILED: HsmStatus = { code: 0xfffffff8, text: 'ssl read failed' }
/** The reason that CMU gives for later requests on that connection. */
export const WRITE_FAILED: HsmStatus = { code: 0xfffffff9, text: 'ssl write failed' }

/** The reason for which CMU rejects a type of user in a login. The code is made up. */
export const INVALID_LOGIN_TYPE: HsmStatus = {
  code: -1,
  text: 'invalid user type, supported user types are CO/CU/PO/PRECO/preCO',
}
/** The reason for which CMU rejects a type of user in a change. The code is made up. */
export const INVALID_TYPE: HsmStatus = { code: -1, text: 'invalid user type specified' }

const ALREADY_CREATED = 'HSM Error: This user is already created'

/** CMU's words for a refusal, where they differ from the status's own text. */
const REASONS = new Map<number, string>([
  [
    STATUS.busy.code,
    '\n\tHSM Error: HSM is already busy generating the keys(or random bytes) for another request\n',
  ],
  [STATUS.nameTaken.code, ALREADY_CREATED],
  [STATUS.alreadyCreated.code, ALREADY_CREATED],
  [
    STATUS.notPermitted.code,
    'HSM Error: The current logged in user is not authorized to do this operation',
  ],
])

/**
 * Returns the lines that say why a request has failed.
 * @param prefix what comes before the reason, such as `loginHSM failed: `
 */
export function formatFailure(prefix: string, status: HsmStatus): string {
  const before =
    status === WRITE_FAILED
      ? `failed to send e2e request\nsending request failed: ${status.text}\n`
      : ''
  return `${before}${prefix}${REASONS.get(status.code) ?? status.text}\n`
}

/**
 * Returns the form in which the commands for quorums explain a failure. It has no words for a lost
 * connection.
 */
export function formatErrorMessage(status: HsmStatus): string {
  if (status !== READ_FAILED && status !== WRITE_FAILED)
    return formatFailure('Error message: ', status)
  return `error code ${status.code.toString(16)}
Error message: Error: new error from underlying FW/SW, might need to upgrade to new SW to decode
`
}

/** Texts without a source. If you have output of the real utility, correct them here. */
export const ASSUMED_CMU_TEXTS = {
  notSimulated: (name: string): string =>
    `${name}: this command is not available in the simulator\n`,
  unreadable: (path: string, reason: string): string => `Failed to read ${path}: ${reason}\n`,
} as const
