// The files that flags name for output: the logs of `--events` and `--transcript`, and `--out`.
import { accessSync, closeSync, constants, openSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { LockstepError } from '../common/errors.js'
import { fileError, requireReplaceable } from '../common/files.js'
import type { Operator } from '../common/operator.js'

/** An open log file, for `--events` or `--transcript`. */
export interface LogFile {
  /**
   * Appends text. If a write fails, it warns once and drops all further text instead of throwing,
   * because a full disk must not stop a password change.
   */
  append(text: string): void
  close(): void
}

/** Recognizes a drill's record by a line of its JSON, which the HTML page contains too. */
const DRILL_RECORD = /^ {2}"earlier": \[/m

/** `/dev/null`, or an inherited file descriptor such as the one that a shell passes for `>(jq)`. */
const OWN_DESCRIPTOR = /^\/dev\/(null|fd\/\d+)$/

/**
 * Opens a log file for appending. A new file gets mode 0600.
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
export async function openLogFile(path: string, operator: Operator): Promise<LogFile> {
  // Under systemd, stdout and stderr are sockets, which can't be opened again by their paths.
  if (path === '/dev/stdout' || path === '/dev/stderr') {
    const stream = path === '/dev/stdout' ? process.stdout : process.stderr
    return { append: (text) => stream.write(text), close() {} }
  }
  const fd = await openForAppending(path)
  let hasFailed = false
  return {
    append(text) {
      try {
        if (!hasFailed) writeFileSync(fd, text)
      } catch (error) {
        hasFailed = true
        operator.report({ type: 'warning', message: fileError(error, 'write', path).text })
      }
    },
    close: () => closeSync(fd),
  }
}

/**
 * Checks that the file of `--out` can be written, so that a wrong path fails before the command
 * does its work.
 * @param mayReplaceRecord whether an existing file may be the record of a drill
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
export async function requireOutputPath(path: string, mayReplaceRecord: boolean): Promise<void> {
  try {
    const exists = (await requireReplaceable(path)) !== null
    if (exists && !mayReplaceRecord && DRILL_RECORD.test(await readFile(path, 'utf8'))) {
      const hints = ['In --out, name another file.']
      throw new LockstepError('FILE_UNUSABLE', `${path} is the record of a drill`, hints)
    }
    accessSync(dirname(path), constants.W_OK)
  } catch (error) {
    throw fileError(error, 'write', path)
  }
}

async function openForAppending(path: string): Promise<number> {
  const { O_WRONLY, O_CREAT, O_APPEND, O_NOFOLLOW } = constants
  try {
    if (OWN_DESCRIPTOR.test(path)) return openSync(path, 'a')
    await requireReplaceable(path)
    return openSync(path, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW, 0o600)
  } catch (error) {
    throw fileError(error, 'write', path)
  }
}
