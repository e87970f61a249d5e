/** One run of `start`, `resume` or `rollback`. */
export interface Owner {
  readonly runId: string
  readonly user: string
  readonly host: string
  readonly pid: number
  /** UTC, ISO 8601. */
  readonly since: string
  readonly responseTimeoutMs: number
}
