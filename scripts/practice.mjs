// Gives the demo and the README's picture a simulator, and a folder to work in.
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'

export const root = join(import.meta.dirname, '..')

const FAMILY = `version: 1
families:
  payments:
    source: us-east-1/cluster-aaaaaaaaaaa
    destination: [eu-west-1/cluster-bbbbbbbbbbb]
    user: [CU:app_crypto]
    admin: admin
    new-password: generate`

export const WITH_A_FILE = `${FAMILY}
    admin-password: env:ADMIN
    current-password: env:OLD
    store: file:passwords.age
`

export const WITH_REPLICAS = `${FAMILY}
    cold: [ap-southeast-2/cluster-ccccccccccc]
    admin-password: secretsmanager:payments/admin-password
    store: secretsmanager:payments/app
`

/**
 * Your own AWS and lockstep settings could point the demo at real clusters or stores, so they're
 * left out.
 */
const environmentFor = (cwd, simulatorEnv) => ({
  ...Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(AWS|LOCKSTEP)_/.test(name)),
  ),
  ...simulatorEnv,
  PATH: [join(cwd, 'bin'), dirname(process.execPath), process.env.PATH].join(delimiter),
  LOCKSTEP_STATE_DIR: join(cwd, 'state'),
  LOCKSTEP_STORE_PASSPHRASE: randomBytes(18).toString('base64url'),
  ADMIN: 'TEST-officer-1',
  OLD: 'TEST-old-1',
})

/**
 * Calls `work` with `{ cwd, env }`, in which `lockstep` talks to a simulator of the fleet file.
 * `families` is the text of `lockstep.yaml`. The folder is removed afterward.
 */
export const practice = async (fleet, families, work) => {
  const cwd = mkdtempSync(join(tmpdir(), 'lockstep-demo-'))
  mkdirSync(join(cwd, 'bin'))
  symlinkSync(join(root, 'bin/run.js'), join(cwd, 'bin/lockstep'))
  symlinkSync(join(root, 'bin/lockstep-sim.js'), join(cwd, 'bin/lockstep-sim'))
  writeFileSync(join(cwd, 'lockstep.yaml'), families)
  const flags = ['--fleet', fleet, '--dir', 'sim']
  const start = [join(root, 'bin/lockstep-sim.js'), 'start', ...flags, '--ends-with-stdin']
  const simulator = spawn(process.execPath, start, { cwd, stdio: ['pipe', 'pipe', 'inherit'] })
  const stopped = once(simulator, 'exit')
  try {
    const lines = createInterface({ input: simulator.stdout })
    const { value: ready } = await lines[Symbol.asyncIterator]().next()
    if (ready === undefined) throw new Error("the simulator didn't start")
    return await work({ cwd, env: environmentFor(cwd, JSON.parse(ready).env) })
  } finally {
    simulator.stdin.end()
    await stopped
    rmSync(cwd, { recursive: true, force: true })
  }
}
