import { readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { tryOrNull } from '../common/errors.js'

/** The name of the account. A container may run under a user ID that has none. */
export const systemUser = (): string =>
  tryOrNull(() => userInfo().username) ?? `uid ${process.getuid?.()}`

/** The login UID in a container or a service. Source: `man 5 proc`, `/proc/pid/loginuid`. */
const NO_LOGIN = '4294967295'

/**
 * `alice`, or `alice as root` after `sudo` or `su`. The kernel's login UID overrides the variable
 * of `sudo`.
 */
export const operatorName = (): string => {
  const uid = readSystemFile('/proc/self/loginuid')
  const login =
    !uid || uid === NO_LOGIN || uid === process.env['SUDO_UID']
      ? process.env['SUDO_USER']
      : accountName(uid)
  const user = systemUser()
  return login && login !== user ? `${login} as ${user}` : user
}

/** The name of an account, or `uid 123` if this host doesn't list it. */
export const accountName = (uid: string): string =>
  readSystemTable('/etc/passwd').find((fields) => fields[2] === uid)?.[0] ?? `uid ${uid}`

/** The fields of each line of a file such as `/etc/passwd`. */
export const readSystemTable = (path: string): readonly string[][] =>
  (readSystemFile(path) ?? '').split('\n').map((line) => line.split(':'))

/** Null if this host doesn't have the file, or hides it. */
export const readSystemFile = (path: string): string | null =>
  tryOrNull(() => readFileSync(path, 'utf8').trim())
