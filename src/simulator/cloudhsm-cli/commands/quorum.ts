import { KEY_USAGE, SERVICE, type TokenListing } from '../../hsm/protocol.js'
import type { CliCommand, SimulatedCli } from '../runtime/program.js'
import { checkAllSucceeded, checkNotBusy, successesIn } from '../runtime/replies.js'
import { CLI_TEXTS } from '../runtime/texts.js'
import { writeQuorumFile } from '../runtime/token-files.js'
import { CLUSTER_ID, requiredOption, TOKEN } from './options.js'

/** The simulated values of `--service`, with the HSM's number and the name in a token file. */
const SERVICES = {
  user: { number: SERVICE.userManagement, name: 'user-management' },
  quorum: { number: 4, name: 'quorum-management' },
}

/** Shows how many approvals each service needs. The form of the output is assumed. */
export const listQuorumValuesCommand: CliCommand = {
  name: 'quorum token-sign list-quorum-values',
  about: 'List the quorum values set in your cluster',
  options: [CLUSTER_ID],
  run: async (program, values) => {
    const cluster = program.settings.cliQuorumsNeedLogin
      ? await program.connectLoggedIn(values['cluster-id'])
      : await program.connectToRead(values['cluster-id'])
    const replies = await cluster.send<{ value: number }>({
      op: 'quorum',
      service: SERVICE.userManagement,
    })
    checkNotBusy(replies)
    if (program.settings.cliQuorumsNeedEveryHsm)
      checkAllSucceeded(replies, () => CLI_TEXTS.disconnected)
    return { user: successesIn(replies)[0]?.value || 1, quorum: 1 }
  },
}

/** Gets a token from every HSM, and writes the file that approvers sign. */
export const tokenGenerateCommand: CliCommand = {
  name: 'quorum token-sign generate',
  about: 'Generate a token',
  options: [
    CLUSTER_ID,
    requiredOption('service', 'Service the token will be used for', Object.keys(SERVICES)),
    TOKEN,
  ],
  run: async (program, { 'cluster-id': clusterId, service, token: path = '' }) => {
    const cluster = await program.connectLoggedIn(clusterId)
    const { number, name } = SERVICES[service as keyof typeof SERVICES]
    const replies = await cluster.send<{ record: string }>({ op: 'token', service: number })
    const records = successesIn(replies).map(({ record }) => record)
    // A token that only some HSMs have is useless.
    if (records.length > 0 && records.length < replies.length)
      await cluster.send({ op: 'delete-tokens', scope: 'user' })
    checkAllSucceeded(replies, () => CLI_TEXTS.quorumFailed)
    writeQuorumFile(program, path, name, records)
    return { filepath: path }
  },
}

/** Lists each token once, with the lowest numbers of any HSM. */
export const tokenListCommand: CliCommand = {
  name: 'quorum token-sign list',
  about: 'List the token-sign tokens in your cluster',
  options: [CLUSTER_ID],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const replies = await cluster.send<{ tokens: readonly TokenListing[] }>({ op: 'tokens' })
    checkNotBusy(replies)
    const lists = successesIn(replies).map(({ tokens }) => tokens)
    const distinct = new Map(lists.flat().map((token) => [`${token.service} ${token.user}`, token]))
    const tokens = [...distinct.values()].map(({ user, service }) => {
      if (service === KEY_USAGE) return keyToken(user)
      const copies = lists
        .flat()
        .filter((token) => token.user === user && token.service === service)
      return {
        username: user.toLowerCase(),
        service:
          Object.entries(SERVICES).find(([, { number }]) => number === service)?.[0] ?? 'unknown',
        'approvals-required': lowest(
          program,
          copies.map((token) => token.required),
        ),
        'number-of-approvals': lowest(
          program,
          copies.map((token) => token.approvers.length),
        ),
        'token-timeout-seconds': lowest(
          program,
          copies.map((token) => token.secondsLeft),
        ),
        'cluster-coverage': copies.length >= lists.length ? 'full' : 'inconsistent',
      }
    })
    return { tokens }
  },
}

/** Deletes the admin's own tokens, or all. */
export const tokenDeleteCommand: CliCommand = {
  name: 'quorum token-sign delete',
  about: 'Delete one or more Quorum Tokens',
  options: [CLUSTER_ID, requiredOption('scope', 'Which token(s) will be deleted', ['user', 'all'])],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const scope = values['scope'] === 'all' ? 'all' : 'user'
    checkAllSucceeded(
      await cluster.send({ op: 'delete-tokens', scope }),
      () => CLI_TEXTS.quorumFailed,
    )
    return CLI_TEXTS.tokensDeleted
  },
}

/**
 * Returns the listing of a crypto user's token for a key. Source of the fields: AWS CloudHSM User
 * Guide, `cloudhsm_cli-qm-token-list`.
 */
function keyToken(user: string) {
  return {
    username: user.toLowerCase(),
    service: 'key-usage',
    'key-reference': '0x0000000000000001',
    'minimum-token-count': 1,
  }
}

/** Returns the lowest number, in the form that the switch `cliTokenNumbers` selects. */
function lowest({ settings }: SimulatedCli, values: readonly number[]) {
  const value = Math.min(...values)
  return settings.cliTokenNumbers === 'plain' ? value : { value }
}
