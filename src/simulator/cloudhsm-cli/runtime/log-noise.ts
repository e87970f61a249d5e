/** The message that is printed once if the log file can't be written. Source: a user's report. */
const PANIC = `thread 'CloudHSM Worker' panicked at 'failed to create appender: Os { code: 13, kind: PermissionDenied, message: "Permission denied" }', /root/.cargo/registry/src/tracing-appender-0.2.2/src/rolling.rs:499:53
note: run with \`RUST_BACKTRACE=1\` environment variable to display a backtrace
Error writing to log file. Falling back to standard error.
`

const MESSAGES = [
  'INFO  [793] ThreadId(1) [cloudhsm_provider::hsm1::connection::connection_pool] Adding HSM connection to connection pool: HsmConnection { hsm_info: HSM { IP: "10.4.12.221", Port: 2223 } }',
  'WARN  [793] ThreadId(5) [cloudhsm_provider::hsm1::connection::reconnect] Error: "HSM is disconnected". Retrying > ',
  'ERROR [793] ThreadId(7) [cloudhsm_provider::hsm1::hsm_connection::e2e_encryption::error] Failed to prepare E2E response. Response Code: 187',
  'DEBUG [793] ThreadId(2) [cloudhsm_cli::login] {"error_code": 0, "data": {"username": "admin", "role": "admin"}}',
] as const

/** How rarely a very short text, such as the echo of a key, gets log lines: one in this many. */
const SHORT_TEXT_INTERVAL = 16

/** The program's log on a terminal. It can appear anywhere, even in the middle of other output. */
export class LogNoise {
  #printed = 0

  /** @param lineCount log lines per text; 0 for none */
  constructor(private readonly lineCount: number) {}

  /** Inserts log lines, at another position each time. */
  insertInto(text: string): string {
    const nth = this.#printed
    this.#printed += 1
    if (this.lineCount === 0 || text === '' || (text.length < 3 && nth % SHORT_TEXT_INTERVAL > 0))
      return text
    const offset = (nth * 7919) % (text.length + 1)
    const log = Array.from({ length: this.lineCount }, (_, index) => logLine(nth + index))
    return `${text.slice(0, offset)}${nth === 0 ? PANIC : ''}${log.join('')}${text.slice(offset)}`
  }
}

function logLine(nth: number): string {
  return `2026-11-29T02:31:${String(nth % 60).padStart(2, '0')}.150Z ${MESSAGES[nth % MESSAGES.length]}\n`
}
