import { hostname } from 'node:os'
import { tryOrNull } from '../common/errors.js'
import { plainName } from '../common/text.js'
import { readSystemFile } from './system-user.js'

/** Identifies a process even after its ID has been reused. */
export interface ProcessIdentity {
  readonly host: string
  /** Changes with each boot. Null if it's unknown. */
  readonly bootId: string | null
  readonly pid: number
  /** Clock ticks from the boot to the start of the process. Null if it's unknown. */
  readonly startTicks: string | null
}

export const ownIdentity = (): ProcessIdentity => ({
  host: plainName(hostname()),
  bootId: bootId(),
  pid: process.pid,
  startTicks: startTicks(process.pid),
})

/** Whether a process has certainly ended. That is never known of a process on another host. */
export const isGone = (identity: ProcessIdentity): boolean => {
  if (identity.host !== plainName(hostname())) return false
  if (identity.bootId !== null && bootId() !== null && identity.bootId !== bootId()) return true
  if (!isRunning(identity.pid)) return true
  const ticks = startTicks(identity.pid)
  return identity.startTicks !== null && ticks !== null && ticks !== identity.startTicks
}

export const isRunning = (pid: number): boolean => {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    // EPERM: it runs as another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/** Kills a process with its group, or alone if it doesn't lead one. It may have ended already. */
export const killGroup = (pid: number): void => {
  const kill = (target: number) => tryOrNull(() => process.kill(target, 'SIGKILL'))
  if (kill(-pid) === null) kill(pid)
}

/** Changes with each boot, and differs between hosts. Null if it's unknown. */
export const bootId = (): string | null => readSystemFile('/proc/sys/kernel/random/boot_id')

/** Field 22 of `stat`, or `ended` for a zombie. */
const startTicks = (pid: number): string | null => {
  const stat = readSystemFile(`/proc/${pid}/stat`) ?? ''
  // From field 3 on. The name in field 2 may contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return fields[0] === 'Z' ? 'ended' : (fields[19] ?? null)
}
