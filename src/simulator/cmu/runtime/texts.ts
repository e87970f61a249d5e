import type { Switches } from '../../core/switches.js'

// `server` is an ID with a label, for example `0(10.0.2.9)`. The reasons that an HSM gives are in
// `hsm/status.ts`.

/**
 * Texts of CMU that have a source: the AWS CloudHSM User Guide (`cloudhsm_mgmt_util-*`) or public
 * transcripts.
 */
export const CMU_TEXTS = {
  banner:
    'Connecting to the server(s), it may take time\ndepending on the server(s) load, please wait...\n\n',
  ignoringE2e: 'Ignoring E2E enable flag in the configuration file\n',
  e2eEnabled: (server: string): string => `E2E enabled on server ${server}\n`,
  oneServerFailed: 'Connection to one of servers failed, exiting...\n',
  disconnecting: '\ndisconnecting from servers, please wait...\n',
  continueQuestion: '\nDo you want to continue(y/n)?',
  invalidAnswer: "Invalid option, please type 'y' or 'n'\n",
  retryIgnoreAbort: '\nRetry/Ignore/Abort?(R/I/A):',
  retryRollBackIgnore: '\nRetry/rollBack/Ignore?(R/B/I):',
  enterPassword: 'Enter password:',
  enterNewPassword: 'Enter new password: ',
  reenterNewPassword: 'Re-enter new password: ',
  enterFilename: 'Enter filename: ',
  /**
   * The instructions for signing the file of `-2fa`.
   * Source: AWS CloudHSM User Guide, `create-2fa`.
   */
  authenticationData: (path: string): string => `Authentication data written to: "${path}"
Generate Base64-encoded signatures for SHA256 digests in the authentication datafile.
To generate the signatures, use the RSA private key, which is the second factor of
authentication for this user. Paste the signatures and the corresponding public key
into the authentication data file and provide the file path below.
Leave this field blank to use the path initially provided.
`,
  limitedMode: (server: string, ownerCertificate: string): string => `${ownerCertificate},
partition owner certificate not exist at given path
Server ${server} is in unencrypted mode now...
running in limited commands mode
Error: partition owner certificate doesn't exist at given path.
Failed to create client ssl ctx
E2E Session failed: E2E setup failed
Enabling E2E failed
`,
} as const

/** Returns the warning before a change. The trailing spaces are in the real output. */
export function formatCaution({ cautionBlankLine, cautionWording }: Switches): string {
  return [
    ...(cautionBlankLine ? [''] : []),
    '*************************CAUTION********************************',
    'This is a CRITICAL operation, should be done on all nodes in the',
    cautionWording === 'aws'
      ? 'cluster. AWS does NOT synchronize these changes automatically with the '
      : 'cluster. Cav server does NOT synchronize these changes with the ',
    'nodes on which this operation is not executed or failed, please ',
    'ensure this operation is executed on all nodes in the cluster. ',
    '****************************************************************\n',
  ].join('\n')
}

/** Returns the prompt of a server or, without an ID, of global mode. */
export function formatCmuPrompt({ promptStyle }: Switches, serverId: number | undefined): string {
  const name =
    serverId === undefined
      ? 'aws-cloudhsm'
      : `server${promptStyle === 'compact' ? '' : ' '}${serverId}`
  return name + { compact: '>', spaced: '> ', wide: ' >' }[promptStyle]
}

/** Texts without a source. If you have output of the real utility, correct them here. */
export const ASSUMED_CMU_TEXTS = {
  usage: (syntax: string): string => `Usage: ${syntax}\n`,
  configMissing: (path: string): string => `Failed to open the configuration file ${path}\n`,
  configMalformed: (path: string, reason: string): string =>
    `Failed to parse the configuration file ${path}: ${reason}\n`,
  unsupportedHsmType: 'Connection reset by peer',
  unknownCommand: (word: string): string =>
    `${word}: command not found, type 'help' for the list of commands\n`,
  ambiguousCommand: (word: string, names: readonly string[]): string =>
    `${word}: ambiguous command, could be ${names.join(', ')}\n`,
  notSimulated: (name: string): string =>
    `${name}: this command is not available in the simulator\n`,
  wrongMode: (name: string, mode: string): string =>
    `${name}: command is available only in ${mode} mode\n`,
  unknownServer: (id: string): string => `Invalid server number ${id}\n`,
  failedOnServer: (command: string, server: string): string =>
    `${command} failed on server ${server}\n`,
  unreadable: (path: string, reason: string): string => `Failed to read ${path}: ${reason}\n`,
  passwordsDiffer: 'Passwords do not match\n',
  connectionLost: (server: string): string => `Connection to server ${server} is lost`,
  infoFailed: (server: string, reason: string): string =>
    `getHSMInfo failed on server ${server}: ${reason}\n`,
  syncFailed: 'syncUser failed\n',
  invalidUserId: 'Invalid user ID\n',
  notLoggedIn: 'Not logged in',
  rolledBack: (server: string): string => `rolled back on server ${server}\n`,
  rollBackFailed: (server: string, reason: string): string =>
    `roll back failed on server ${server}: ${reason}\n`,
} as const
