import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import type { Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Launcher, projectPath } from '../helpers/lockstep.js'

export type HostName = 'A' | 'B'

/** A network, a name, and home, state and temporary folders of its own. */
export interface Host extends Launcher {
  readonly env: Readonly<Record<string, string>>
}

export type Hosts = Readonly<Record<HostName, Host>> & AsyncDisposable

const BRIDGE = projectPath('test/support/bridge.mjs')
const NAMESPACES = ['--user', '--net', '--uts']

const unshareArgs = (name: string, ...command: string[]) => {
  const script = `hostname ${name} && ip link set lo up && exec "$@"`
  return [
    ...NAMESPACES,
    '--map-root-user',
    'sh',
    '-c',
    `PATH=$PATH:/usr/sbin:/sbin; ${script}`,
    'sh',
    ...command,
  ]
}

const probe = spawnSync('unshare', unshareArgs('probe', 'nsenter', '--version'), {
  encoding: 'utf8',
})

/** Why the hosts can have only folders of their own; null if they get namespaces. */
export const whyNoNamespaces =
  probe.status === 0 ? null : (probe.error?.message ?? probe.stderr.trim())

/**
 * @param folder gets a folder for each host
 * @param addresses all that the hosts can reach, each as `HOST:PORT`
 */
export const openHosts = async (folder: string, addresses: readonly string[]): Promise<Hosts> => {
  const sockets = await mkdtemp(join(tmpdir(), 'lockstep-bridge-'))
  const servers: Server[] = await (await import(BRIDGE)).bridgeOut(sockets, addresses)

  /** The namespaces last as long as the bridge in them. */
  const startBridge = async (name: string) => {
    const args = unshareArgs(name, process.execPath, BRIDGE, sockets, ...addresses)
    const bridge = spawn('unshare', args, { stdio: ['pipe', 'pipe', 'inherit'] })
    await once(bridge.stdout, 'readable')
    return bridge
  }
  const open = async (name: string) => {
    const HOME = join(folder, name)
    const env = { HOME, TMPDIR: join(HOME, 'temp'), LOCKSTEP_STATE_DIR: join(HOME, 'state') }
    await mkdir(env.TMPDIR, { recursive: true })
    const bridge = whyNoNamespaces === null ? await startBridge(name) : null
    const enter = bridge
      ? ['nsenter', `--target=${bridge.pid}`, ...NAMESPACES, '--preserve-credentials']
      : []
    const preload = `--import=${projectPath('test/support/crash-at.mjs')}`
    const host: Host = { env, node: [...enter, process.execPath, preload], idle: [] }
    return { host, bridge }
  }

  const [a, b] = await Promise.all([open('host-a'), open('host-b')])
  return {
    A: a.host,
    B: b.host,
    [Symbol.asyncDispose]: async () => {
      for (const { host, bridge } of [a, b])
        for (const child of [...host.idle, bridge]) child?.kill('SIGKILL')
      for (const server of servers) server.close()
      await rm(sockets, { recursive: true, force: true })
    },
  }
}
