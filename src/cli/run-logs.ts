import { closeSync, constants, openSync, writeFileSync } from 'node:fs'
import { EXIT } from '../core/errors/errors.js'
import type { Io } from '../core/io/io.js'
import { fileError, requireReplaceable } from '../core/os/files.js'
import { commandsAsText } from '../core/steps/command.js'
import { Transcript } from '../hsm/api/transcript.js'
import type { TerminalIo } from './terminal/terminal-io.js'

/** An open log file, for `--events` or `--transcript`. */
interface LogFile {
  /**
   * Appends text. If a write fails, it warns once and drops all further text instead of throwing,
   * because a full disk must not stop a password change.
   */
  append(text: string): void
  close(): void
}

/**
 * Matches `/dev/null`, or an inherited file descriptor such as the one that a shell passes for
 * `>(jq)`.
 */
const OWN_DESCRIPTOR = /^\/dev\/(null|fd\/\d+)$/

/** Writes the log files of one run: those of `--events` and `--transcript`. */
export class RunLogs {
  /** Collects the dialog with AWS's utility. Set by `open` if `--transcript` was given. */
  transcript: Transcript | undefined
  #eventsFile: LogFile | undefined
  #transcriptFile: LogFile | undefined

  constructor(
    private readonly io: TerminalIo,
    private readonly commandName: string,
  ) {}

  /**
   * Opens the files at these paths. From then on, each event is appended as a line of JSON.
   * @throws {LockstepError} `FILE_UNUSABLE`
   */
  async open({ events, transcript }: { events?: string; transcript?: string }): Promise<void> {
    if (events !== undefined) {
      this.#eventsFile = await openLogFile(events, this.io)
      this.io.on('event', (event) => {
        const replacer = commandsAsText(this.io.globalFlags)
        this.#eventsFile?.append(`${JSON.stringify({ at: new Date(), ...event }, replacer)}\n`)
      })
    }
    if (transcript !== undefined) {
      this.#transcriptFile = await openLogFile(transcript, this.io)
      this.transcript = new Transcript()
      this.io.note(`The transcript goes to ${transcript}. Read it before you share it.`)
    }
  }

  /** Appends the whole transcript to its file. Its title has the exit code, so set that first. */
  writeTranscript(): void {
    if (this.transcript === undefined) return
    const title = `${this.commandName}, exit code ${process.exitCode ?? EXIT.done}`
    this.#transcriptFile?.append(this.transcript.format(title))
  }

  /** Writes the transcript, and closes both files. Remove the listeners of `io` right afterward. */
  close(): void {
    this.writeTranscript()
    this.#transcriptFile?.close()
    this.#eventsFile?.close()
  }
}

/**
 * Opens a log file for appending. A new file gets mode 0600.
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
async function openLogFile(path: string, io: Io): Promise<LogFile> {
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

/** Opens a log file, and returns its descriptor. It refuses links, except `OWN_DESCRIPTOR`. */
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
