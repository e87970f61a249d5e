import { isSuccess } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { type Belief, Skipped } from '../belief.js'
import { dataOf, flagsOf } from '../cli.js'
import type { ClusterLab } from '../cluster-lab.js'
import { failLogins } from './users.js'

/** Returns a new user, and a function that replicates it to the clone. */
export const prepareReplication = async (lab: ClusterLab) => {
  const cloneId = lab.clone.clusterId
  // The prompt with two logins is unknown, so the operator's admin isn't risked on it.
  const admin = await lab.openAs(await lab.createUser('admin'))
  dataOf(await admin.runFor('login', await lab.createUser('admin', lab.clone), cloneId))
  const user = await lab.createUser()
  const clusters = `--source-cluster-id ${lab.cluster.clusterId} --destination-cluster-id ${cloneId}`
  const replicate = () => admin.run(`user replicate ${flagsOf(user)} ${clusters}`)
  return { admin, user, cloneId, replicate, cli: await lab.open() }
}

/** The clone has the user. `overwrite` returns it with a new password, or null if that isn't there. */
const prepareOverwrite = async (lab: ClusterLab) => {
  const prepared = await prepareReplication(lab)
  const { user, cloneId, replicate, cli } = prepared
  dataOf(await replicate())
  const overwrite = async () => {
    const changed = await lab.changePassword(user)
    await replicate()
    return (await cli.accepts(changed, cloneId)) ? changed : null
  }
  return { ...prepared, overwrite }
}

const NO_OVERWRITE = "`user replicate` doesn't overwrite any password"

/** These are about `user replicate`. */
export const CLONE_BELIEFS: readonly Belief<ClusterLab>[] = [
  {
    name: 'With two logins, the prompt shows both',
    switch: 'cliTwoLoginsPrompt',
    holds: async (lab) => {
      const { admin } = await prepareReplication(lab)
      const prompt = admin.driver.lastOutput().split('\n').at(-1) ?? ''
      return lab.clusters.filter(({ clusterId }) => prompt.includes(clusterId)).length === 2
    },
  },
  {
    name: '`user replicate` creates a missing user with its password',
    holds: async (lab) => {
      const { user, cloneId, replicate, cli } = await prepareReplication(lab)
      return isSuccess(await replicate()) && cli.accepts(user, cloneId)
    },
  },
  {
    name: '`user replicate` overwrites another password',
    switch: 'userReplicateExisting',
    holds: async (lab) => (await (await prepareOverwrite(lab)).overwrite()) !== null,
  },
  {
    name: "`user replicate` doesn't overwrite a logged-in user",
    switch: 'syncUserOntoLoggedIn',
    holds: async (lab) => {
      const { cloneId, overwrite } = await prepareOverwrite(lab)
      const user = await overwrite()
      if (user === null) throw new Skipped(NO_OVERWRITE)
      await lab.openAs(user, cloneId)
      return (await overwrite()) === null
    },
  },
  {
    name: '`user replicate` keeps the count of failed logins',
    switch: 'syncResetsFailures',
    holds: async (lab) => {
      if (lab.clone.hsms.length > 1) throw new Skipped('it needs a clone with one HSM')
      const { user, cloneId, replicate, overwrite, cli } = await prepareOverwrite(lab)
      if ((await overwrite()) === null) throw new Skipped(NO_OVERWRITE)
      await failLogins(cli, user, 3, cloneId)
      await lab.changePassword(user)
      dataOf(await replicate())
      await failLogins(cli, user, 3, cloneId)
      return (await cli.readLocked(user, cloneId)) === 'true'
    },
  },
]
