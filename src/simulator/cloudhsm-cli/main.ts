import { runAsProcess } from '../utility/host.js'
import { runCloudHsmCli } from './run.js'

await runAsProcess(runCloudHsmCli)
