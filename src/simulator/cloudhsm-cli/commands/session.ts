import { hash } from 'node:crypto'
import type { HsmHello } from '../../hsm/protocol.js'
import { CommandFailedError, fatalError } from '../runtime/errors.js'
import type { CliCommand } from '../runtime/program.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS } from '../runtime/texts.js'
import { askMfaSignatures } from '../runtime/token-files.js'
import { CLUSTER_ID, PASSWORD, ROLE, TOKEN, USERNAME, userOf, userResponse } from './options.js'

/** Logs in to every HSM of one cluster. */
export const loginCommand: CliCommand = {
  name: 'login',
  about: 'Login to your cluster',
  options: [CLUSTER_ID, USERNAME, ROLE, PASSWORD],
  run: async (program, values) => {
    const cluster = await program.connect(values['cluster-id'])
    const { name, role } = userOf(values)
    const { password = await program.prompts.askPassword(), token } = values
    const signatures =
      token === undefined ? undefined : await askMfaSignatures(program, cluster, token)
    await cluster.logIn({ role, username: name, password, signatures })
    return userResponse(values)
  },
}

/** Logs in with MFA. Assumed: the file to sign has one digest for each HSM. */
export const mfaLoginCommand: CliCommand = {
  ...loginCommand,
  name: 'login mfa-token-sign',
  about: 'Login with token-sign mfa',
  options: [...loginCommand.options, TOKEN],
}

/** Logs out of one cluster, which deletes that login's tokens. */
export const logoutCommand: CliCommand = {
  name: 'logout',
  about: 'Logout of your cluster',
  options: [CLUSTER_ID],
  run: async (program, values) => {
    const cluster = await program.connect(values['cluster-id'])
    if (!cluster.user) throw new CommandFailedError(ASSUMED_CLI_TEXTS.notLoggedIn)
    await cluster.send({ op: 'logout' })
    cluster.user = null
    return CLI_TEXTS.logoutSuccessful
  },
}

/** Ends interactive mode. */
export const quitCliCommand: CliCommand = {
  name: 'quit',
  about: 'Quit',
  options: [],
  run: async (program) => {
    program.hasQuit = true
  },
}

/** Lists the connected HSMs, without their IDs. */
export const hsmInfoCommand: CliCommand = {
  name: 'cluster hsm-info',
  about: 'Describe the hardware of the HSMs in the cluster',
  options: [CLUSTER_ID],
  run: async (program, values) => {
    const cluster = await program.connectToRead(values['cluster-id'])
    // `e2e` does nothing on an HSM, but takes as long as any other request.
    if (program.settings.cliHsmInfoAsksHsms) await cluster.send({ op: 'e2e' })
    const { hellos } = cluster
    if (hellos.length === 0) throw fatalError(CLI_TEXTS.disconnected)
    const isShared = program.settings.cliSerialNumbers === 'equal'
    program.hsmInfoAnswers += 1
    const haveJoined = program.hsmInfoAnswers > program.settings.cliAnswersBeforeJoin
    const shown = haveJoined ? hellos : hellos.slice(0, 1)
    return { hsms: shown.map((hello) => describeHsm(hello, isShared ? 'shared' : hello.hsmId)) }
  },
}

/**
 * Returns one entry of `cluster hsm-info`. The fields, the model of hsm1.medium and the FIPS states
 * are AWS's. The rest is assumed.
 */
function describeHsm({ hsmType, mode }: HsmHello, card: string): object {
  const isHsm2 = hsmType === 'hsm2m.medium'
  return {
    vendor: 'Marvell Semiconductors, Inc.',
    model: isHsm2 ? 'LiquidSecurity 2' : 'NITROX-III CNN35XX-NFBE',
    'serial-number': `SIM-${hash('sha256', card).slice(0, 12).toUpperCase()}`,
    'hardware-version-major': '5',
    'hardware-version-minor': isHsm2 ? '0' : '3',
    'firmware-version-major': isHsm2 ? '10' : '2',
    'firmware-version-minor': isHsm2 ? '2' : '6',
    'firmware-build-number': isHsm2 ? '26' : '16',
    'firmware-id': isHsm2 ? 'SIMULATED-10.2-26' : 'CNN35XX-NFBE-FW-2.06-16',
    'fips-state':
      mode === 'NON_FIPS'
        ? '0 [non-FIPS mode with single factor authentication]'
        : '2 [FIPS mode with single factor authentication]',
  }
}
