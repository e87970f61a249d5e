// check-image runs this in the jobs' image. It starts CloudHSM CLI through cloudhsm-cli.sh, with a
// config whose only HSM is a listener of its own. A connection shows that the program has read that
// config through descriptor 9.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { resolve } from 'node:path'

const { LOCKSTEP_CLOUDHSM_CLI, LOCKSTEP_CLOUDHSM_CLI_CONFIG } = process.env
const listener = createServer().listen(0, '127.0.0.1')
await once(listener, 'listening')
const { address, port } = listener.address()

const config = JSON.parse(readFileSync(LOCKSTEP_CLOUDHSM_CLI_CONFIG, 'utf8'))
config.clusters[0].cluster.servers = [{ hostname: address, port, enable: true }]
config.logging = {
  log_type: 'file',
  log_file: resolve('session.log'),
  log_level: 'info',
  log_interval: 'daily',
}
writeFileSync('session.cfg', JSON.stringify(config))

const args = ['user', 'list', '--config', 'session.cfg']
const utility = spawn(LOCKSTEP_CLOUDHSM_CLI, args, { stdio: 'inherit', timeout: 60_000 })
const hasConnected = await Promise.race([
  once(listener, 'connection').then(() => true),
  once(utility, 'exit').then(() => false),
])
utility.kill('SIGKILL')
console.log(hasConnected ? 'CloudHSM CLI has connected.' : 'CloudHSM CLI never connected.')
process.exit(hasConnected ? 0 : 1)
