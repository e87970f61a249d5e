import { isSuccess } from '../../../src/hsm/cloudhsm-cli/commands.js'
import type { CliAnswer } from '../../../src/hsm/cloudhsm-cli/json-answer.js'
import { type Belief, Skipped } from '../belief.js'
import { dataOf } from '../cli.js'
import { type ClusterLab, withOtherPassword } from '../cluster-lab.js'
import { prepareReplication } from './clones.js'

interface ListedToken {
  readonly username: string
  readonly 'token-timeout-seconds': number | { readonly value: number }
}

const GENERATE = 'quorum token-sign generate --service user --token token-1'

/** The token belongs to a throwaway admin, and ends with its login. */
const generateToken = async (lab: ClusterLab) => {
  const admin = await lab.createUser('admin')
  const cli = await lab.openAs(admin)
  const answer = await cli.run(GENERATE)
  if (!isSuccess(answer)) throw new Skipped('the cluster refused a token, which may need a quorum')
  const readTimeout = async () => {
    const { tokens } = dataOf<{ tokens: ListedToken[] }>(await cli.run('quorum token-sign list'))
    const token = tokens.find(({ username }) => username === admin.name)
    if (token === undefined) throw new Error("the token isn't listed")
    return token['token-timeout-seconds']
  }
  return { generated: dataOf<object>(answer), readTimeout }
}

/** Returns a function that says whether a command succeeds under a quorum. */
const requireQuorum = ({ around: { fault } }: ClusterLab) => {
  if (fault === undefined)
    throw new Skipped("it needs a quorum, and the suite doesn't change a cluster's policy")
  return async (command: () => Promise<CliAnswer>) => {
    await fault('quorum')
    return isSuccess(await command().finally(() => fault('quorum', '--off')))
  }
}

/** These are about quorums and their tokens. */
export const QUORUM_BELIEFS: readonly Belief<ClusterLab>[] = [
  {
    name: '`quorum token-sign generate` names its file as `filepath`',
    switch: 'cliTokenPath',
    holds: async (lab) => 'filepath' in (await generateToken(lab)).generated,
  },
  {
    name: '`quorum token-sign list` wraps its numbers in objects',
    switch: 'cliTokenNumbers',
    holds: async (lab) => typeof (await (await generateToken(lab)).readTimeout()) === 'object',
  },
  {
    name: 'A quorum token is valid for ten minutes',
    switch: 'tokenSeconds',
    flips: [300],
    holds: async (lab) => {
      const timeout = await (await generateToken(lab)).readTimeout()
      const seconds = typeof timeout === 'object' ? timeout.value : timeout
      return seconds > 540 && seconds <= 600
    },
  },
  {
    name: "An admin's quorum token keeps other admins from generating one",
    switch: 'tokenLimit',
    holds: async (lab) => {
      const other = await lab.openAs(await lab.createUser('admin'))
      await generateToken(lab)
      return !isSuccess(await other.run(GENERATE))
    },
  },
  {
    name: 'Under a quorum, a user changes its own password without approvals',
    switch: 'quorumGatesOwnPassword',
    holds: async (lab) => {
      const succeeds = requireQuorum(lab)
      const user = await lab.createUser()
      const cli = await lab.openAs(user)
      return succeeds(() => cli.runFor('user change-password', withOtherPassword(user)))
    },
  },
  {
    name: 'A quorum blocks `user replicate`',
    switch: 'quorumGatesReplicate',
    holds: async (lab) => {
      const succeeds = requireQuorum(lab)
      return !(await succeeds((await prepareReplication(lab)).replicate))
    },
  },
]
