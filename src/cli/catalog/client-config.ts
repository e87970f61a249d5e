import { showCluster } from '../../clusters/cluster.js'
import type {
  ClientConfigNotice,
  ClientConfigProblem,
  InactiveHsm,
} from '../../common/problems/client-config.js'
import { counted, cutShort } from '../../common/text.js'
import { EXIT } from '../exit-codes.js'
import { explainState } from './cluster-states.js'
import { LIST_AS_COLD } from './command-words.js'
import { formatFault } from './file-faults.js'
import { type Notices, type Rows, refused, usage, warning } from './row.js'

export const CLIENT_CONFIG_ROWS: Rows<ClientConfigProblem> = {
  CONFIG_UNREADABLE: usage("A client config can't be read", ({ path, fault }) => [
    `the client config ${path} ${formatFault(fault)}`,
    'Check its path, permissions and encoding.',
  ]),
  CONFIG_MALFORMED: usage("A client config isn't valid", ({ path, isUpdate, fault }) => [
    `${path}${isUpdate ? ', if updated,' : ''} isn't a valid client config`,
    `It ${fault}.`,
    'Correct the file, or move it away and generate a new one.',
  ]),
  CONFIG_DISABLES_SERVER: refused(
    "CMU's file for `--out` has a disabled server",
    ({ addresses }) => [
      `the file has "enable": "no" for ${cutShort(addresses)}`,
      "AWS doesn't document how CMU numbers the servers of such a file.",
      `Enable or remove ${addresses.length === 1 ? 'this server' : 'these servers'}. An update lists every HSM of the family.`,
    ],
  ),
  CONFIG_OF_OTHER_UTILITY: refused(
    'A client config has the format of the other utility',
    {
      out: ({ found, needed }) => [
        `the file is a client config of ${found}, not of ${needed}`,
        { text: 'Write another file', flags: { out: `merged-${needed}.cfg` } },
      ],
      installed: ({ path, found, needed, variable }) => [
        `${path} is a client config of ${found}, not of ${needed}`,
        `Set ${variable} to the client config of ${needed}.`,
      ],
    },
    { installed: EXIT.usage },
  ),
  CLUSTER_NOT_ACTIVE: refused("A cluster isn't ACTIVE, or has no HSM that is", {
    config: ({ cluster, state }) => [
      `${showCluster(cluster)} ${state === 'ACTIVE' ? 'has no ACTIVE HSM' : `is ${state}`}`,
      state !== 'ACTIVE' && explainState(state),
      {
        text: 'See its HSMs',
        command: `lockstep clusters list --region ${cluster.region} --verbose`,
      },
      state === 'ACTIVE' && LIST_AS_COLD,
    ],
  }),
  HSM_NOT_ACTIVE: refused("An HSM isn't ACTIVE", {
    config: ({ hsms }) => [
      `${counted(hsms.length, 'HSM')} can't be listed in the client config`,
      ...hsms.map(formatInactive),
      {
        text: 'Wait for AWS, or accept that changes made with the file may miss an HSM',
        flags: { 'skip-inactive': true },
      },
    ],
  }),
}

export const CLIENT_CONFIG_NOTICES: Notices<ClientConfigNotice> = {
  CONFIG_LACKS_CLONE: ({ cluster }) =>
    warning(`${showCluster(cluster)} is also a clone, and isn't included.`),
  CONFIG_LACKS_HSM: ({ hsm }) => warning(`${formatInactive(hsm)} It isn't included.`),
  CONFIG_HAS_OTHER_CLUSTER: ({ clusterId, address }) => {
    const cluster = clusterId ?? `a cluster at ${address}`
    return warning(`The file also lists ${cluster}, which wasn't checked or changed.`)
  },
  CONFIG_HAS_OTHER_SERVER: ({ address }) =>
    warning(
      `The file also lists ${address}, which isn't in these clusters. In global mode, CMU changes users there too.`,
    ),
  CONFIG_CHANGES_ADDRESS: ({ from, to }) =>
    warning(
      `This host reaches an HSM at ${to}, but not at ${from}. Every host that uses the new file needs that route.`,
    ),
  CONFIG_LACKS_FAMILY: ({ address, caFile }) => {
    const settings = address === null ? "AWS's defaults" : `the settings of ${address}`
    return warning(
      `Found none of these clusters in the client config, so they get ${settings}. Check their CA file, ${caFile}, and their key for mutual TLS.`,
    )
  },
  CONFIG_DISABLES_HSM: ({ address }) =>
    warning(`${address} has "enable": false, so changes made with this file may miss that HSM.`),
}

const formatInactive = ({ hsmId, state, ...cluster }: InactiveHsm): string =>
  `${hsmId} (${showCluster(cluster)}) ${state === 'ACTIVE' ? 'has no address yet' : `is ${state}`}.`
