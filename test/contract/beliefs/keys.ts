import { isSuccess } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { type Belief, Skipped } from '../belief.js'
import { dataOf, flagsOf } from '../cli.js'
import type { ClusterLab } from '../cluster-lab.js'

interface Page {
  readonly matched_keys: readonly { 'key-reference': string; 'key-info'?: object }[]
  readonly next_token?: string
}

/** Every user sees all public keys, and those aren't the suite's. */
const LIST = 'key list --filter attr.class=secret-key'

/** These are about `key list`. */
export const KEY_BELIEFS: readonly Belief<ClusterLab>[] = [
  {
    name: "`key list --verbose` shows a shared user the key's owner and shares",
    switch: 'sharedUserSeesUsers',
    holds: async (lab) => {
      const user = await lab.createUser()
      const { owner, cli, labels } = await lab.createOwner(1)
      dataOf(await cli.run(`key share --filter attr.label=${labels[0]} ${flagsOf(user)}`))
      const page = dataOf<Page>(await (await lab.openAs(user)).run(`${LIST} --verbose`))
      const info = JSON.stringify(page.matched_keys[0]?.['key-info'] ?? {})
      return [owner, user].every(({ name }) => info.includes(`"${name}"`))
    },
  },
  {
    name: 'The `next_token` of `key list` is an offset, in a stable order',
    holds: async (lab) => {
      const { cli } = await lab.createOwner(3)
      const first = dataOf<Page>(await cli.run(`${LIST} --max-items 2`))
      if (first.next_token !== '2') return false
      const second = dataOf<Page>(await cli.run(`${LIST} --max-items 2 --starting-token 1`))
      const keys = [...first.matched_keys, ...second.matched_keys].map(
        (key) => key['key-reference'],
      )
      return keys[1] === keys[2] && new Set(keys).size === 3
    },
  },
  {
    name: 'With one HSM, `key list` works only without the key availability check',
    holds: async (lab) => {
      const cluster = lab.clusters.find(({ hsms }) => hsms.length === 1)
      if (cluster === undefined) throw new Skipped('it needs a cluster or a clone with one HSM')
      const { owner, cli } = await lab.createOwner(1, cluster)
      const checking = await lab.openAs(owner, cluster.clusterId, { config: { checksKeys: true } })
      const list = `${LIST} --verbose --cluster-id ${cluster.clusterId}`
      return isSuccess(await cli.run(list)) && !isSuccess(await checking.run(list))
    },
  },
]
