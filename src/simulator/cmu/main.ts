import { runAsProcess } from '../utility/host.js'
import { runCmu } from './run.js'

await runAsProcess(runCmu)
