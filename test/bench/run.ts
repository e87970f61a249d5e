// npm run bench -- [--quick] [--utility-start SECONDS] [start-up] [rotation] [scale] [families]
// Prints each figure next to its target. A miss doesn't fail the run, because timings depend on the
// machine.
import { spawnSync } from 'node:child_process'
import { availableParallelism, loadavg, tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { measureFamilies } from './families.js'
import { clusterFlags, userFlags, withSimulator } from './fleet.js'
import { atMost, LOCKSTEP, medians, print, row, timed } from './measure.js'
import { compareRotations, LATENCY_MS } from './rotation.js'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    quick: { type: 'boolean', default: false },
    'utility-start': { type: 'string', default: '2' },
  },
})
const { quick } = values

const UTILITIES = ['cloudhsm-cli', 'cmu'] as const

const startUp = async (): Promise<void> => {
  const { error, stdout } = spawnSync('aws', ['--version'], { encoding: 'utf8' })
  if (error) return print("Start-up wasn't measured: the AWS CLI isn't installed")
  const env = { LOCKSTEP_STATE_DIR: join(tmpdir(), `lockstep-bench-${process.pid}`) }
  const lockstep = (args: readonly string[]) => () =>
    timed(process.execPath, [LOCKSTEP, ...args], env)
  const { aws, version, help, list } = await medians(quick ? 3 : 21, {
    aws: () => timed('aws', ['--version'], env),
    version: lockstep(['--version']),
    help: lockstep(['--help']),
    list: lockstep(['rotate', 'list']),
  })
  const name = stdout.split(' ')[0]
  print(`Start-up, relative to aws --version (${name}, ${Math.round(aws * 1000)} ms)`)
  row('--version', atMost(1, version / aws, 'x'))
  row('--help', atMost(1, help / aws, 'x'))
  row('rotate list', atMost(1, list / aws, 'x'))
}

const rotation = async (): Promise<void> => {
  if (spawnSync('expect', ['-v']).error)
    return print("Rotations weren't measured: expect isn't installed")
  const largest = { clusters: [4, 4, 4], users: 20 }
  const all = [[2, 1], [2, 2, 2], largest.clusters].flatMap((clusters) =>
    [1, 5, 20].map((users) => ({ clusters, users })),
  )

  print(`Rotation, with ${LATENCY_MS} ms for each operation of an HSM`)
  row('utility, HSMs x users', 'lockstep   script  speed relative to the script')
  for (const utility of UTILITIES) {
    for (const size of quick ? all.slice(0, 1) : all) {
      // A long rotation averages out the machine's load by itself.
      await compareRotations({ utility, ...size }, quick || size.users === largest.users ? 1 : 3)
    }
  }
  if (quick) return
  const startSeconds = Number(values['utility-start'])
  print(`The same if the utility takes ${startSeconds} s to start`)
  for (const utility of UTILITIES) await compareRotations({ utility, ...largest }, 1, startSeconds)
}

const PRINT_PEAK =
  'data:text/javascript,process.on("exit", () => console.error(process.resourceUsage().maxRSS))'

/** In megabytes. `PRINT_PEAK` has printed kilobytes. */
const peakOf = ({ stderr }: { stderr: string }): number =>
  Math.round(Number(stderr.trim().split('\n').at(-1)) / 1024)

const scale = async (): Promise<void> => {
  const size = quick ? { clusters: [2, 2], users: 64 } : { clusters: [28, 28, 28, 28], users: 1024 }
  print(`Scale: ${size.users} users on ${size.clusters.join('+')} HSMs`)
  for (const utility of UTILITIES) {
    // The admin and AWS's appliance user count too.
    const fleet = { ...size, utility, users: size.users - 2 }
    await withSimulator(fleet, 0, async ({ env, dir }) => {
      const lockstep = (...args: string[]) =>
        timed(
          process.execPath,
          ['--import', PRINT_PEAK, LOCKSTEP, ...args, ...clusterFlags(fleet)],
          {
            ...env,
            LOCKSTEP_STATE_DIR: dir,
          },
        )
      const plan = await lockstep('rotate', 'plan', ...userFlags(fleet), '--json')
      row(`${utility} plan`, atMost(5, plan.seconds, 's'))
      for (const args of [
        ['users', 'list'],
        ['users', 'list', '--json'],
      ]) {
        const list = await lockstep(...args)
        row(
          `${utility} ${args.join(' ')}`,
          atMost(4, list.seconds, 's'),
          atMost(150, peakOf(list), 'MB'),
        )
      }
    })
  }
}

const PARTS: Readonly<Record<string, () => Promise<void>>> = {
  'start-up': startUp,
  rotation,
  scale,
  families: () => measureFamilies(quick ? 4 : 50),
}

// With --quick, `families` runs only if it's named: CI has no time for it.
const usualParts = Object.keys(PARTS).filter((name) => !quick || name !== 'families')

print(`Node ${process.version}, ${availableParallelism()} cores, load ${loadavg()[0]?.toFixed(1)}`)
for (const name of positionals.length > 0 ? positionals : usualParts) {
  const part = PARTS[name]
  if (part === undefined)
    throw new Error(`unknown part "${name}": expected ${Object.keys(PARTS).join(', ')}`)
  print()
  await part()
}
