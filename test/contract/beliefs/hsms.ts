import { isSuccess } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { failureText, parseAnswer } from '../../../src/hsm/cloudhsm-cli/json-answer.js'
import { responseTimeoutMs } from '../../../src/hsm/open-client.js'
import { type Belief, Skipped } from '../belief.js'
import type { Cli, User } from '../cli.js'
import { type ClusterLab, withOtherPassword } from '../cluster-lab.js'
import { afterJoin, whileBlocked } from '../guided.js'
import { comesTrue } from '../surroundings.js'

const ASK_EVERY_HSM = 'quorum token-sign list-quorum-values'

const openToAll = async (lab: ClusterLab): Promise<Cli> => {
  const cli = await lab.open()
  if ((await cli.serialNumbers()).length === lab.cluster.hsms.length) return cli
  throw new Error("CloudHSM CLI isn't connected to every HSM that AWS lists")
}

const haveCoverage = async (lab: ClusterLab, users: readonly User[], coverage: string) => {
  const cli = await openToAll(lab)
  for (const user of users)
    if ((await cli.find(user))?.['cluster-coverage'] !== coverage) return false
  return true
}

/** Returns the users of the join, once listings have shown that the HSMs differ as intended. */
const differingUsers = async (lab: ClusterLab) => {
  const users = await afterJoin(lab)
  const hasMissed = await haveCoverage(lab, users.witnesses, 'inconsistent')
  if (hasMissed && (await haveCoverage(lab, [users.earlier], 'full'))) return users
  throw new Skipped("the new HSM didn't come to differ from the others")
}

/** These are about a cluster with several HSMs. The first adds one, which the others can use. */
export const HSM_BELIEFS: readonly Belief<ClusterLab>[] = [
  {
    name: 'An HSM that joins has the earlier users, and misses those made meanwhile',
    holds: async (lab) => {
      const { earlier, witnesses } = await afterJoin(lab)
      return (
        (await haveCoverage(lab, [earlier], 'full')) && haveCoverage(lab, witnesses, 'inconsistent')
      )
    },
  },
  {
    name: 'A login fails if one HSM refuses the password',
    switch: 'cliLoginRefusedByOne',
    holds: async (lab) => {
      const { earlier, changed } = await differingUsers(lab)
      // If a login asked one HSM at random, all could fail by chance: 1 in 256 with two HSMs. Each
      // HSM refuses only one of the passwords, so none counts enough failures to lock the user.
      for (let round = 0; round < 4; round += 1) {
        const cli = await openToAll(lab)
        const users = round % 2 === 0 ? [changed, earlier] : [earlier, changed]
        for (const user of users) if (await cli.accepts(user)) return false
      }
      // This shows that the difference was the only obstacle.
      if (await (await openToAll(lab)).accepts(await lab.changePassword(earlier))) return true
      throw new Error('the login also fails with one password on every HSM')
    },
  },
  {
    name: 'A change that only some HSMs refuse shows one refusal, without a count',
    switch: 'cliPartialFailure',
    holds: async (lab) => {
      const [user] = (await differingUsers(lab)).witnesses
      const answer = await (await lab.admin()).runFor(
        'user change-password',
        withOtherPassword(user),
      )
      return !isSuccess(answer) && !/\d+ of \d+/.test(failureText(answer))
    },
  },
  {
    name: '`cluster hsm-info` shows each HSM with a serial number of its own',
    switch: 'cliSerialNumbers',
    holds: async (lab) => {
      const { length } = lab.cluster.hsms
      if (length < 2) throw new Skipped('it needs a cluster with two HSMs')
      return new Set(await (await lab.open()).serialNumbers()).size === length
    },
  },
  {
    name: 'It finds the HSMs that its client config lacks',
    switch: 'cliDiscovery',
    holds: async (lab) => {
      const cli = await lab.open({ config: { hsms: [lab.secondHsm] } })
      return (await cli.serialNumbers()).length === lab.cluster.hsms.length
    },
  },
  {
    name: "It starts without an HSM that it can't reach",
    switch: 'cliUnreachable',
    holds: (lab) => whileBlocked(lab, 'REJECT', async () => (await lab.start()).reachesHsm()),
  },
  {
    name: 'If an HSM is lost, `list-quorum-values` fails, and `cluster hsm-info` omits that HSM',
    switch: 'cliLostInHsmInfo',
    holds: async (lab) => {
      const cli = await openToAll(lab)
      return whileBlocked(lab, 'REJECT', async () => {
        const answer = await cli.run(ASK_EVERY_HSM)
        return (await cli.serialNumbers()).length < lab.cluster.hsms.length && !isSuccess(answer)
      })
    },
  },
  {
    name: 'It gives up a silent HSM within 180 s',
    switch: 'cliTimeoutMs',
    flips: [3_600_000],
    holds: async (lab) => {
      const { driver } = await openToAll(lab)
      const isBack = async () => driver.hasEnded || driver.prompt() !== null
      return whileBlocked(lab, 'DROP', async () => {
        driver.send({ line: ASK_EVERY_HSM })
        const seconds = responseTimeoutMs('cloudhsm-cli') / 1000
        if (!(await comesTrue(lab.around, seconds, isBack))) return false
        if (!isSuccess(parseAnswer(driver.lastOutput()))) return true
        throw new Skipped('the command succeeded, so it may not have asked the silent HSM')
      })
    },
  },
]
