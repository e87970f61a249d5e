// The files that flags name for output: the logs of `--events` and `--transcript`, and `--out`.
import { accessSync, closeSync, constants, openSync, writeFileSync } from 'node:fs'
import { dirname, extname } from 'node:path'
import { LockstepError } from '../core/errors/errors.js'
import type { Io } from '../core/io/io.js'
import { fileError, readText, requireReplaceable } from '../core/os/files.js'
import { formatList } from '../core/text/format.js'
import { parseJson } from '../core/text/json.js'

/** An open log file, for `--events` or `--transcript`. */
export interface LogFile {
  /**
   * Appends text. If a write fails, it warns once and drops all further text instead of throwing,
   * because a full disk must not stop a password change.
   */
  append(text: string): void
  close(): void
}

/** A form in which a command can print its result, or write it to `--out`. */
export type Format = keyof typeof EXTENSIONS

const EXTENSIONS = {
  table: '.txt',
  json: '.json',
  html: '.html',
  markdown: '.md',
  prometheus: '.prom',
  emf: '.emf',
}

/** The element in which the page of a drill carries its record. No other page has a script. */
const RECORD_ELEMENT = { start: '<script type="application/json">', end: '</script>' }

/** `/dev/null`, or an inherited file descriptor such as the one that a shell passes for `>(jq)`. */
const OWN_DESCRIPTOR = /^\/dev\/(null|fd\/\d+)$/

/**
 * Opens a log file for appending. A new file gets mode 0600.
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
export async function openLogFile(path: string, io: Io): Promise<LogFile> {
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
        io.report({ type: 'warning', message: fileError(error, 'write', path).text })
      }
    },
    close: () => closeSync(fd),
  }
}

/**
 * Returns the format that the extension of `--out` asks for.
 * @throws {LockstepError} `USAGE` if it's none of these
 */
export function formatFromExtension(path: string, formats: readonly Format[]): Format {
  const format = formats.find((one) => EXTENSIONS[one] === extname(path).toLowerCase())
  if (format !== undefined) return format
  const extensions = formats.map((one) => EXTENSIONS[one])
  throw new LockstepError(
    'USAGE',
    `the file of --out must end in ${formatList(extensions, 'or')}`,
    'To get a PDF, print the .html file from a browser.',
  )
}

/**
 * Checks that the file of `--out` can be written, so that a wrong path fails before the command
 * does its work.
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
export async function requireOutputPath(path: string): Promise<void> {
  try {
    await requireReplaceable(path)
    accessSync(dirname(path), constants.W_OK)
  } catch (error) {
    throw fileError(error, 'write', path)
  }
}

/**
 * Keeps a report from overwriting the record of a drill.
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
export async function requireNoRecord(path: string): Promise<void> {
  const text = await readText(path).catch(() => '')
  if (extractRecordJson(text) === null) return
  const remedy = 'In --out, name another file.'
  throw new LockstepError('FILE_UNUSABLE', `${path} is the record of a drill`, remedy)
}

/**
 * Returns the JSON of the record in a page or a JSON file, even if it's damaged or of a newer format.
 * Returns null for any other text.
 */
export function extractRecordJson(text: string): object | null {
  const [, embedded] = text.split(RECORD_ELEMENT.start)
  const json = Object(parseJson(text) ?? parseJson(embedded?.split(RECORD_ELEMENT.end)[0] ?? ''))
  // No other output of lockstep has a `format`.
  return embedded !== undefined || 'format' in json ? json : null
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
