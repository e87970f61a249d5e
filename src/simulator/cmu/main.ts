import { runAsProcess } from '../utility/process.js'
import { runCmu } from './run.js'

/** How long CMU 3.4.4 sleeps after it has disconnected. */
const LINGER_MS = 5_000

// CMU 3.4.4 ends at these signals, even if its parent ignores them.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(0))

// Only a terminal has to wait, so that a test with a pipe loses no time.
await runAsProcess((proc, args) => runCmu(proc, args, proc.stdin.isTTY ? LINGER_MS : 0))
