import { readFileSync } from 'node:fs'
import { userInfo } from 'node:os'

/** Who runs this program, as the system knows them; a container may run it under an ID that has no name there. */
export const systemUser = (): string => {
  try {
    return userInfo().username
  } catch (error) {
    // What libuv answers where the ID has no entry.
    if ((error as { info?: { code?: unknown } }).info?.code !== 'ENOENT') throw error
    return `uid ${process.getuid?.()}`
  }
}

/** The login UID of a process without a login, as in a container or a service. Source: `man 5 proc`, `/proc/pid/loginuid`. */
const NO_LOGIN = '4294967295'

/**
 * The account that the operator logged in with, if `sudo` or `su` switched to another; otherwise null. The kernel keeps
 * it from the login on, and what `sudo` says counts where the kernel keeps nothing.
 */
export const userBehind = (env: NodeJS.ProcessEnv = process.env): string | null => {
  const uid = read('/proc/self/loginuid')
  const said = env['SUDO_USER'] || null
  const name = uid === '' || uid === NO_LOGIN || uid === env['SUDO_UID'] ? said : nameOf(uid)
  return name === systemUser() ? null : name
}

const nameOf = (uid: string): string => {
  const entry = read('/etc/passwd')
    .split('\n')
    .find((line) => line.split(':')[2] === uid)
  return entry?.split(':')[0] ?? `uid ${uid}`
}

const read = (path: string): string => {
  try {
    return readFileSync(path, 'utf8').trim()
  } catch {
    return ''
  }
}
