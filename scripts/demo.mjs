// npm start: rotates a password across three simulated Regions, loses one halfway, and resumes.
// Then it rotates one on older HSMs, with cloudhsm_mgmt_util's syncUser, and checks them.
import { spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { styleText } from 'node:util'

const root = join(import.meta.dirname, '..')
const folder = mkdtempSync(join(tmpdir(), 'lockstep-demo-'))

const familiesWith = (destinations) => `version: 1
families:
  payments:
    source: us-east-1/cluster-aaaaaaaaaaa
    destination: [${destinations.join(', ')}]
    user: [CU:app_crypto]
    admin: admin
    admin-password: env:ADMIN
    current-password: env:OLD
    new-password: generate
    store: file:passwords.age
`

const EU = 'eu-west-1/cluster-bbbbbbbbbbb'
const AP = 'ap-southeast-2/cluster-ddddddddddd'
const OUTAGE = 'lockstep-sim fault --dir sim unreachable --region ap-southeast-2'

const chapter = (title) => console.log(`\n${styleText('bold', `== ${title}`)}`)

const loseARegion = (run) => {
  console.log('This demo runs against a simulator of AWS and six HSMs in three Regions.')
  chapter('1. Find the clusters and their clones')
  run('lockstep clusters list')

  chapter('2. Write the merged client config. lockstep.yaml calls the clones "payments"')
  run('lockstep config generate payments --out cloudhsm-cli.cfg')

  chapter('3. Change a password in the first two Regions')
  run('lockstep rotate start payments --pause-before rollout --yes', 4)

  chapter('4. The third Region fails')
  run(OUTAGE)
  run('lockstep rotate resume payments', 4)

  chapter('5. The Region is back')
  run(`${OUTAGE} --off`)
  run('lockstep rotate resume payments')

  chapter('6. Ask every simulated HSM whether it has the new password')
  run('lockstep store get payments --to file:new')
  run('lockstep-sim check --dir sim --user CU:app_crypto --password file:new')
  run('lockstep report payments --out report.html')
}

const stageSyncUser = (run) => {
  chapter('7. Five older HSMs use cloudhsm_mgmt_util. Write its merged config')
  run('lockstep config generate payments --out cloudhsm_mgmt_util.cfg')
  run('head -n 24 cloudhsm_mgmt_util.cfg')

  chapter('8. Rotate in stages: changePswd on one HSM, syncUser to a canary, then to the rest')
  run('lockstep rotate start payments --yes')

  chapter("9. Check that each Region's applications would work")
  run('lockstep doctor payments')
  run('lockstep check payments --out readiness.html')
}

/**
 * Your own AWS and lockstep settings could point the demo at real clusters or stores, so they're
 * left out.
 */
const environmentFor = (cwd, simulatorEnv) => ({
  ...Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(AWS|LOCKSTEP)_/.test(name)),
  ),
  ...simulatorEnv,
  PATH: [join(folder, 'bin'), dirname(process.execPath), process.env.PATH].join(delimiter),
  LOCKSTEP_STATE_DIR: join(cwd, 'state'),
  LOCKSTEP_STORE_PASSPHRASE: randomBytes(18).toString('base64url'),
  ADMIN: 'TEST-officer-1',
  OLD: 'TEST-old-1',
})

/** Tells a story in a folder of its own, against a simulator of that fleet. */
const tell = async (story, fleet, destinations) => {
  const cwd = join(folder, fleet)
  mkdirSync(cwd)
  writeFileSync(join(cwd, 'lockstep.yaml'), familiesWith(destinations))
  const flags = ['--fleet', join(root, `fixtures/fleets/${fleet}.yaml`), '--dir', 'sim']
  const start = [join(root, 'bin/lockstep-sim.js'), 'start', ...flags, '--ends-with-stdin']
  const simulator = spawn(process.execPath, start, { cwd, stdio: ['pipe', 'pipe', 'inherit'] })
  const stopped = once(simulator, 'exit')
  try {
    const lines = createInterface({ input: simulator.stdout })
    const { value: ready } = await lines[Symbol.asyncIterator]().next()
    if (ready === undefined) throw new Error("the simulator didn't start")
    const env = environmentFor(cwd, JSON.parse(ready).env)
    story((command, exitCode = 0) => {
      console.log(`\n$ ${command}`)
      const { status } = spawnSync(command, { shell: true, cwd, env, stdio: 'inherit' })
      if (status !== exitCode)
        throw new Error(`${command} exited with ${status} instead of ${exitCode}`)
    })
  } finally {
    simulator.stdin.end()
    await stopped
  }
}

// Ctrl-C ends the command that runs, and then the demo cleans up.
process.on('SIGINT', () => undefined)

try {
  mkdirSync(join(folder, 'bin'))
  symlinkSync(join(root, 'bin/run.js'), join(folder, 'bin/lockstep'))
  symlinkSync(join(root, 'bin/lockstep-sim.js'), join(folder, 'bin/lockstep-sim'))
  await tell(loseARegion, 'three-regions', [EU, AP])
  copyFileSync(join(folder, 'three-regions/report.html'), join(root, 'dist/report.html'))
  await tell(stageSyncUser, 'cmu-two-regions', [EU])
  copyFileSync(join(folder, 'cmu-two-regions/readiness.html'), join(root, 'dist/readiness.html'))
  console.log(
    '\nDone. Open dist/report.html and dist/readiness.html. README.md has the next steps.',
  )
} catch (error) {
  console.error(`Error: ${error.message}`)
  process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
