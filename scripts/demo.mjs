// npm start: writes the merged config, and rotates a password with cloudhsm_mgmt_util's syncUser.
// Then, with CloudHSM CLI, it loses the source's Region, fails over, and fails back.
import { spawnSync } from 'node:child_process'
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { styleText } from 'node:util'
import { practice, root, WITH_A_FILE, WITH_REPLICAS } from './practice.mjs'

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

/** Tells a story against a simulator of that fleet, and keeps the pages that it writes. */
const tell = (story, fleet, families, pages) =>
  practice(fleet, families, ({ cwd, env }) => {
    story((command, exitCode = 0) => {
      console.log(`\n$ ${command}`)
      const { status } = spawnSync(command, { shell: true, cwd, env, stdio: 'inherit' })
      if (status !== exitCode)
        throw new Error(`${command} exited with ${status} instead of ${exitCode}`)
    })
    for (const page of pages) copyFileSync(join(cwd, page), join(root, 'dist', page))
  })

// Ctrl-C ends the command that runs, and then the demo cleans up.
process.on('SIGINT', () => undefined)

try {
  await tell(stageSyncUser, 'cmu-two-regions', WITH_A_FILE, ['report.html'])
  await tell(loseARegion, 'drill', WITH_REPLICAS, ['readiness.html', 'runbook.md'])
  console.log(
    '\nDone. Open report.html, readiness.html and runbook.md in dist/. README.md has the next steps.',
  )
} catch (error) {
  console.error(`Error: ${error.message}`)
  process.exitCode = 1
}
