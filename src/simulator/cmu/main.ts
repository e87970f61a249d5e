import { runAsProcess } from '../utility/process.js'
import { runCmu } from './run.js'

await runAsProcess(runCmu)
