// Names a process so that a later run on the same host can tell whether it's gone. A PID alone
// isn't enough, since other hosts and containers have the same PIDs, and Linux reuses them.
// Source: proc(5), pid_namespaces(7) and time_namespaces(7).

import { existsSync, readFileSync, readlinkSync } from 'node:fs'

/** Returns `SCOPE PID START-TIME` for this process, or undefined if /proc doesn't tell. */
export function readProcessIdentity(): string | undefined {
  try {
    return `${readScope()} ${process.pid} ${readStat(process.pid).startTime}`
  } catch {
    return undefined
  }
}

/** Returns the PID in an identity that `readProcessIdentity` has made. */
export function pidOf(identity: string): number {
  return Number(identity.split(' ')[1])
}

/** What this host knows about a process. One that is suspended is `alive`. */
export type ProcessState = 'alive' | 'gone' | 'unknown'

/**
 * Looks up the process with this identity. The answer is `unknown` for a process of another host or
 * container, for a malformed identity, and whenever there is any doubt.
 */
export function readProcessState(identity: string): ProcessState {
  const [, scope, pid, startTime] = /^(\S+) ([1-9]\d{0,6}) (\d+)$/.exec(identity) ?? []
  try {
    if (scope !== readScope()) return 'unknown'
    if (!pidExists(Number(pid))) return 'gone'
    const stat = readStat(Number(pid))
    return stat.isZombie || stat.startTime !== startTime ? 'gone' : 'alive'
  } catch {
    return 'unknown'
  }
}

/**
 * Returns the IDs of this boot and of this process's namespaces. PIDs and start times can be
 * compared only if these are equal.
 */
function readScope(): string {
  // The /proc of an outer namespace lists several PIDs here, and has other processes under our
  // PIDs.
  if (!readFileSync('/proc/self/status', 'utf8').includes(`\nNSpid:\t${process.pid}\n`))
    throw new Error("/proc isn't that of this PID namespace")
  const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  // Linux has had time namespaces only since 5.6.
  const time = existsSync('/proc/self/ns/time') ? readlinkSync('/proc/self/ns/time') : ''
  return `${boot}/${readlinkSync('/proc/self/ns/pid')}/${time}`
}

/**
 * Tells whether a process has this PID. It asks the kernel with signal 0, which sends nothing,
 * because /proc may hide other users' processes.
 */
function pidExists(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}

function readStat(pid: number): { isZombie: boolean; startTime: string | undefined } {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  // These fields follow the program's name, which may itself have spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return { isZombie: fields[0] === 'Z', startTime: fields[19] }
}
