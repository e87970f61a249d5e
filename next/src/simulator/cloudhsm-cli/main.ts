import { runAsProcess } from '../utility/host.js'
import { run } from './run.js'

await runAsProcess(run)
