// With SKIP_LONG_WAITS set, a wait of more than 100 s ends at once. Only the wait for an earlier
// command to expire is that long. So a test can keep the default --response-timeout, which even a
// busy machine doesn't reach.
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers/promises'

const { setTimeout } = timers
timers.setTimeout = (ms, ...rest) =>
  setTimeout(process.env.SKIP_LONG_WAITS && ms > 100_000 ? 0 : ms, ...rest)
syncBuiltinESMExports()
