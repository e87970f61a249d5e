// The main job on simulated clusters: discover, describe the family, look, rotate by one command, let the simulator judge, and tell
// how it went on a page that stays in dist.
import { spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { createInterface } from 'node:readline'

const root = join(import.meta.dirname, '..')
const [lockstep, simulator] = ['bin/run.js', 'bin/lockstep-sim.js'].map((file) => join(root, file))
const fleet = join('fixtures', 'fleets', 'two-regions.yaml')
const home = mkdtempSync(join(tmpdir(), 'lockstep-demo-'))
const dir = join(home, 'simulator')
const page = join(root, 'dist', 'report.html')

const families = `version: 1
families:
  payments:
    source: us-east-1/cluster-aaaaaaaaaaa
    destination: [eu-west-1/cluster-bbbbbbbbbbb]
    user: [CU:app_crypto]
    admin: admin
    admin-password: env:ADMIN
    current-password: env:OLD
    new-password: env:NEW
    store: file:passwords.age
`

const say = (text) => process.stdout.write(`${text}\n`)

/** Runs one program as a person would, and stops the demonstration where it fails. */
const run = (program, name, args, env) => {
  say(`\n$ ${name} ${args.join(' ').replaceAll(`${home}/`, '')}`)
  const { status } = spawnSync(process.execPath, [program, ...args], {
    cwd: home,
    env,
    stdio: ['inherit', 'inherit', 'inherit'],
  })
  if (status === 0) return
  throw new Error(`${name} ${args.slice(0, 2).join(' ')} ended with ${status}`)
}

const demonstrate = async () => {
  say(`$ lockstep-sim start --fleet ${fleet} --dir simulator`)
  const child = spawn(process.execPath, [simulator, 'start', '--fleet', join(root, fleet), '--dir', dir], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = new Promise((resolve) => child.once('exit', resolve))
  try {
    const line = await Promise.race([
      new Promise((resolve) => createInterface({ input: child.stdout }).once('line', resolve)),
      ended.then(() => Promise.reject(new Error('the simulator did not start'))),
    ])
    const ready = JSON.parse(line)
    say(`ready: AWS at ${ready.endpoint}`)
    const env = {
      ...process.env,
      ...ready.env,
      LOCKSTEP_STATE_DIR: join(home, 'state'),
      ADMIN: 'TEST-officer-1',
      OLD: 'TEST-old-1',
      // No ":" and no leading "-" in base64url of this length with a letter in front.
      NEW: `D${randomBytes(15).toString('base64url')}`,
      LOCKSTEP_STORE_PASSPHRASE: randomBytes(18).toString('base64url'),
    }
    run(lockstep, 'lockstep', ['clusters', 'list', '--region', 'us-east-1', '--region', 'eu-west-1'], env)
    say(`\n$ cat lockstep.yaml\n${families}`.trimEnd())
    writeFileSync(join(home, 'lockstep.yaml'), families)
    run(lockstep, 'lockstep', ['users', 'list', 'payments'], env)
    run(lockstep, 'lockstep', ['rotate', 'start', 'payments', '--yes'], env)
    const check = ['check', '--dir', dir, '--user', 'CU:app_crypto', '--password', 'env:NEW']
    run(simulator, 'lockstep-sim', check, env)
    run(lockstep, 'lockstep', ['report', 'payments', '--out', 'report.html'], env)
    copyFileSync(join(home, 'report.html'), page)
  } finally {
    child.kill('SIGTERM')
    await ended
    rmSync(home, { recursive: true, force: true })
  }
  say('\nDone: every simulated HSM was asked, and has the new password. Nothing keeps running.')
  say(`How it went: open ${relative(process.cwd(), page)} in a browser. How to rotate for real: README.md, "Install".`)
}

demonstrate().catch((error) => {
  process.stderr.write(`${error.message}\n`)
  process.exitCode = 1
})
