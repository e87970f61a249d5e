import { signDigest } from '../../../src/approvals/signature.js'
import { isSuccess } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { failureText } from '../../../src/hsm/cloudhsm-cli/json-answer.js'
import { changeResult } from '../../../src/hsm/cloudhsm-cli/results.js'
import { readMfaToken, signedMfaToken } from '../../../src/hsm/cloudhsm-cli/tokens.js'
import { keysOf } from '../../helpers/rsa-keys.js'
import { type Belief, Skipped } from '../belief.js'
import { type Cli, dataOf, flagsOf, type User } from '../cli.js'
import { type ClusterLab, withOtherPassword } from '../cluster-lab.js'

/** Logs in with a wrong password, several times. */
export const failLogins = async (cli: Cli, user: User, count: number, clusterId?: string) => {
  for (let tried = 0; tried < count; tried += 1) {
    if (await cli.accepts(withOtherPassword(user), clusterId))
      throw new Error('a wrong password was accepted')
  }
}

const changeWhileLoggedIn = async (lab: ClusterLab) => {
  const user = await lab.createUser()
  await lab.openAs(user)
  const answer = await (await lab.admin()).runFor('user change-password', withOtherPassword(user))
  return { user, answer }
}

const registerMfa = async (admin: Cli, user: User): Promise<void> => {
  const { key, publicKey } = keysOf('contract')
  const sign = () => {
    const { file, digests } = readMfaToken(admin.folder.read('mfa'))
    const signatures = digests.map(({ digest }) => signDigest(key, digest))
    return admin.folder.write('mfa', signedMfaToken(file, signatures))
  }
  const answer = await admin.run(`user change-mfa token-sign --token mfa ${flagsOf(user)}`, {
    password: user.password,
    confirmation: user.password,
    tokenFile: sign,
    publicKey: () => admin.folder.write('mfa.pem', publicKey),
  })
  dataOf(answer)
  if (!(await admin.find(user))?.mfa.length) throw new Error("MFA wasn't registered")
}

/** These are about passwords and logins in one cluster. */
export const USER_BELIEFS: readonly Belief<ClusterLab>[] = [
  {
    name: 'An admin can set the same password twice, and the old one again',
    holds: async (lab) => {
      const old = await lab.createUser()
      const changed = await lab.changePassword(old)
      const [admin, cli] = [await lab.admin(), await lab.open()]
      for (const user of [changed, old]) {
        const answer = await admin.runFor('user change-password', user)
        if (!isSuccess(answer) || !(await cli.accepts(user))) return false
      }
      return !(await cli.accepts(changed))
    },
  },
  {
    name: 'The message for a wrong password names the authentication or the password',
    switch: 'errorTexts',
    holds: async (lab) => {
      const user = withOtherPassword(await lab.createUser())
      const answer = await (await lab.open()).runFor('login', user)
      return !isSuccess(answer) && /authenticat|credential|password/i.test(failureText(answer))
    },
  },
  {
    name: "A logged-in user's password can't be changed by another",
    holds: async (lab) => {
      const { user, answer } = await changeWhileLoggedIn(lab)
      return !isSuccess(answer) && (await lab.open()).accepts(user)
    },
  },
  {
    name: 'The refusal for a logged-in user has words that lockstep knows',
    switch: 'errorTexts',
    holds: async (lab) => {
      const { user, answer } = await changeWhileLoggedIn(lab)
      const result = changeResult(answer, user)
      return result.kind === 'refused' && result.reason === 'user-logged-in'
    },
  },
  {
    name: "Four wrong passwords don't lock a user, and a login resets their count",
    switch: 'loginResetsFailures',
    holds: async (lab) => {
      const [user, cli] = [await lab.createUser(), await lab.open()]
      // The HSMs may share the failures among them.
      for (let round = 0; round < 2 * lab.cluster.hsms.length; round += 1) {
        await failLogins(cli, user, 4)
        if (!(await cli.accepts(user))) return false
      }
      return true
    },
  },
  {
    name: 'Six wrong passwords for each HSM lock a user, and a password change unlocks it',
    holds: async (lab) => {
      const [user, cli] = [await lab.createUser(), await lab.open()]
      await failLogins(cli, user, 6 * lab.cluster.hsms.length)
      if ((await cli.readLocked(user)) === 'false') return false
      return cli.accepts(await lab.changePassword(user))
    },
  },
  {
    name: 'A wrong password counts on every HSM',
    switch: 'cliWrongPasswordCounts',
    holds: async (lab) => {
      if (lab.cluster.hsms.length < 2) throw new Skipped('it needs a cluster with two HSMs')
      const [user, cli] = [await lab.createUser(), await lab.open()]
      await failLogins(cli, user, 6)
      return (await cli.readLocked(user)) === 'true'
    },
  },
  {
    name: 'A password change drops MFA',
    switch: 'changeDropsRegistrations',
    holds: async (lab) => {
      const [user, admin] = [await lab.createUser('admin'), await lab.admin()]
      await registerMfa(admin, user)
      await lab.changePassword(user)
      return (await admin.find(user))?.mfa.length === 0
    },
  },
]
