// npm start: rotates a password across three simulated Regions, loses one halfway, and resumes.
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

const FAMILIES = `version: 1
families:
  payments:
    source: us-east-1/cluster-aaaaaaaaaaa
    destination:
      - eu-west-1/cluster-bbbbbbbbbbb
      - ap-southeast-2/cluster-ddddddddddd
    user: [CU:app_crypto]
    admin: admin
    admin-password: env:ADMIN
    current-password: env:OLD
    new-password: generate
    store: file:passwords.age
`

const OUTAGE = 'lockstep-sim fault --dir sim unreachable --region ap-southeast-2'

const chapter = (title) => console.log(`\n${styleText('bold', `== ${title}`)}`)

const tellStory = (env) => {
  const run = (command, exitCode = 0) => {
    console.log(`\n$ ${command}`)
    const { status } = spawnSync(command, { shell: true, cwd: folder, env, stdio: 'inherit' })
    if (status !== exitCode)
      throw new Error(`${command} exited with ${status} instead of ${exitCode}`)
  }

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

const prepareFolder = () => {
  mkdirSync(join(folder, 'bin'))
  symlinkSync(join(root, 'bin/run.js'), join(folder, 'bin/lockstep'))
  symlinkSync(join(root, 'bin/lockstep-sim.js'), join(folder, 'bin/lockstep-sim'))
  writeFileSync(join(folder, 'lockstep.yaml'), FAMILIES)
}

/**
 * Your own AWS and lockstep settings could point the demo at real clusters or stores, so they're
 * left out.
 */
const environmentFor = (simulatorEnv) => ({
  ...Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(AWS|LOCKSTEP)_/.test(name)),
  ),
  ...simulatorEnv,
  PATH: [join(folder, 'bin'), dirname(process.execPath), process.env.PATH].join(delimiter),
  LOCKSTEP_STATE_DIR: join(folder, 'state'),
  LOCKSTEP_STORE_PASSPHRASE: randomBytes(18).toString('base64url'),
  ADMIN: 'TEST-officer-1',
  OLD: 'TEST-old-1',
})

const fleet = join(root, 'fixtures/fleets/three-regions.yaml')
const start = [
  join(root, 'bin/lockstep-sim.js'),
  'start',
  '--fleet',
  fleet,
  '--dir',
  'sim',
  '--ends-with-stdin',
]
const simulator = spawn(process.execPath, start, {
  cwd: folder,
  stdio: ['pipe', 'pipe', 'inherit'],
})
const stopped = once(simulator, 'exit')
// Ctrl-C ends the command that runs, and then the demo cleans up.
process.on('SIGINT', () => undefined)

try {
  prepareFolder()
  const { value: ready } = await createInterface({ input: simulator.stdout })
    [Symbol.asyncIterator]()
    .next()
  if (ready === undefined) throw new Error("the simulator didn't start")
  console.log('This demo runs against a simulator of AWS and six HSMs in three Regions.')
  tellStory(environmentFor(JSON.parse(ready).env))
  copyFileSync(join(folder, 'report.html'), join(root, 'dist/report.html'))
  console.log('\nDone. Open dist/report.html to see the report. README.md has the next steps.')
} catch (error) {
  console.error(`Error: ${error.message}`)
  process.exitCode = 1
} finally {
  simulator.stdin.end()
  await stopped
  rmSync(folder, { recursive: true, force: true })
}
