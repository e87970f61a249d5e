import { isIPv6 } from 'node:net'
import { probeHsm } from '../../src/client-config/addresses.js'
import { CLI_PORT } from '../../src/client-config/cloudhsm-cli.js'
import { Skipped } from './belief.js'
import { type ClusterLab, describeCluster } from './cluster-lab.js'
import { type Blocking, comesTrue, type Request } from './surroundings.js'

/** How long the operator and AWS have for a step. */
const STEP_SECONDS = 20 * 60

/** In a published measurement, a join took 313 s, and missed the users made after 65 s. */
const BACKUP_SECONDS = 120

/** Words a request, with the command to paste. */
export const formatRequest = (
  request: Request,
  { region, clusterId }: ClusterLab['cluster'],
): string => {
  if (request.to === 'await-hsm') return 'Waiting for the new HSM to be ACTIVE.'
  if (request.to === 'add-hsm') {
    const options = `--region ${region} --cluster-id ${clusterId} --availability-zone ${request.zone}`
    return `Add an HSM, in another terminal. It takes about six minutes:\n  aws cloudhsmv2 create-hsm ${options}`
  }
  const { to, hsm, how } = request
  const program = isIPv6(hsm.eniIp) ? 'ip6tables' : 'iptables'
  const target = how === 'REJECT' ? 'REJECT --reject-with tcp-reset' : how
  const rule = `OUTPUT -d ${hsm.eniIp} -p tcp --dport ${CLI_PORT} -j ${target}`
  return to === 'block'
    ? `Cut ${hsm.hsmId} off, in another terminal on this host:\n  sudo ${program} -I ${rule}`
    : `Remove the rule for ${hsm.hsmId}:\n  sudo ${program} -D ${rule}`
}

const guide = async ({ around }: ClusterLab, request: Request, isDone: () => Promise<boolean>) => {
  // The cleanup has to reach every HSM, so Ctrl-C doesn't end a wait for one.
  const isForCleanup = request.to === 'unblock' || request.to === 'await-hsm'
  const waiting = isForCleanup ? { clock: around.clock } : around
  if (!isForCleanup) around.signal.throwIfAborted()
  await around.ask?.(request)
  if (!(await comesTrue(waiting, STEP_SECONDS, isDone)))
    throw new Error(`nothing happened within ${STEP_SECONDS / 60} minutes`)
}

/** Runs `work` while a firewall rule cuts the second HSM off. */
export const whileBlocked = async <T>(
  lab: ClusterLab,
  how: Blocking,
  work: () => Promise<T>,
): Promise<T> => {
  if (lab.around.ask === undefined) throw new Skipped('it needs a firewall rule: add --guided')
  const hsm = lab.secondHsm
  const isOpen = async () => (await probeHsm(hsm, { port: CLI_PORT })).failures.length === 0
  // A simulated HSM that is silent still accepts connections.
  const isUnseen = how === 'DROP' && hsm.eniIp.startsWith('127.')
  const unblock = { to: 'unblock', hsm, how } as const
  const reminder = formatRequest(unblock, lab.cluster)
  lab.reminders.add(reminder)
  await guide(lab, { to: 'block', hsm, how }, async () => isUnseen || !(await isOpen()))
  try {
    return await work()
  } finally {
    await guide(lab, unblock, isOpen)
    lab.reminders.delete(reminder)
  }
}

const joins = new WeakMap<ClusterLab, ReturnType<typeof join>>()

/** Changes users while an HSM joins, so that it misses that. A run adds only one HSM. */
export const afterJoin = (lab: ClusterLab): ReturnType<typeof join> => {
  const joined = joins.get(lab) ?? join(lab)
  joins.set(lab, joined)
  return joined
}

const join = async (lab: ClusterLab) => {
  if (lab.around.ask === undefined) throw new Skipped('it needs two HSMs that differ: add --guided')
  const earlier = await lab.createUser()
  await lab.closeAll()
  const describe = () => describeCluster(lab.around, lab.cluster)
  const isJoining = async () => (await describe()).ignored.length > 0
  const hasJoined = async () => (await describe()).hsms.length > lab.cluster.hsms.length
  lab.reminders.add('If you added an HSM, it costs money until you delete it.')
  try {
    await guide(lab, { to: 'add-hsm', zone: lab.cluster.zone }, isJoining)
    await comesTrue(lab.around, BACKUP_SECONDS, async () => false)
    // No listing shows a password. If the HSM lacks both users, it missed the change between them.
    const before = await lab.createUser()
    const changed = await lab.changePassword(earlier)
    const after = await lab.createUser()
    if (!(await isJoining())) throw new Error('the HSM was no longer joining after the change')
    return { earlier, changed, witnesses: [before, after] as const }
  } finally {
    await lab.closeAll()
    if (await isJoining()) await guide(lab, { to: 'await-hsm' }, hasJoined)
    lab.cluster = await describe()
  }
}
