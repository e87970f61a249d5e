import { CMU_PORT } from '../../client-config/cmu.js'
import type { ConnectionFault, FailedConnection, NetworkFacts } from '../../common/problems/host.js'
import { CONNECT_MS } from '../../host/connection.js'

const FAULTS: Readonly<Record<ConnectionFault, string>> = {
  refused: 'refuses connections',
  'timed-out': `doesn't answer within ${CONNECT_MS / 1000} s`,
  'no-route': 'has no route from this host',
  failed: "can't be reached",
}

/** For example `10.0.1.10 refuses connections`. */
export const formatConnections = (failures: readonly FailedConnection[]): string =>
  failures.map(({ address, fault }) => `${address} ${FAULTS[fault]}`).join(', and ')

/** Names the likely causes, if this host can't connect to the HSMs of a cluster. */
export const explainNetwork = ({ port, securityGroup, failures }: NetworkFacts): string => {
  const group = securityGroup ?? "the cluster's security group"
  const needs = `From another Region or VPC, this host needs peering or a transit gateway, routes both ways, and a rule in ${group} for TCP ${port} from its CIDR. See docs/production.md and deploy/hsm-access.yaml.`
  // A security group drops packets, and so does a VPC without a route.
  if (failures.some(({ fault }) => fault !== 'refused')) return needs
  return `A refusal comes from an HSM that is down, a firewall, or another host with that address. ${needs}`
}

/** The client config with which an operator confirms where a shared address leads. */
export const CONFIRMED_CONFIG = 'client.cfg'

/** These words come before the `config generate` that writes that file. */
export const explainConfirming = ({ port }: NetworkFacts, clusterId: string): string => {
  const variable = port === CMU_PORT ? 'LOCKSTEP_CMU_CONFIG' : 'LOCKSTEP_CLOUDHSM_CLI_CONFIG'
  return `Check this host's routes. If they lead to ${clusterId}, copy the client config to ${CONFIRMED_CONFIG}, set ${variable} to that file, and run`
}
