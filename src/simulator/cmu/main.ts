import { keepIgnoringSignals, ownProcess } from '../host.js'
import { run } from './run.js'

keepIgnoringSignals()
await run(ownProcess, process.argv.slice(2))
