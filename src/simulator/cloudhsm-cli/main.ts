import { runAsProcess } from '../utility/process.js'
import { runCloudHsmCli } from './run.js'

await runAsProcess(runCloudHsmCli)
