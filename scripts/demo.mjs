// npm start: writes the merged config, and rotates a password with cloudhsm_mgmt_util's syncUser.
// Then, with CloudHSM CLI, it loses the source's Region, fails over, and fails back.
import { spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { styleText } from 'node:util'

const root = join(import.meta.dirname, '..')
const folder = mkdtempSync(join(tmpdir(), 'lockstep-demo-'))

const FAMILY = `version: 1
families:
  payments:
    source: us-east-1/cluster-aaaaaaaaaaa
    destination: [eu-west-1/cluster-bbbbbbbbbbb]
    user: [CU:app_crypto]
    admin: admin
    new-password: generate`

const WITH_A_FILE = `${FAMILY}
    admin-password: env:ADMIN
    current-password: env:OLD
    store: file:passwords.age
`

const WITH_REPLICAS = `${FAMILY}
    cold: [ap-southeast-2/cluster-ccccccccccc]
    admin-password: secretsmanager:payments/admin-password
    store: secretsmanager:payments/app
`

const OUTAGE = 'lockstep-sim fault --dir sim region-lost --region us-east-1'

const chapter = (title) => console.log(`\n${styleText('bold', `== ${title}`)}`)

const stageSyncUser = (run) => {
  console.log('This demo runs against a simulator of AWS and its HSMs.')
  chapter('1. Write the merged config of two clones. lockstep.yaml calls them "payments"')
  run('lockstep config generate payments --out cloudhsm_mgmt_util.cfg')
  run('head -n 24 cloudhsm_mgmt_util.cfg')

  chapter('2. Rotate in stages: changePswd on one HSM, syncUser to a canary, then to the rest')
  run('lockstep rotate start payments --yes')
  run('lockstep report payments --out report.html')
}

const loseARegion = (run) => {
  chapter('3. Newer HSMs use CloudHSM CLI. Check their three Regions, and write the runbook')
  run('lockstep doctor payments')
  run('lockstep check payments')
  run('lockstep dr runbook payments --out runbook.md')

  chapter("4. The source's Region is lost, with its HSMs and the secret's primary. Fail over")
  run(`${OUTAGE} --fast`)
  run('lockstep dr failover payments --lost us-east-1 --yes', 6)

  chapter('5. The Region is back. Fail back')
  run(`${OUTAGE} --off`)
  run('lockstep dr failback payments --yes')

  chapter('6. Check again, with a page for the auditor')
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
const tell = async (story, fleet, families) => {
  const cwd = join(folder, fleet)
  mkdirSync(cwd)
  writeFileSync(join(cwd, 'lockstep.yaml'), families)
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
  await tell(stageSyncUser, 'cmu-two-regions', WITH_A_FILE)
  await tell(loseARegion, 'drill', WITH_REPLICAS)
  for (const page of ['cmu-two-regions/report.html', 'drill/readiness.html', 'drill/runbook.md'])
    copyFileSync(join(folder, page), join(root, 'dist', basename(page)))
  console.log(
    '\nDone. Open report.html, readiness.html and runbook.md in dist/. README.md has the next steps.',
  )
} catch (error) {
  console.error(`Error: ${error.message}`)
  process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
