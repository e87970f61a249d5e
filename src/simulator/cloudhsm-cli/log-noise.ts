/** What a worker thread prints once if the log file can't be written, as a user reported it. */
const OPENING = `thread 'CloudHSM Worker' panicked at 'failed to create appender: Os { code: 13, kind: PermissionDenied, message: "Permission denied" }', /root/.cargo/registry/src/tracing-appender-0.2.2/src/rolling.rs:499:53
note: run with \`RUST_BACKTRACE=1\` environment variable to display a backtrace
Error writing to log file. Falling back to standard error.
`

const SAID = [
  'INFO  [793] ThreadId(1) [cloudhsm_provider::hsm1::connection::connection_pool] Adding HSM connection to connection pool: HsmConnection { hsm_info: HSM { IP: "10.4.12.221", Port: 2223 } }',
  'WARN  [793] ThreadId(5) [cloudhsm_provider::hsm1::connection::reconnect] Error: "HSM is disconnected". Retrying > ',
  'ERROR [793] ThreadId(7) [cloudhsm_provider::hsm1::hsm_connection::e2e_encryption::error] Failed to prepare E2E response. Response Code: 187',
  'DEBUG [793] ThreadId(2) [cloudhsm_cli::login] {"error_code": 0, "data": {"username": "admin", "role": "admin"}}',
] as const

/** Of what is printed character by character, as an echo is, so many go without a log line between two that have some. */
const SELDOM = 16

/** The program's log where it is printed on the terminal: at any moment, also in the middle of everything else. */
export class LogNoise {
  readonly #lines: number
  #printed = 0

  /** @param lines how many come at once; 0: none ever */
  constructor(lines: number) {
    this.#lines = lines
  }

  /** The same text with log lines somewhere in it, elsewhere each time; the first time also with why they are there. */
  into(text: string): string {
    const nth = this.#printed
    this.#printed += 1
    if (this.#lines === 0 || text === '' || (text.length < 3 && nth % SELDOM > 0)) return text
    const at = (nth * 7919) % (text.length + 1)
    const log = Array.from({ length: this.#lines }, (_, index) => logLine(nth + index))
    return `${text.slice(0, at)}${nth === 0 ? OPENING : ''}${log.join('')}${text.slice(at)}`
  }
}

const logLine = (nth: number): string =>
  `2026-11-29T02:31:${String(nth % 60).padStart(2, '0')}.150Z ${SAID[nth % SAID.length]}\n`
